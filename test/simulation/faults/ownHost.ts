import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir, userInfo } from 'node:os'
import { join } from 'node:path'
import { startSshd } from '../../unit/hosts/sshd.ts'
import { start, type Started } from './processes.ts'

/** This machine as a host, behind a real SSH server, for controllers that are processes of their own. Only its systemctl is made up. */
export interface OwnHost {
  readonly root: string
  /** The playbook's name, which the notes on the machine have too. */
  readonly name: string
  /** Where the notes of the playbook are. */
  readonly notes: string
  /** What systemctl was asked to do. */
  calls(): string
  /** A folder of its own, as another person has it, with these steps for w1 in site.yml. */
  desk(of: string, steps: string): string
  run(
    folder: string,
    ...words: readonly string[]
  ): Promise<{ readonly code: number; readonly output: string }>
  /** Kills the controller as soon as this is so. */
  killWhen(isSo: () => boolean, folder: string, ...words: readonly string[]): Promise<void>
  end(): void
}

/** @param systemctl a script for sh, which finds its folder in $root and the playbook's name in $name */
export async function ownHost(systemctl: string): Promise<OwnHost> {
  const root = mkdtempSync(join(tmpdir(), 'own-host-'))
  const name = root.replace(/.*\//, '').toLowerCase()
  const isRoot = userInfo().uid === 0
  mkdirSync(join(root, 'bin'))
  writeFileSync(join(root, 'bin/systemctl'), `#!/bin/sh\nroot=${root} name=${name}\n${systemctl}`)
  chmodSync(join(root, 'bin/systemctl'), 0o755)
  const path = `PATH=${root}/bin:/usr/sbin:/usr/bin:/sbin:/bin`
  const sshd = await startSshd([`SetEnv HOME=${root} ${path}`])
  writeFileSync(`${root}/known_hosts`, sshd.knownHosts)
  const head = `runbook: 1
name: ${name}
ssh: { user: ${userInfo().username}, identityFile: ${sshd.folder}/client, knownHosts: [${root}/known_hosts]${isRoot ? '' : ', sudo: no'} }
hosts: { w1: { address: 127.0.0.1, port: ${String(sshd.port)} } }
steps:
`
  const notes = `${isRoot ? '/var/lib/runbook' : join(root, '.runbook')}/owed/${name}`
  const ended = async (started: Started): Promise<{ code: number; output: string }> => {
    const { code } = await started.ended
    return { code, output: started.output().replaceAll(/\s+/g, ' ') }
  }
  return {
    root,
    name,
    notes,
    calls: () => (existsSync(`${root}/calls`) ? readFileSync(`${root}/calls`, 'utf8') : ''),
    desk(of, steps) {
      const folder = join(root, of)
      mkdirSync(folder, { recursive: true })
      writeFileSync(join(folder, 'site.yml'), head + steps)
      return folder
    },
    run: (folder, ...words) => ended(start(folder, words)),
    async killWhen(isSo, folder, ...words) {
      const started = start(folder, words)
      const limit = performance.now() + 60_000
      while (!isSo()) {
        if (performance.now() > limit || started.child.exitCode !== null) throw new Error(started.output())
        await new Promise(resolve => setTimeout(resolve, 20))
      }
      started.child.kill('SIGKILL')
      await started.ended
    },
    end() {
      sshd.stop()
      rmSync(root, { recursive: true, force: true })
      for (const folder of [notes, `/run/runbook/owed/${name}`])
        rmSync(folder, { recursive: true, force: true })
    },
  }
}
