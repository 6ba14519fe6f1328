import { createHash } from 'node:crypto'
import { showValue } from '../../../src/plan/show.ts'
import { draftAuthorizedKeys } from '../../../src/steps/kinds/authorizedKeys.ts'
import { buildFetchOp } from '../../../src/steps/kinds/download.ts'
import type { HostContext } from '../../../src/steps/kinds/stepKind.ts'
import { draftExtraction } from '../../../src/steps/kinds/unpack.ts'
import { draftUploadStep } from '../../../src/steps/kinds/upload.ts'
import { buildValidatedWrite } from '../../../src/steps/kinds/validatedWrite.ts'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { made } from '../steps/toy.ts'
import { commandOf, OWNER, tryWithEachFailure } from './failingPrograms.ts'

await loadStepTools()

const sha256 = createHash('sha256').update('new\n').digest('hex')
const target = { path: '/host/app/file', mode: '0644' }
const asWritten = (text: string): string => text
const context = { host: 'm1', read: { text: asWritten, listHostTexts: () => [] } } as unknown as HostContext
const OLD_FILE = `put app/file old; chown ${OWNER} app/file`
/** A login that may not give files away still replaces them. */
const isReplaced = { done: `has app/file new; [ $(stat -c %u app/file) = ${OWNER} ]`, optional: ['chown.1'] }

tryWithEachFailure('a download replaces a file', {
  command: commandOf(buildFetchOp('file:///host/source', '/host/app/.part', sha256, '0600', target.path)),
  given: 'put source new; put app/file old',
  done: 'has app/file new; [ $(stat -c %a app/file) = 600 ]',
})

tryWithEachFailure('an upload replaces a file, which keeps its owner', {
  command: commandOf(draftUploadStep({ file: 'file', sha256 }, 4, target, context, []).run[1]),
  given: `${OLD_FILE}; put app/.runbook-${sha256.slice(0, 16)} new`,
  ...isReplaced,
})

tryWithEachFailure('a validated text replaces a file, which keeps its owner', {
  command: commandOf(buildValidatedWrite(target, 'new', { shell: 'cat ${{ file }}' }, context, [])[2]),
  given: `${OLD_FILE}; put app/.runbook-new-file new`,
  ...isReplaced,
})

const extract = (path: string, member: string) =>
  commandOf(draftExtraction({ ...target, path }, '', { tempPath: '/host/a.tar', sha256, member }, 'm1').op)
const ARCHIVE = 'put v2/file new; tar -cf a.tar v2; rm -r v2; put app/file old; put app/own mine'

tryWithEachFailure('a file of an archive replaces a file', {
  command: extract(target.path, 'v2/file'),
  given: ARCHIVE,
  done: 'has app/file new',
  keeps: ['mine', 'new'],
})

tryWithEachFailure('a folder of an archive is laid over a folder', {
  command: extract('/host/app', 'v2'),
  given: ARCHIVE,
  done: 'has app/file new; grep -rq ./file .runbook',
  keeps: ['mine', 'new'],
})

const edit = made({ kind: 'line', path: target.path, line: 'added', state: 'present', create: false })
tryWithEachFailure('a line is added to a file', {
  command: commandOf(edit.run.at(-1)),
  given: OLD_FILE,
  done: `has app/file 'old\nadded'; [ $(stat -c %u app/file) = ${OWNER} ]; has .runbook/undo/*/*/before old`,
  keeps: ['old'],
})

const undo = commandOf(edit.undo?.run[0])
const note = `.runbook/undo/${showValue(undo.argv[4] ?? '')}`
tryWithEachFailure('an edit is undone', {
  command: undo,
  given: `put app/file new; put ${note}/before old; sha256sum <app/file >${note}/after`,
  done: 'has app/file old',
  keeps: ['old'],
})

tryWithEachFailure('a key is added to authorized_keys', {
  command: commandOf(draftAuthorizedKeys('m1', 'ann', ['ssh-ed25519 AAAAnew'], []).op),
  standIns: { getent: 'echo "ann:x:1:1::$HOST:/bin/sh"', runuser: 'shift 3; exec "$@"' },
  given: "put .ssh/authorized_keys 'ssh-ed25519 AAAAold'",
  done: 'grep -q AAAAold .ssh/authorized_keys; grep -q AAAAnew .ssh/authorized_keys',
  keeps: ['AAAAold'],
})
