/**
 * Inspects machines that were removed from the playbook. Their addresses come from the cluster description that the hosts store,
 * and may have been reassigned to someone else's machine since.
 */
import type { Io } from '../../adapters/terminal/io.ts'
import type { Diagnosis } from '../../diagnosis/diagnosis.ts'
import {
  hasSameAddress,
  isWatched,
  labelMachine,
  listMachines,
  NODE_ROLES,
} from '../../diagnosis/machines.ts'
import { nameServiceRole, type Machine } from '../../plan/machine.ts'
import { type ClusterRecord, listRecordQueries, findAgreedRecord } from '../../diagnosis/record.ts'
import {
  canBeLeftAside,
  isUpInSwarm,
  listReplacedMachines,
  inferMachines,
} from '../../diagnosis/successors.ts'
import { fileTextFact, machineQuery, serviceFact, machineIdentityQuery } from '../../os/facts.ts'
import { factQuery, lookUpAnswer } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { keepalivedPaths } from '../../products/balancer/keepalivedConfig.ts'
import { balancerPrograms } from '../../products/balancer/programs.ts'
import { listCustomServices, hasCommand } from '../../products/customServices/declared.ts'
import { REGISTRY_UNIT } from '../../products/registry/paths.ts'
import type { AnswerMemory } from '../../run/answerMemory.ts'
import { deriveLeaseStateFromStatus, type Holder } from '../../run/leaseState.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { type Connection, disconnectAfter } from './hostSessions.ts'
import type { ValidPlaybook } from './load.ts'
import type { Observation } from './observation.ts'
import type { BackupSet } from '../../products/backupSets/backupSet.ts'
import { connectToFormerMachine } from './formerLogin.ts'
import type { Json } from '../../plan/step.ts'
import { canonicalJson } from '../../plan/canonical.ts'
import { getRecordOfLastApplyByHost } from './checkRecord.ts'
import { isLoginRefused } from '../../hosts/session.ts'

/** The configuration file of each unit that a load balancer may run. keepalived, which holds the virtual IP, comes first. */
const BALANCER_CONFIGS = new Map([
  ['keepalived', keepalivedPaths.config],
  ...Object.entries(balancerPrograms).map(([unit, { paths }]) => [unit, paths.config] as const),
])

/**
 * Finds the former cluster members that need attention:
 * - machines that the playbook has replaced with other machines
 * - machines that were declared lost, but are running again
 */
export async function observeFormerMachines(
  playbook: ValidPlaybook,
  { facts, unreachable }: Observation,
  record: ClusterRecord | undefined,
  { runtime, sessions }: Connection,
  io: Io,
): Promise<Required<Pick<Diagnosis, 'successions' | 'returned' | 'refusingMachines'>>> {
  const { topology } = playbook
  // A replaced machine still counts as a member as long as it is reachable and listed under the playbook's `hosts`.
  const isListed = (machine: Machine): boolean => labelMachine(topology, machine) in topology.hosts
  const { nodes = [], replicas = [] } = topology.absent ?? {}
  const isAbsent = ({ name, replicaId = '' }: Machine) => nodes.includes(name) || replicas.includes(replicaId)
  const machines = listReplacedMachines(topology, facts, record)
  const toAsk = machines
    .filter(isListed)
    .filter(({ name }) => !unreachable.has(name) && !playbook.without.includes(name))
  const asked = await readFactsFromHosts(
    toAsk.map(({ name }) => machineQuery(name)),
    runtime,
    sessions,
  )
  const silentHosts = [...unreachable.keys(), ...asked.unreachable.keys()]
  const successions = machines
    .filter(machine => !isListed(machine) || silentHosts.includes(machine.name))
    .map(async machine => ({
      machine,
      label: labelMachine(topology, machine),
      isWorking:
        isUpInSwarm(topology, facts, machine) ??
        (await lookAtFormerMachine(playbook, machine, io, runtime.memory)).units.some(({ active }) => active),
    }))
  // Do not report a swarm node that `runbook apply --prune` can still remove in the normal way.
  const isLeftToPrune = (machine: Machine): boolean =>
    isListed(machine) &&
    machine.roles.some(role => NODE_ROLES.includes(role)) &&
    isUpInSwarm(topology, facts, machine) !== false
  const watched = (record?.former ?? [])
    .filter(machine => isWatched(machine, io.clock.now()) && !isLeftToPrune(machine))
    .map(async machine => {
      const { units, refusal } = await lookAtFormerMachine(playbook, machine, io, runtime.memory)
      return {
        machine,
        label: labelMachine(topology, machine),
        units: units.map(({ name }) => name),
        refusal,
      }
    })
  const [replaced, former] = await Promise.all([Promise.all(successions), Promise.all(watched)])
  return {
    successions: replaced.filter(
      ({ machine, isWorking }) =>
        !isWorking || !(isListed(machine) || isAbsent(machine) || canBeLeftAside(topology, machine)),
    ),
    returned: former.filter(({ units }) => units.length > 0),
    // A changed host key means that a different machine has the address now.
    refusingMachines: former.flatMap(({ label, refusal }) => (refusal && refusal !== 'hostkey' ? label : [])),
  }
}

