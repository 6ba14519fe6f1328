import { createHash } from 'node:crypto'
import { quote } from '../../../src/plan/quote.ts'
import { showValue } from '../../../src/plan/show.ts'
import type { Op } from '../../../src/plan/step.ts'
import { readRegisteredOutput } from '../../../src/plan/wrapped.ts'
import type { CustomService, ServiceMember } from '../../../src/products/customServices/declared.ts'
import { buildHandOverOps } from '../../../src/products/customServices/handOver.ts'
import { buildRecordClusterIdOp, NOTES_DIR } from '../../../src/products/customServices/identity.ts'
import { draftAuthorizedKeys } from '../../../src/steps/kinds/authorizedKeys.ts'
import { buildFetchOp } from '../../../src/steps/kinds/download.ts'
import { EDIT_LINES_SCRIPT } from '../../../src/steps/kinds/editScript.ts'
import type { HostContext } from '../../../src/steps/kinds/stepKind.ts'
import { UNDO_RECORD_FUNCTIONS } from '../../../src/steps/kinds/undoRecord.ts'
import { draftExtraction } from '../../../src/steps/kinds/unpack.ts'
import { draftUploadStep } from '../../../src/steps/kinds/upload.ts'
import { buildValidatedWrite } from '../../../src/steps/kinds/validatedWrite.ts'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { made } from '../steps/toy.ts'
import { commandOf } from './failingPrograms.ts'
import { tryCases } from './shellCases.ts'

await loadStepTools()

const toShell = (op: Op | undefined): string =>
  commandOf(op)
    .argv.map(word => quote(showValue(word)))
    .join(' ')

const sha256 = createHash('sha256').update('new\n').digest('hex')
const target = { path: '/host/file', mode: '0644' }
const setuid = { ...target, mode: '4755' }
const context = { host: 'm1', read: { text: String, listHostTexts: () => [] } } as unknown as HostContext
const writers = {
  download: toShell(buildFetchOp('https://files.invalid/a', '/host/part', '', '0644', target.path)),
  upload: toShell(draftUploadStep({ file: 'file', sha256 }, 4, setuid, context, []).run[1]),
  validated: toShell(buildValidatedWrite(setuid, 'new', { shell: 'cat ${{ file }}' }, context, [])[2]),
  extract: toShell(draftExtraction(target, '', { tempPath: '/host/a.tar', sha256, member: 'new' }, 'm1').op),
  curl: 'echo new >part; exit ${CODE:-0}',
}
const ARRIVED = `for name in new .runbook-new-file .runbook-${sha256.slice(0, 16)}; do echo new >$name; done; tar -cf a.tar new`
tryCases('a new file', writers, ARRIVED, {
  'is not moved into a folder of its name': `mkdir file; for step in download upload validated extract; do ends 1 $step; says 'is a folder'; done; rmdir file`,
  'keeps its setuid bit when it gets the former owner':
    'put file old; upload; mode file 4755; validated; mode file 4755',
  'is private until its download is whole': `stub curl 'echo new >part; stat -c %a part >seen'; download; has seen 600; mode file 644`,
  'replaces nothing if its download breaks off':
    'put file old; export CODE=18; ends 1 download; has file old; gone part',
  'leaves neither its archive nor the unpacked copy': 'extract; has file new; gone a.tar .runbook-??????',
})

const editors = {
  edit: `set -- set /host/file /host/part present yes "$1" '' "$2" '' added --note=a/b\n${EDIT_LINES_SCRIPT}`,
  begin: `${UNDO_RECORD_FUNCTIONS}\nbegin_note a/b`,
}
tryCases('an edit', editors, 'put file old; note=.runbook/undo/a/b', {
  'saves the old file in private': 'edit; has $note/before old; mode $note 700',
  'keeps the record of an interrupted attempt, and no other': `begin; put $note/first a; edit; has $note/first a; begin; gone $note/first`,
  'notices a text that was cut without an error': `stub awk 'echo old; [ -f /dev/stdout ] || echo added'; ends 3 edit; has file old; gone part`,
  'does not take the rest of the file for a block without an end': `put file '# BEGIN a\nmine'; ends 3 edit a; has file '# BEGIN a\nmine'`,
  'does not take a broken pattern for one without a match': `ends 3 edit '' '('; has file old`,
  'does not take an unreadable file for a missing one': `rm file; stub stat 'echo Stale file handle; exit 1'; ends 3 edit; gone file`,
})

