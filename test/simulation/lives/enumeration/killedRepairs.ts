// The group `killed-repairs`: one failure, a repair that is killed in one of its stages, and a second thing.
import { type Failure, failMember, listEvents, type MemberState, nameSuccessor } from './failures.ts'
import { dataHolders, type Group, groups } from './groups.ts'

/** No repair of these failures has more stages. A case whose repair has fewer is not played to its end. */
const STAGES = [1, 2, 3, 4]
/** A member that is `removed` or `retired` is the work of an `apply`. */
const STATES: readonly MemberState[] = ['stopped', 'wiped', 'off', 'renamed', 'replaced', 'back']

interface FirstFailure {
  readonly kind: string
  readonly label: string
  readonly events: readonly string[]
  /** The events of which one follows the kill. */
  readonly seconds: readonly string[]
}

const usesStorage = ({ name }: Group): boolean => ['dtr-replicas', 'registry-members'].includes(name)

/** Lists what follows the kill. @param repaired the host on which the repair works, unless that has no power */
function listSeconds(group: Group, host: string, repaired: string | undefined): readonly string[] {
  const other = group.members.find(member => member !== host) ?? 'd1'
  return [
    repaired === undefined ? `power-on ${host}` : `replace-disk ${repaired}`,
    `power-off ${other}`,
    `replace-disk ${other}`,
    'power-cut',
    ...(usesStorage(group) ? ['storage-down'] : []),
  ]
}

function failOne(group: Group, host: string, state: MemberState): FirstFailure {
  const failure = failMember(group, host, state)
  const isOff = state === 'off' || state === 'abandoned'
  const repaired = state === 'renamed' ? nameSuccessor(host) : host
  const seconds = listSeconds(group, host, isOff ? undefined : repaired)
  return { kind: group.kind, label: failure.label, events: listEvents([failure]), seconds }
}

function wipeAll(group: Group): FirstFailure {
  const failures: readonly Failure[] = group.members.map(host => failMember(group, host, 'wiped'))
  const [first = ''] = group.members
  const seconds = listSeconds(group, first, first)
  return { kind: group.kind, label: `${group.name}=wiped`, events: listEvents(failures), seconds }
}

function listFailuresOf(group: Group): readonly FirstFailure[] {
  const { kind, members, ownStates = [] } = group
  const holders = dataHolders[kind] ?? []
  const isSoleHolder = (host: string): boolean => holders.some(hosts => hosts.join() === host)
  const states = [...STATES, ...ownStates.filter(state => state !== 'retired')]
  return [
    ...members
      .filter((host, i) => i === 0 || isSoleHolder(host))
      .flatMap(host => states.map(state => failOne(group, host, state))),
    // Only the loss of all members calls for a restore of their data.
    ...(holders.some(hosts => hosts.join() === members.join()) ? [wipeAll(group)] : []),
    ...(usesStorage(group) ? [loseStorage(group)] : []),
  ]
}

/** A storage that is down or full has no repair. */
function loseStorage(group: Group): FirstFailure {
  const [first = ''] = group.members
  const seconds = [...listSeconds(group, first, first), 'lose-storage']
  return { kind: group.kind, label: 'storage=lost', events: ['lose-storage'], seconds }
}

export function listKilledRepairs() {
  return groups.flatMap(listFailuresOf).flatMap(({ kind, label, events, seconds }) =>
    STAGES.flatMap(stage =>
      seconds.map(second => ({
        kind,
        words: [kind, label, `stage ${stage}`, second],
        events: [...events, `next-run killed-in-stage ${stage} 50`, 'repair', second],
      })),
    ),
  )
}