/**
 * Finds machines that were removed from the playbook, but still vote in the quorum of a user-defined service.
 * Only services with a `members.list` command are checked.
 */
export async function findMachinesStillServing(
  playbook: ValidPlaybook,
  observation: Observation,
  io: Io,
  memory: AnswerMemory | undefined,
): Promise<readonly Machine[]> {
  const { topology } = playbook
  const services = listCustomServices(topology).filter(service => hasCommand(service, 'members.list'))
  if (services.length === 0) return []
  const { applied, former = [] } = findAgreedRecord(getRecordOfLastApplyByHost(playbook, observation)) ?? {}
  const recorded = applied?.machines ?? []
  const listed = inferMachines(topology, observation.facts, {}).filter(
    one => !recorded.some(({ name, address }) => name === one.name || address === one.address),
  )
  const left = [...recorded, ...listed].filter(
    machine =>
      !topology.hosts[labelMachine(topology, machine)] && !former.some(old => hasSameAddress(old, machine)),
  )
  const looks = left.map(async machine => {
    const own = services.filter(service => machine.roles.includes(nameServiceRole(service)))
    const { units = [] } = own.length > 0 ? await lookAtFormerMachine(playbook, machine, io, memory) : {}
    const running = own.filter(service =>
      service.units.every(name => units.some(unit => unit.name === name && unit.active)),
    )
    return running.length > 0 ? [{ ...machine, roles: running.map(nameServiceRole) }] : []
  })
  return (await Promise.all(looks)).flat()
}

function lookAtFormerMachine(
  playbook: ValidPlaybook,
  machine: Machine,
  io: Io,
  memory: AnswerMemory | undefined,
) {
  const look = async () => {
    const connection = await connectToFormerMachine(playbook, machine, 'look', io, memory?.silentAddresses)
    return connection
      ? disconnectAfter(connection, () => readServingUnits(playbook.topology, machine, connection))
      : { units: [], refusal: undefined, isSilent: false }
  }
  const { address, port, login } = machine
  return memory?.askOnce(JSON.stringify([address, port, login?.user, login?.jump]), look) ?? look()
}

/**
 * Finds out what has become of the machines that are listed in a backup, but no longer in the playbook.
 * Each is either still running its services, refusing our SSH login, or gone.
 */
export async function observeMachinesOfBackup(
  playbook: ValidPlaybook,
  { machines = [] }: BackupSet,
  io: Io,
  memory?: AnswerMemory,
) {
  const hosts = Object.values(playbook.topology.hosts)
  const left = machines.filter(machine => !hosts.some(host => hasSameAddress(host, machine)))
  const looks = await Promise.all(left.map(machine => lookAtFormerMachine(playbook, machine, io, memory)))
  const serving = left.filter((_, i) => looks[i]?.units.some(({ active }) => active))
  const refusing = left.filter((_, i) => looks[i]?.refusal)
  const gone = left.filter(machine => !serving.includes(machine) && !refusing.includes(machine))
  return { serving, refusing, gone }
}

function listServiceUnits(topology: Topology, { roles }: Machine): readonly string[] {
  const services = listCustomServices(topology).filter(service => roles.includes(nameServiceRole(service)))
  return services.flatMap(service => service.units)
}

