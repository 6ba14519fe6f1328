// The group `killed-repairs`: one failure, a repair that is killed in one of its stages, and a second thing.
import { failMember, listEvents, type MemberState, nameSuccessor } from './failures.ts'
import { dataHolders, type Group, groups } from './groups.ts'

/** No repair of these failures has more stages. A case whose repair has fewer is not played to its end. */
const STAGES = [1, 2, 3, 4]
/** The share of a stage's steps after which it is killed, in percent. A restore, which is the first stage, is killed at more points. */
const [HALFWAY, FURTHER_POINTS_OF_RESTORE] = [50, [20, 35, 65, 80, 100]]
/** A member that is `removed` or `retired` is the work of an `apply`. */
const STATES: readonly MemberState[] = ['stopped', 'wiped', 'off', 'renamed', 'replaced', 'back']

/** The groups to which the second failure happens after the loss of all hosts. */
const LOSING_ALL_HOSTS = ['dtr-replicas', 'volume-nodes']

interface FirstFailure {
  readonly kind: string
  readonly label: string
  readonly events: readonly string[]
  /** The events of which one follows the kill. */
  readonly seconds: readonly string[]
  readonly isRestored?: boolean
}

const usesStorage = ({ name }: Group): boolean => ['dtr-replicas', 'registry-members'].includes(name)

const isDataOnlyOn = (kind: string, hosts: readonly string[]): boolean =>
  dataHolders[kind]?.some(holders => holders.join() === hosts.join()) === true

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
  const isRestored = state === 'wiped' && isDataOnlyOn(group.kind, [host])
  return { kind: group.kind, label: failure.label, events: listEvents([failure]), seconds, isRestored }
}

/** Lists the losses of more than one member that call for a restore. A storage that is down or full has no repair. */
function listLossesOf(group: Group): readonly FirstFailure[] {
  const { name, kind, members } = group
  const [first = ''] = members
  const loss = { kind, seconds: listSeconds(group, first, first), isRestored: true }
  const wipes = listEvents(members.map(host => failMember(group, host, 'wiped')))
  const ofStorage = { ...loss, label: 'storage=lost', events: ['lose-storage'] }
  return [
    ...(isDataOnlyOn(kind, members) ? [{ ...loss, label: `${name}=wiped`, events: wipes }] : []),
    ...(usesStorage(group) ? [{ ...ofStorage, seconds: [...loss.seconds, 'lose-storage'] }] : []),
    ...(LOSING_ALL_HOSTS.includes(name) ? [{ ...loss, label: 'all=wiped', events: ['lose-all-hosts'] }] : []),
  ]
}

function listFailuresOf(group: Group): readonly FirstFailure[] {
  const { kind, members, ownStates = [] } = group
  const states = [...STATES, ...ownStates.filter(state => state !== 'retired')]
  const hosts = members.filter((host, i) => i === 0 || isDataOnlyOn(kind, [host]))
  return [...hosts.flatMap(host => states.map(state => failOne(group, host, state))), ...listLossesOf(group)]
}

export function listKilledRepairs() {
  return groups.flatMap(listFailuresOf).flatMap(({ kind, label, events, seconds, isRestored }) => {
    const kills = [
      ...STAGES.map(stage => `${stage} ${HALFWAY}`),
      ...(isRestored ? FURTHER_POINTS_OF_RESTORE.map(percent => `1 ${percent}`) : []),
    ]
    return kills.flatMap(kill =>
      seconds.map(second => ({
        kind,
        words: [kind, label, `stage ${kill}%`, second],
        events: [...events, `next-run killed-in-stage ${kill}`, 'repair', second],
      })),
    )
  })
}
