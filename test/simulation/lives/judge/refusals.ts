import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  findSwarmOfHost,
  getEngineVersion,
  getSwarms,
  readEngineState,
} from '../../../../src/simulated/state/docker.ts'
import { getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { getSimulatedStore } from '../../../../src/simulated/state/storage.ts'
import { getSimulatedUcp } from '../../../../src/simulated/state/ucp.ts'
import { readSimulatedHostState } from '../../../../src/steps/kinds/simulatedState.ts'
import {
  isBackupFresh,
  isBackupOfFormerMember,
  listCompleteBackups,
  listDataHosts,
  listStoreUrls,
  REPOSITORY,
} from './data.ts'
import { listLeftovers } from './declared.ts'
import { findEditsToReachRows, hasStore } from './rows.ts'
import {
  type Certificates,
  folder,
  listManagers,
  listNodes,
  savePlaybook,
  type Site,
  withKey,
} from '../site.ts'
import { listNamedHostsAgain } from '../damage.ts'

/** The only refusals that an edit may meet. The playbook and the disks decide; all other edits must be carried out. */
interface PermittedRefusal {
  readonly codes: string
  /** Returns the keys that a person then changes, or false if the refusal is not permitted now. */
  readonly findEdits: (site: Site) => { readonly [key: string]: unknown } | false
}

const isOlder = (version = '', other = ''): boolean =>
  version.localeCompare(other, 'en', { numeric: true }) < 0
const minorOf = (version = ''): string => version.split('.').slice(0, 2).join('.')

export function lacksName(certificates: Certificates | undefined, names: readonly string[]): boolean {
  const certificate = certificates && new X509Certificate(readFileSync(join(folder, certificates.cert)))
  const covered = certificate?.subjectAltName?.split(', ').map(name => name.replace(/.*:/, ''))
  return covered !== undefined && names.some(name => !covered.includes(name))
}

/** Adds hosts to a list, and a spare one if its length would be even. */
function addKeepingOdd(
  hosts: readonly string[],
  added: readonly string[],
  prefix: string,
): readonly string[] {
  const all = new Set([...added, ...hosts])
  for (let i = 1; all.size % 2 === 0; i++) all.add(`${prefix}${i}`)
  return [...all]
}

const permittedRefusals: { readonly [reason: string]: PermittedRefusal } = {
  'a host is both manager and worker': {
    codes: 'RB0212',
    findEdits({ playbook: { swarm } }) {
      const workers = swarm?.workers.filter(host => !swarm.managers.includes(host))
      return workers?.length !== swarm?.workers.length && { 'swarm.workers': workers }
    },
  },
  'settings name a node that has left the playbook': {
    codes: 'RB0244',
    findEdits({ playbook }) {
      const named = Object.entries(playbook.swarm?.nodes ?? {})
      const kept = named.filter(([host]) => listNodes(playbook).includes(host))
      return kept.length < named.length && { 'swarm.nodes': Object.fromEntries(kept) }
    },
  },
  'a replica has a port and no host': {
    codes: 'RB0123',
    findEdits: ({ playbook: { dtr } }) =>
      !!dtr?.replicas.some(({ host }) => !host) && {
        'dtr.replicas': dtr.replicas.filter(({ host }) => host),
      },
  },
  'the port of a swarm is fixed when it is created': {
    codes: 'RB0813',
    findEdits: ({ simulation, playbook: { swarm } }) =>
      swarm?.dataPathPort !== undefined &&
      Object.values(getSwarms(simulation)).some(
        ({ dataPathPort }) => dataPathPort !== swarm.dataPathPort,
      ) && {
        'swarm.dataPathPort': null,
      },
  },
  'an engine cannot be downgraded': {
    codes: 'RB0822 RB0531',
    findEdits({ simulation, playbook }) {
      const installed = listNodes(playbook).flatMap(host => getEngineVersion(simulation, host) ?? [])
      const releases = [...installed, listCompleteBackups().at(-1)?.versions.engine]
      const release = releases.find(release => isOlder(playbook.docker?.version, minorOf(release)))
      const install = { manager: 'apt', packages: [`docker.io=${release}`] }
      return release !== undefined && { docker: { version: minorOf(release), install } }
    },
  },
  'UCP cannot be downgraded': {
    codes: 'RB0841',
    findEdits({ simulation, playbook }) {
      const { version } = getSimulatedUcp(simulation) ?? {}
      return isOlder(playbook.ucp?.version, version) && { 'ucp.version': version }
    },
  },
  'DTR cannot be downgraded': {
    codes: 'RB0880',
    findEdits({ simulation, playbook }) {
      const { version } = getSimulatedDtr(simulation) ?? {}
      return isOlder(playbook.dtr?.version, version) && { 'dtr.version': version }
    },
  },
  "DTR's certificate lacks its name": {
    codes: 'RB0216',
    findEdits: ({ playbook: { dtr } }) =>
      lacksName(dtr?.certificates, [dtr?.externalUrl.replace('https://', '') ?? '']) && {
        'dtr.certificates': null,
      },
  },
  "UCP's certificate lacks a manager's address or another name": {
    codes: 'RB0216',
    findEdits: ({ playbook: { ucp, hosts } }) =>
      lacksName(ucp?.certificates, [
        ...(ucp?.sans ?? []),
        ...(ucp?.managers ?? []).map(host => hosts[host]?.address ?? ''),
      ]) && {
        'ucp.certificates': null,
      },
  },
  "UCP's only manager cannot change its CA while DTR logs in": {
    codes: 'RB0833',
    findEdits: site =>
      site.playbook.ucp?.certificates !== undefined &&
      Math.min(site.playbook.ucp.managers.length, listDataHosts(site).swarm.length) < 2 && {
        'ucp.certificates': null,
      },
  },
  'the images are not in the new storage': {
    codes: 'RB0858 RB1057',
    findEdits(site) {
      const { simulation, playbook } = site
      const mounts = Object.keys(simulation.hosts).flatMap(host =>
        Object.values(readSimulatedHostState(simulation, host).mounts),
      )
      const hasImages = (url: string): boolean =>
        Object.keys(getSimulatedStore(simulation, url).files).some(name => name.startsWith(REPOSITORY))
      const used = playbook.dtr
        ? [getSimulatedDtr(simulation)?.storage['url'] ?? listCompleteBackups().at(-1)?.dtr?.storage?.['url']]
        : [
            ...listStoreUrls(site).filter(hasImages),
            ...mounts.map(({ source }) => `nfs://${source.replace(':', '')}`),
          ]
      const url = used.find(url => url !== playbook.storage?.url)
      return url !== undefined && { 'storage.url': url }
    },
  },
  'no listed manager has the swarm': {
    codes: 'RB0848 RB1210',
    findEdits(site) {
      const [listed, managing] = [listManagers(site.playbook), listDataHosts(site).swarm]
      // A manager that was given up has an old state, which counts only if no other is left.
      const current = managing.filter(
        host => !findSwarmOfHost(site.simulation, host)?.id.endsWith('-as-it-was'),
      )
      const holders = current.length > 0 ? current : managing
      const { swarm } = site.playbook
      if (holders.length === 0 || holders.some(host => listed.includes(host))) return false
      const all = addKeepingOdd(listed, holders, 'm')
      // With a successor among them, no machine may be left to make the number odd.
      const managers = all.every(host => site.simulation.hosts[host]) ? all : addKeepingOdd([], holders, 'm')
      return swarm
        ? {
            'swarm.managers': managers,
            'swarm.workers': swarm.workers.filter(host => !managers.includes(host)),
          }
        : { 'ucp.managers': managers }
    },
  },
  'the listed replicas cannot reach DTR without those that have left the playbook': {
    codes: 'RB0888 RB0893',
    findEdits(site) {
      const listed = site.playbook.dtr?.replicas ?? []
      const [hosts, holders] = [listed.map(({ host }) => host), listDataHosts(site).dtr]
      const unlisted = holders.filter(host => !hosts.includes(host))
      const members = Object.keys(getSimulatedDtr(site.simulation)?.members ?? {})
      const replicas = addKeepingOdd(unlisted, hosts, 'd').map(
        host => listed.find(replica => replica.host === host) ?? { host },
      )
      return (
        unlisted.length > 0 &&
        holders.length - unlisted.length <= members.length / 2 && { 'dtr.replicas': replicas }
      )
    },
  },
  'no listed replica keeps its port': {
    codes: 'RB0817',
    findEdits(site) {
      const listed = site.playbook.dtr?.replicas ?? []
      const holders = listDataHosts(site).dtr
      const portOf = (host: string): number | undefined =>
        Object.values(getSimulatedDtr(site.simulation)?.members ?? {}).find(member => member.host === host)
          ?.httpsPort
      const left = listed.filter(({ host }) => holders.includes(host))
      const replicas = listed.map(replica =>
        left.includes(replica) ? { ...replica, httpsPort: portOf(replica.host) } : replica,
      )
      return (
        left.some(({ host, httpsPort = 443 }) => portOf(host) !== httpsPort) && { 'dtr.replicas': replicas }
      )
    },
  },
  'no listed member of the registry was ever set up': {
    codes: 'RB1057',
    findEdits({ simulation, playbook: { registry } }) {
      const holders = Object.keys(simulation.hosts).filter(
        host => getOsState(simulation, host).services['docker-registry']?.enabled,
      )
      return (
        holders.length > 0 &&
        !registry?.hosts.some(host => holders.includes(host)) && {
          'registry.hosts': [holders[0], ...(registry?.hosts ?? [])],
        }
      )
    },
  },
  'the playbook keeps a service from its rows, or from any node': {
    codes: 'RB1442 RB1444 RB1446',
    findEdits: findEditsToReachRows,
  },
  // The others are answered by a command, and not by an edit.
  'an irreversible change needs a recent backup': {
    codes: 'RB0830 RB0869 RB0882',
    findEdits: site =>
      (!isBackupFresh(site, { ofRunningVersions: true }) || isBackupOfFormerMember(site)) && {},
  },
  'a replica that has left the playbook has to be pruned first': {
    codes: 'RB0855',
    findEdits: ({ simulation, playbook: { dtr } }) =>
      Object.values(getSimulatedDtr(simulation)?.members ?? {}).some(
        member => !dtr?.replicas.some(({ host }) => host === member.host),
      ) && {},
  },
  'a reset takes no node along that has left the playbook': {
    codes: 'RB0835',
    findEdits: site => listLeftovers(site).includes('a removed node is still in the swarm') && {},
  },
  'no layer is deleted while a member that has left the playbook takes pushes': {
    codes: 'RB1052',
    findEdits: site => listLeftovers(site).includes('a removed member still runs the registry') && {},
  },
  'a node that was removed while it was away still has its swarm state': {
    codes: 'RB0840',
    findEdits: ({ simulation, playbook }) =>
      listNodes(playbook).some(host => {
        const { swarm, node = '' } = readEngineState(simulation, host)
        return getSwarms(simulation)[swarm ?? '']?.struck?.includes(node)
      }) && {},
  },
  'a constraint has to be deployed before its node is drained': {
    codes: 'RB1442',
    findEdits: site => !hasStore(site) && {},
  },
  'a former balancer has to be pruned first': {
    codes: 'RB0639',
    findEdits: site => listLeftovers(site).some(words => words.startsWith('keepalived')) && {},
  },
}

function listPermitted(site: Site, code: string) {
  return Object.entries(permittedRefusals).flatMap(([reason, { codes, findEdits }]) => {
    const edits = codes.split(' ').includes(code) && findEdits(site)
    return edits ? [{ reason, edits: Object.entries(edits) }] : []
  })
}

export function isRefusalPermitted(site: Site, code: string): boolean {
  return listPermitted(site, code).length > 0
}

/** Changes the keys that a permitted refusal is about, and no others. Returns the refusal's reason. */
export function answerPermittedRefusal(site: Site, codes: readonly string[]): string | undefined {
  const refusal = codes.flatMap(code => listPermitted(site, code)).find(({ edits }) => edits.length > 0)
  for (const [key, value] of refusal?.edits ?? []) {
    listNamedHostsAgain(site, JSON.stringify(value))
    savePlaybook(site, withKey(site.playbook, key, value))
    site.acceptedPlaybook = withKey(site.acceptedPlaybook, key, value)
  }
  return refusal?.reason
}
