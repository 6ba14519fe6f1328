import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it, vi } from 'vitest'
import { openNoticeTargets } from '../../../src/team/noticeTargets.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

const folder = createTempFolder()
afterEach(() => vi.unstubAllEnvs())

// nodemailer 11 refuses these, so that update would stop users' notices.
it.each([
  ['runbook', 'ops@example.com', 'ops@example.com'],
  ['runbook@prod <runbook@example.com>', 'Ops <root>', 'root'],
])('sends mail from %s to %s, as the released versions did', async (from, to, recipient) => {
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
