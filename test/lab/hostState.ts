import { createHash } from 'node:crypto'
import { lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { join } from 'node:path'
import type { LabHost } from './harness.ts'

/** Text by aspect, such as `/etc/motd mode` or `packages`. */
export type HostState = Readonly<Record<string, string>>

const FOLDERS = ['/etc', '/home', '/opt', '/root', '/srv', '/usr/local', '/var/spool/cron', '/var/www']

/** The lab's packages, Ansible's working folder, and the copies that the account tools keep of their previous files. */
const IGNORED = /^\/srv\/archive$|\/\.ansible$|^\/etc\/(g?shadow|passwd|group|sub[ug]id)-$/

/** Each host makes these for itself, so only their owner and mode are compared. */
const RANDOM = /^\/etc\/(machine-id|docker\/key\.json|ssh\/ssh_host_.*|ssl\/.*snakeoil.*)$/

const COMMANDS = {
  packages: "dpkg-query -W -f '${Package} ${Version} ${db:Status-Abbrev}\\n'",
  'automatic packages': 'apt-mark showauto',
  'running units':
    "systemctl list-units -t service,timer,socket --state=active,failed --plain --no-legend | awk '!/^user|^systemd-/ { print $1, $3 }'",
  // A missing restart leaves no other trace.
  'starts of units':
    "journalctl -o cat --output-fields=UNIT JOB_RESULT=done JOB_TYPE=start JOB_TYPE=reload | grep '[.]service$' | grep -v '^user\\|^systemd-\\|^modprobe@' | sort | uniq -c",
  ports: "ss -Hltnup | awk '!/containerd/ { print $1, $5 }' | sort -u",
  firewall: 'iptables -S; ip6tables -S',
}

/** @param inspect shell lines whose output is one more aspect */
export async function readHostState(host: LabHost, inspect = ''): Promise<HostState> {
  const state: Record<string, string> = {}
  const [users, groups] = ['passwd', 'group'].map(file => readNamesById(host.path(`/etc/${file}`)))
  const visit = (path: string): void => {
    const stat = lstatSync(host.path(path), { throwIfNoEntry: false })
    if (stat === undefined || IGNORED.test(path)) return
    const read = (): string => (RANDOM.test(path) ? 'a file' : describeContent(readFileSync(host.path(path))))
    if (stat.isSymbolicLink()) state[`${path} content`] = `a link to ${readlinkSync(host.path(path))}`
    else state[`${path} content`] = stat.isFile() ? read() : stat.isDirectory() ? 'a folder' : 'a device'
    state[`${path} owner`] = `${users?.get(stat.uid) ?? stat.uid}:${groups?.get(stat.gid) ?? stat.gid}`
    state[`${path} mode`] = (stat.mode & 0o7777).toString(8)
    if (stat.isDirectory()) for (const name of readdirSync(host.path(path))) visit(join(path, name))
  }
  for (const folder of FOLDERS) visit(folder)
  for (const [aspect, line] of Object.entries({ ...COMMANDS, inspect })) {
    const { out, err } = await host.enter(['sh', '-c', `cd /; ${line}`])
    state[aspect] = out + err
  }
  return state
}

function readNamesById(file: string): ReadonlyMap<number, string> {
  const entries = readFileSync(file, 'utf8')
    .split('\n')
    .map(line => line.split(':'))
  return new Map(entries.map(([name = '', , id]) => [Number(id), name]))
}

function describeContent(bytes: Buffer): string {
  const text = bytes.toString().replaceAll(/\S+ runbook-lab$/gm, 'KEY runbook-lab')
  return text.includes('\uFFFD') ? `sha256 ${createHash('sha256').update(bytes).digest('hex')}` : text
}

export function listDifferingAspects(left: HostState, right: HostState): readonly string[] {
  return Object.keys({ ...left, ...right }).filter(aspect => left[aspect] !== right[aspect])
}
