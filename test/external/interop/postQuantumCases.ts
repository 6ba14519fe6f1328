import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { whyMissing } from '../../support/programs.ts'
import { shipped } from '../../support/shipped.ts'
import { startSshd } from '../../unit/hosts/sshd.ts'
import type { Case } from './cases.ts'
import { expect, type Transport } from './setup.ts'

/** Returns the folder with the programs of OpenSSH 10. Downloads them once. */
function fetchOpenSsh(): string {
  const prefix = join(findPackageRoot(), 'node_modules/.cache/openssh')
  const source = ['--override-channels', '--channel', 'conda-forge', 'openssh>=10']
  if (!existsSync(join(prefix, 'bin/sshd')))
    execFileSync('micromamba', ['create', '--yes', '--quiet', '--prefix', prefix, ...source])
  // As root, this build separates privileges in that folder.
  if (process.getuid?.() === 0) mkdirSync('/var/empty', { recursive: true, mode: 0o755 })
  return join(prefix, 'bin')
}

/** Runs the built program against a server that takes no other key exchange and renews its keys during the output. */
async function runCommand(transport: Transport): Promise<void> {
  const programs = fetchOpenSsh()
  const settings = ['KexAlgorithms mlkem768x25519-sha256', 'RekeyLimit 32K']
  const sshd = await startSshd(settings, {}, [], join(programs, 'sshd'))
  try {
    const { address, port, user, identityFile } = sshd.host
    const ssh = { transport, user, identityFile, knownHosts: ['known_hosts'], sudo: 'none' }
    const steps = [{ name: 'Nothing', command: 'true' }]
    const playbook = { runbook: 1, name: 'site', ssh, hosts: { a: { address, port } }, steps }
    writeFileSync(join(sshd.folder, 'runbook.yml'), JSON.stringify(playbook))
    writeFileSync(join(sshd.folder, 'known_hosts'), sshd.knownHosts)
    const env = { HOME: sshd.folder, PATH: `${programs}:${process.env['PATH']}` }
    const argv = [shipped, 'exec', 'a', '--', 'seq', '20000']
    const { status, stdout, stderr } = spawnSync(process.execPath, argv, {
      cwd: sshd.folder,
      env,
      encoding: 'utf8',
    })
    if (status !== 0) throw new Error(`${stdout}${stderr}`.replaceAll(/\s+/g, ' '))
    expect(/\b19999\n.*\b20000\n/.test(stdout), true)
  } finally {
    sshd.stop()
  }
}

export function postQuantumCases(): readonly Case[] {
  return [{ name: 'OpenSSH 10, only ML-KEM', missing: () => whyMissing('micromamba'), run: runCommand }]
}
