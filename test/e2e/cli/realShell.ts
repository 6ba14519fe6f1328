import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { start } from '../../simulation/faults/processes.ts'
import { createTempFolder } from '../../support/tempFolder.ts'
import { startSshd } from '../../unit/hosts/sshd.ts'

/** Root's locks and jobs are in /var/lib, so its server gets one of its own. Those of other users are in their home. */
const OWN_STATE = ['unshare', '--mount', 'sh', '-c', 'mount -t tmpfs none /var/lib && exec "$@"', 'sh']

/** Opens a procedure on a real SSH server. In its text, `@/` stands for a folder, and the command `note` appends its arguments to a log. */
export async function openProcedure(steps: string) {
  const folder = createTempFolder(onTestFinished)
  const { username, uid } = userInfo()
  const log = join(folder, 'log')
  mkdirSync(join(folder, 'bin'))
  writeFileSync(join(folder, 'bin/note'), `#!/bin/sh\necho "$*" >>${log}\n`, { mode: 0o755 })
  const environment = `SetEnv HOME=${folder} PATH=${folder}/bin:/usr/sbin:/usr/bin:/sbin:/bin`
  const sshd = await startSshd([environment], {}, uid === 0 ? OWN_STATE : [])
  onTestFinished(() => sshd.stop())
  writeFileSync(join(folder, 'known_hosts'), sshd.knownHosts)
  const head = `runbook: 1
name: real
procedure: true
ssh: { user: ${username}, identityFile: ${sshd.folder}/client, knownHosts: [known_hosts], sudo: none }
hosts: { w1: { address: 127.0.0.1, port: ${sshd.port} } }
steps:
`
  const edit = (from: string, to: string): void => {
    steps = steps.replace(from, to)
    writeFileSync(join(folder, 'site.yml'), head + steps.replaceAll('@/', `${folder}/`))
  }
  edit('', '')
  return {
    folder,
    edit,
    type: async (line: string, preload = '') => {
      const { ended, output } = start(folder, line.split(' '), { preload })
      return { ...(await ended), output: output().replaceAll(/\s+/g, ' ') }
    },
    notes: () => (existsSync(log) ? readFileSync(log, 'utf8').split('\n').slice(0, -1) : []),
  }
}