const permissions = made({
  kind: 'permissions',
  path: target.path,
  mode: '0600',
  recursive: false,
  create: true,
})
tryCases(
  'a rollback of permissions',
  { apply: toShell(permissions.run[0]), undo: toShell(permissions.undo?.run[0]) },
  '',
  {
    'keeps a created file that has content by now': 'apply; put file rows; undo; has file rows',
    'goes back to before an interrupted attempt': `put file a; chmod 640 file; stub chmod false; ends 1 apply; rm bin/chmod
chmod 600 file; apply; undo; mode file 640`,
  },
)

const checkout = made({ kind: 'git', url: 'https://git.invalid/app', path: '/host/app', version: 'v1' })
tryCases('a checkout', { check_out: toShell(checkout.run[0]), git: 'touch called' }, 'put app/.env mine', {
  'leaves a folder with other files alone': `ends 1 check_out; says 'other files'; gone called`,
})

const account = {
  add_key: toShell(draftAuthorizedKeys('m1', 'ann', ['ssh-ed25519 AAAAnew'], []).op),
  id: 'echo root',
  getent: 'echo ann:x:1:1::/host:/bin/sh',
  runuser: 'echo $2 >>users; shift 3; exec "$@"',
}
tryCases('authorized keys', account, '', {
  'are read and written as their user': `add_key; has users 'ann\nann'; mode .ssh 700`,
  'are not added for a missing user': `stub getent 'exit 2'; ends 1 add_key; gone users`,
  'are kept if their user cannot read them': `put .ssh/authorized_keys 'ssh-ed25519 AAAAold'
stub cat 'case $* in *authorized_keys) echo "cat: $2: Permission denied" >&2; exit 1 ;; esac; exec /bin/cat "$@"'
ends 3 add_key; says 'Permission denied'; grep -q AAAAold .ssh/authorized_keys`,
})

const toRegistering = (playbook: string, secret: boolean): string => {
  const spec = { kind: 'command', argv: ['cat', 'token'], timeoutSeconds: 9 } as const
  return toShell(made({ ...spec, register: { name: 'token', secret } }, { name: playbook }).run[0])
}
tryCases(
  'a registered output',
  {
    plain: toRegistering('shop', false),
    secret: toRegistering('shop', true),
    of_wiki: toRegistering('wiki', false),
    read_back: readRegisteredOutput('token@shop').map(quote).join(' '),
  },
  'export runbook_run=1; put token hunter2',
  {
    'is printed, and kept for later steps':
      'ends 0 plain; has out hunter2; ends 0 read_back; has out hunter2',
    'is kept, but not printed, if it is secret': `ends 0 secret; has out ''; has err ''; ends 0 read_back; has out hunter2`,
    "is not replaced by another playbook's of the same name":
      'plain; put token other; of_wiki; ends 0 read_back; has out hunter2',
  },
)

const member = {
  host: 'm1',
  commands: { identity: 'cat cluster', handOver: 'resign', leader: '[ -e leads ]' },
  env: {},
} as unknown as ServiceMember
const service = {
  name: 'db',
  units: [],
  members: [member, member],
  withinSeconds: 0,
} as unknown as CustomService
const handOver = toShell(buildHandOverOps({ ...service, units: ['db'] }, member)[0])
const patient = toShell(buildHandOverOps({ ...service, withinSeconds: 9 }, member)[0])
tryCases('a hand-over', { hand_over: handOver, patient }, 'touch leads; stub systemctl true', {
  'is not asked of a stopped member, even if `leader` passes there': `stub systemctl 'exit 3'; stub resign false; hand_over`,
  'is asked only of the leader': `stub resign 'rm leads'; hand_over; gone leads; hand_over`,
  'fails with its command': `stub resign 'rm leads; false'; ends 1 hand_over; says "is the leader of .*'handOver' failed"`,
  'waits for an election that takes a while': `stub resign true; stub sleep 'rm leads'; patient; gone leads`,
  'fails if the member still leads': `stub resign true; ends 1 hand_over; says 'still leads'`,
})

const clusterId = createHash('sha256').update('ours').digest('hex').slice(0, 12)
tryCases("a member's identity", { note: toShell(buildRecordClusterIdOp(service, member, clusterId)) }, '', {
  'is noted only if it is that of the others': `put cluster theirs; ends 1 note; gone ${NOTES_DIR}/db
put cluster ours; note; grep -q ${clusterId} ${NOTES_DIR}/db`,
  'is not read from a command that fails': `stub cat 'echo ours; false'; ends 1 note; says 'fails or prints nothing on this member'`,
})
