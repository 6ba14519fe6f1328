import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it, vi } from 'vitest'
import { openNoticeTargets } from '../../../src/team/noticeTargets.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

const folder = createTempFolder()
afterEach(() => vi.unstubAllEnvs())

// nodemailer refuses each of these if it is given as text.
it.each([
  ['runbook', 'ops@example.com', 'ops@example.com'],
  ['runbook@prod <runbook@example.com>', 'Ops <root>', 'root'],
  ['Runbook <runbook>', 'root', 'root'],
])('sends mail from %s to %s', async (from, to, recipient) => {
  const script = `#!/bin/sh\nfor last; do :; done\nprintf %s "$last" >'${folder}/recipient'\ncat >/dev/null\n`
  writeFileSync(join(folder, 'sendmail'), script, { mode: 0o755 })
  vi.stubEnv('PATH', `${folder}:${process.env['PATH']}`)
  const io = { cwd: folder, env: {}, err: () => undefined }
  const targets = await openNoticeTargets({ tell: { mail: { from, to: [to] } } }, io)
  await targets.get('mail')?.({
    id: '1',
    event: 'schedule',
    subject: 'The backup failed',
    body: 'No host answered.',
  })
  expect(readFileSync(join(folder, 'recipient'), 'utf8')).toBe(recipient)
})

it('names a recipient that the mail did not go to', async () => {
  writeFileSync(join(folder, 'sendmail'), '#!/bin/sh\ncat >/dev/null\n', { mode: 0o755 })
  vi.stubEnv('PATH', `${folder}:${process.env['PATH']}`)
  const err = vi.fn<(text: string) => void>()
  const mail = { from: 'runbook@example.com', to: ['ops@example.com', 'dev@example.com and others'] }
  const targets = await openNoticeTargets({ tell: { mail } }, { cwd: folder, env: {}, err })
  await targets.get('mail')?.({ id: '1', event: 'schedule', subject: 'The backup failed', body: '' })
  expect(err.mock.calls.join()).toContain('the mail was not delivered to dev@example.com and others')
})