/** Lists the systemd units of a machine's roles. docker.socket precedes docker, since the socket would start the engine again. */
export function listUnitQueries(topology: Topology, machine: Machine) {
  const { roles } = machine
  const units = [
    ...(roles.includes('loadBalancer') ? BALANCER_CONFIGS.keys() : []),
    ...(roles.includes('registry') ? [REGISTRY_UNIT] : []),
    ...listServiceUnits(topology, machine),
    ...(roles.some(role => NODE_ROLES.includes(role)) ? ['docker.socket', 'docker'] : []),
  ]
  return units.map(name => ({
    name,
    query: factQuery(serviceFact, labelMachine(topology, machine), { name }),
  }))
}

/**
 * Lists the cluster's systemd units that are still active or enabled on a former member.
 * The list is empty if the machine may have been reused. It still belongs to this cluster in two cases:
 * - This cluster was the last to lock the machine, and did so before the machine was declared lost.
 * - The machine was never locked, but it stores this cluster's description.
 * A load balancer's unit counts only if runbook wrote its configuration, since the machine may run an unrelated web server.
 */
export async function readServingUnits(
  topology: Topology,
  machine: Machine & { readonly givenUpAt?: string },
  connection: Connection,
) {
  const { runtime, sessions } = connection
  const units = listUnitQueries(topology, machine)
  const records = listRecordQueries(topology.name, [labelMachine(topology, machine)])
  const last: { holder?: Holder | undefined } = {}
  const configs = [...BALANCER_CONFIGS]
    .filter(() => machine.roles.includes('loadBalancer'))
    .map(([unit, path]) => ({
      unit,
      query: factQuery(fileTextFact, labelMachine(topology, machine), { path }),
    }))
  const identity = machineIdentityQuery(labelMachine(topology, machine))
  const queries = [identity, ...records, ...[...units, ...configs].map(({ query }) => query)]
  const { facts, unreachable } = await readFactsFromHosts(queries, runtime, sessions, (host, status) => {
    last.holder = deriveLeaseStateFromStatus(host, status).holder
  })
  const mayBeLockedSince = Object.hasOwn(topology.hosts, labelMachine(topology, machine))
  const givenUpMs =
    machine.givenUpAt === undefined || mayBeLockedSince ? Infinity : Date.parse(machine.givenUpAt)
  const isOurs = last.holder
    ? last.holder.name === topology.name && Date.parse(last.holder.since) <= givenUpMs
    : records.some(query => lookUpAnswer(query, facts))
  const isConfiguredByOthers = ({ query }: (typeof configs)[number]): boolean => {
    const file = lookUpAnswer(query, facts)
    return file !== undefined && !file?.text.startsWith('# Written by runbook')
  }
  const foreignUnits = configs.filter(isConfiguredByOthers).map(({ unit }) => unit)
  const servingUnits = units
    .filter(({ name }) => !foreignUnits.includes(name) || listServiceUnits(topology, machine).includes(name))
    .map(({ name, query }) => ({ name, ...lookUpAnswer(query, facts) }))
    .filter(({ active, enabled }) => active || enabled)
  const refusal = [...unreachable.values()].find(isLoginRefused)?.reason
  const serves =
    isOurs &&
    servingUnits.length > 0 &&
    (await differsFromWantedMachines(topology, lookUpAnswer(identity, facts), connection))
  return { units: serves ? servingUnits : [], refusal, isSilent: unreachable.size > 0 && !refusal }
}

/**
 * True if this machine is certainly not one of the playbook's current machines.
 * The address cannot tell, because a former member's DNS name or floating IP may now point to a current machine.
 */
async function differsFromWantedMachines(
  topology: Topology,
  identity: Json | undefined,
  { runtime, sessions }: Connection,
): Promise<boolean> {
  if (identity === undefined) return false
  const queries = listMachines(topology).map(({ name }) => machineIdentityQuery(name))
  const { facts } = await readFactsFromHosts(queries, runtime, sessions)
  return [...facts.values()].every(other => canonicalJson(other) !== canonicalJson(identity))
}
