import { sha256Hex } from '../../../../src/plan/canonical.ts'
import { getSimulatedUcp } from '../../../../src/simulated/state/ucp.ts'
import { forceLeave, hasTwoSwarms } from './copies.ts'
import {
  activateNode,
  copyFormerStorage,
  renewCertificates,
  restoreSnapshot,
  startEngine,
} from '../damage.ts'
import { fitPlaybookToBackup, isOutsideWorkingSwarm, listDataHosts } from './data.ts'
import { findEditsToReachOldRows, findEditsToReachRows, findEditsToRestoreRows } from './rows.ts'
import { savePlaybook, type Site, withKey } from '../site.ts'

/** Something that the program asks a person to do. `act` returns false unless the disks show that it is needed. */
interface Request {
  readonly answer: string
  readonly pattern: RegExp
  readonly act: (site: Site, ...groups: string[]) => boolean
}

const requests: readonly Request[] = [
  {
    answer: 'ends a drain that was not intended',
    pattern: /docker node update --availability active (\w+)/g,
    act: activateNode,
  },
  {
    answer: 'ties a service to an active node with its rows',
    pattern: /node\.hostname == (\w+)/g,
    act: (site, host) =>
      editPlaybook(site, findEditsToReachRows(site) || findEditsToReachOldRows(site, host)),
  },
  {
    answer: 'ties a service to a node that can take its backup',
    pattern:
      /change the constraint `node\.hostname == (\w+)` of service (\w+) in \S+ to `node\.hostname == (\w+)`/g,
    act: (site, from, service, to) => editPlaybook(site, findEditsToRestoreRows(site, from, service, to)),
  },
  {
    answer: 'starts the engine of a worker that has outlived its managers',
    pattern: /run `systemctl start docker` on (\w+), then run the restore again/g,
    act: (site, host) => listDataHosts(site).swarm.length === 0 && startEngine(site, host),
  },
  {
    answer: 'copies the images of a former storage',
    pattern: /mount (nfs:\S+) at OLD and the present storage at NEW/g,
    act: copyFormerStorage,
  },
  {
    answer: 'renews a certificate',
    pattern: /(?:ENDED|ends in) \d+ days[^}]*"item":"[^"]*certificate/g,
    act: renewCertificates,
  },
  {
    answer: 'does without a name that the certificate lacks',
    pattern: /or remove them from 'ucp\.sans'/g,
    act(site) {
      const { servedCa, external } = getSimulatedUcp(site.simulation) ?? {}
      if (site.playbook.ucp?.sans === undefined || !(servedCa ?? external)) return false
      savePlaybook(site, withKey(site.playbook, 'ucp.sans', null))
      site.acceptedPlaybook = withKey(site.acceptedPlaybook, 'ucp.sans', null)
      return true
    },
  },
  {
    answer: 'clears a locked swarm off a removed node',
    pattern: /host (\w+) has swarm data that is locked/g,
    act: (site, host) => isOutsideWorkingSwarm(site, host) && forceLeave(site, host),
  },
  {
    answer: 'discards the writes of a second swarm',
    pattern: /may (?:then )?be discarded, run docker swarm leave --force on ([\w, ]+)/g,
    act: (site, hosts) =>
      hasTwoSwarms(site) && hosts.split(', ').filter(host => forceLeave(site, host)).length > 0,
  },
  {
    answer: 'makes the playbook fit a backup',
    pattern: /first make the playbook fit the backup(.*?)--backup ([\w-]+)/g,
    act: (site, reasons, name) => {
      const [, host, address] = /the swarm was archived on (\w+) at ([\w.]+)/.exec(reasons) ?? []
      return fitPlaybookToBackup(site, name, host && address ? { host, address } : undefined)
    },
  },
  {
    answer: 'changes the password again that a restore has brought back',
    pattern: /RB0845|RB0854/g,
    act: setAdminPassword,
  },
  {
    // The playbook leaves DTR's images to snapshots, so any complaint of `status` is enough.
    answer: "restores the snapshot of DTR's storage",
    pattern: /"format":"runbook\.status/g,
    act: restoreSnapshot,
  },
]

/** Returns false if there are no edits. */
function editPlaybook(site: Site, edits: { readonly [key: string]: unknown }): boolean {
  for (const [key, value] of Object.entries(edits)) savePlaybook(site, withKey(site.playbook, key, value))
  return Object.keys(edits).length > 0
}

/** Does the first thing that the screens ask of a person and that needs no runbook command. Returns the answer's name. */
export function answerByHand(site: Site, text: string): string | undefined {
  return requests.find(({ pattern, act }) =>
    [...text.matchAll(pattern)].some(([, ...groups]) => act(site, ...groups)),
  )?.answer
}

/** Gives UCP's administrator the password that the playbook refers to. Returns false if there is nothing to change. */
export function setAdminPassword({ simulation, env }: Site): boolean {
  const ucp = getSimulatedUcp(simulation)
  const hash = sha256Hex(env['UCP_ADMIN_PASSWORD'] ?? '')
  if (!ucp || ucp.adminPasswordSha256 === hash) return false
  ucp.adminPasswordSha256 = hash
  return true
}

/** Loads the release on hosts that have lost their role: no step of the playbook answers for them any more. */
export function loadReleaseOnFormerHosts({ simulation, playbook }: Site): void {
  for (const [host, { roles }] of Object.entries(playbook.hosts)) {
    const { files = {} } = simulation.hosts[host] ?? {}
    const release = files['/etc/app/release']
    if (release && roles?.includes('spare')) files['/etc/app/loaded'] = { ...release }
  }
}
