import { cpus, loadavg } from 'node:os'
import { join } from 'node:path'
import { command, must } from '../test/lab/command.ts'

export const root = join(import.meta.dirname, '..')
export const bundle = join(root, 'dist', 'main.cjs')

/** Prints progress and profiles. Standard output is for the results. */
export const say = (text: string): void => void process.stderr.write(`${text}\n`)

export async function describeMachine(): Promise<string> {
  const version = (await must([process.execPath, bundle, '--version'])).trim()
  const [ssh] = (await command(['ssh', '-V'])).err.split(' ')
  const processors = `${cpus().length} processors (${cpus()[0]?.model}), load ${loadavg()[0]?.toFixed(1)} at the start`
  return `runbook ${version}, Node ${process.version}, ${ssh}, ${processors}`
}

const PROGRAMS = 'ip iptables unshare setpriv nsenter flock ssh ssh-keygen /usr/sbin/sshd /usr/bin/python3'

export async function findMissingRequirement(): Promise<string | undefined> {
  if (process.platform !== 'linux' || process.getuid?.() !== 0)
    return 'the bench needs Linux and root: its hosts are network namespaces'
  for (const name of PROGRAMS.split(' '))
    if ((await command(['sh', '-c', `command -v ${name}`])).code !== 0)
      return `the bench needs ${name}, which is not here`
  return undefined
}
