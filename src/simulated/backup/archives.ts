import { exit } from '../../os/exit.ts'
import { mapValues } from '../../plan/collections.ts'
import type { Exit } from '../../plan/exit.ts'
import { NO_NODES_ERROR } from '../../products/dtr/messages.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { rejectInstallerIfTooOld } from '../dtr/engineApi.ts'
import { explainWhyReplicaIsUnusable } from '../dtr/replica.ts'
import { findNodeOfHost, findSwarmOfHost, type SimulatedSwarm } from '../state/docker.ts'
import { type SimulatedDtr, getSimulatedDtr } from '../state/dtr.ts'
import { packTextTar } from '../state/textTar.ts'
import { readTomlSetting, getSimulatedUcp, isUcpAdmin, splitImageTag } from '../state/ucp.ts'
import { fatalExit } from '../ucp/logText.ts'

export interface SwarmState {
  readonly id: string
  readonly node: string
  /** The advertise address of the swarm manager on which the backup was made. */
  readonly address: string
  readonly swarm: SimulatedSwarm
  /** The creation time of each volume, by name. These times belong in the backup, because runbook stores them in the swarm. */
  readonly volumeBirths?: { readonly [volume: string]: number | undefined }
}

export type DtrState = Pick<
  SimulatedDtr,
  'version' | 'externalHost' | 'repositories' | 'tags' | 'storage' | 'ca'
>

/** Builds a simulated swarm backup: a tar with the real file names, whose Raft snapshot holds the simulated swarm as JSON. */
export function buildSwarmArchive(simulation: Simulation, host: string): string | undefined {
  const membership = findSwarmOfHost(simulation, host)
  const node = findNodeOfHost(simulation, host)
  if (!membership || !node) return undefined
  const births = Object.entries(membership.swarm.homes ?? {}).map(
    ([name, home]) => [name, home.bornMs] as const,
  )
  const state: SwarmState = {
    id: membership.id,
    node: node.id,
    address: node.node.addr,
    swarm: membership.swarm,
    ...(births.length > 0 && { volumeBirths: Object.fromEntries(births) }),
  }
  return packTextTar({
    'swarm/docker-state.json': '{"LocalAddr":""}',
    'swarm/state.json': JSON.stringify([{ addr: `${state.address}:2377` }]),
    'swarm/certificates/swarm-node.crt': 'certificate\n',
    'swarm/raft/snap-v3-encrypted/1.snap': toReproducibleAsciiJson(state),
    'swarm/raft/wal-v3-encrypted/0.wal': 'wal\n',
  })
}

export function buildUcpArchive(simulation: Simulation): string {
  const ucp = getSimulatedUcp(simulation)
  const containers = [
    ...['auth-api', 'auth-store', 'auth-worker', 'client-root-ca', 'cluster-root-ca', 'controller', 'kv'],
    ...['kubelet', 'kube-proxy', 'metrics', 'proxy', 'swarm-manager', 'reconcile', 'dsinfo', 'agent'],
  ]
  const caFiles = ['client-root-ca', 'cluster-root-ca'].flatMap(name => [
    `ucp-${name}/cert.pem`,
    `ucp-${name}/key.pem`,
  ])
  const serverFiles = ['ca', 'cert', 'client_ca', 'key'].map(
    name => `ucp-controller-server-certs/${name}.pem`,
  )
  return packTextTar({
    ...Object.fromEntries(containers.map(name => [`./ucp-${name}.json`, '{}'])),
    './ucp-backup/1/etcd.backup.db': toReproducibleAsciiJson(ucp ?? {}),
    './ucp-backup/1/auth-store.tar.gz': 'auth\n',
    ...Object.fromEntries([...caFiles, ...serverFiles].map(name => [`./${name}`, 'pem\n'])),
    // Add key.pem and filler files for UCP 3.0 and 3.1. Their manuals say that a valid backup has that key and over 100 files.
    ...(/^3\.[01]\./.test(ucp?.version ?? '') && {
      './ucp-node-certs/key.pem': 'pem\n',
      ...Object.fromEntries(Array.from({ length: 90 }, (_, i) => [`./ucp-kv/${String(i)}`, ''])),
    }),
  })
}

export function buildDtrArchive(
  simulation: Simulation,
  image: string,
  id: string,
  env: { readonly [name: string]: string },
): string | Exit {
  const dtr = getSimulatedDtr(simulation)
  const ucp = getSimulatedUcp(simulation)
  if (!dtr) return fatalExit(`Replica ${id} was not found`)
  const rejection = rejectInstallerIfTooOld(simulation, image)
  if (rejection) return rejection
  const refusal = explainWhyReplicaIsUnusable(simulation, dtr, id, image)
  if (refusal !== undefined) return fatalExit(refusal)
  if (!ucp || !isUcpAdmin(ucp, env['UCP_USERNAME'], env['UCP_PASSWORD'] ?? ''))
    return fatalExit('Failed to authenticate with UCP: unauthorized')
  if (readTomlSetting(ucp.toml, 'scheduling_configuration', 'enable_admin_ucp_scheduling') !== 'true')
    return fatalExit(NO_NODES_ERROR)
  const { externalHost, repositories, tags, storage, ca } = dtr
  const [, version] = splitImageTag(image)
  const state: DtrState = { version, externalHost, repositories, tags, storage, ca }
  const root = `dtr-backup-v${version}-online/rethink`
  return packTextTar({
    [`${root}/properties/0`]: toReproducibleAsciiJson(state),
    ...Object.fromEntries(repositories.map((name, i) => [`${root}/repositories/${String(i)}`, name])),
  })
}

function toReproducibleAsciiJson(value: unknown): string {
  const dropTimestamps = (key: string, member: unknown) => (key.endsWith('Ms') ? undefined : member)
  const json = JSON.stringify(value, dropTimestamps)
  const nonAscii = /[^ -~]/g
  return json.replaceAll(nonAscii, char => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

export function simulateFileWrite(simulation: Simulation, host: string, path: string, content: string): Exit {
  const files = simulation.hosts[host]?.files ?? {}
  files[path] = { content, mode: '0600' }
  return exit(0)
}

/** Simulates moving the playbook and other configuration files into papers.tar. Non-ASCII characters become '?'. */
export function writeConfigArchive(
  simulation: Simulation,
  host: string,
  folder: string,
  otherFiles: { readonly [name: string]: string },
): Exit {
  const files = simulation.hosts[host]?.files ?? {}
  const prefix = `${folder}/papers/`
  const paths = Object.keys(files).filter(path => path.startsWith(prefix))
  const written = Object.fromEntries(
    paths.map(path => [path.slice(prefix.length), files[path]?.content ?? '']),
  )
  for (const path of paths) Reflect.deleteProperty(files, path)
  const toAscii = (text: string): string => text.replaceAll(/[^\n -~]/g, '?')
  const archive = packTextTar(mapValues({ 'playbook.yml': '', ...written, ...otherFiles }, toAscii))
  return simulateFileWrite(simulation, host, `${folder}/papers.tar`, archive)
}
