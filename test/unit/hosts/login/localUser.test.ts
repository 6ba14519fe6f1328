import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, test, vi } from 'vitest'
import { localUserName } from '../../../../src/hosts/login/localUser.ts'
import { createSshConfigReader } from '../../../../src/hosts/login/sshConfig.ts'

afterEach(() => {
  vi.unstubAllEnvs()
})

test('a user without a name on this machine is shown by user id', () => {
  // As in a container that was started with another machine's user id.
  const nameless = (): never => {
    throw new Error('uv_os_get_passwd returned ENOENT')
  }
  expect(localUserName(nameless)).toBe(String(process.getuid?.()))
})

test('whether the configuration names the local user is found out without a folder that can be written to', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-test-'))
  try {
    const program = join(folder, 'ssh')
    const script = `#!/bin/sh\nif [ "$1" = -F ]; then grep '^User ' "$2"; else echo "user 1234"; fi\n`
    writeFileSync(program, script, { mode: 0o700 })
    vi.stubEnv('TMPDIR', '/proc')
    const read = createSshConfigReader({ program, me: '1234' })
    expect((await read('m1', {}))?.user).toBeUndefined()
  } finally {
    rmSync(folder, { recursive: true })
  }
})
