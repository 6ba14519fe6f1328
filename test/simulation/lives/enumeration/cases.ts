import { createHash } from 'node:crypto'
import {
  AWKWARD_STATES,
  COMMON_STATES,
  type Failure,
  failMember,
  leaveOutage,
  listEvents,
  loseData,
  type MemberState,
  storageFailures,
} from './failures.ts'
import {
  dataHolders,
  type Group,
  groups,
  KINDS_WITH_STORAGE,
  type Moment,
  moments,
  siteFailures,
} from './groups.ts'
import { listKilledRepairs } from './killedRepairs.ts'

/** One life of the enumeration. */
export interface Case {
  /** A group of groups.ts, or `pairs`, `whole-groups`, `whole-sites`, `awkward` or `killed-repairs`. */
  readonly group: string
  /** Such as `dtr-replicas edit d1=wiped d3=off`. */
  readonly title: string
  /** 'KIND: EVENT; EVENT', as `npm run lives -- --replay` takes it. */
  readonly life: string
  /** True if another case has the same failures on other members. */
  readonly isReordered: boolean
}

/** The state of each member of a group. A healthy one has none. */
type Combination = readonly (MemberState | undefined)[]

const kinds = [...new Set(groups.map(({ kind }) => kind))]
const listGroupsOf = (kind: string): readonly Group[] => groups.filter(group => group.kind === kind)

function createCase(group: string, words: readonly string[], kind: string, events: readonly string[]): Case {
  const all = [
    // The client has uploaded since the installation's backup, so a restore of that one loses data.
    ...(loseData(events, dataHolders[kind.replace(/\+.*/, '')] ?? []) ? ['backup create'] : []),
    ...events,
    // The end of each life ends the outages, and then follows the advice.
    ...(leaveOutage(events) ? ['follow-advice'] : []),
  ]
  return { group, title: [group, ...words].join(' '), life: `${kind}: ${all.join('; ')}`, isReordered: false }
}

const combineFailures = (group: string, kind: string, failures: readonly Failure[]): Case =>
  createCase(group, [kind, ...failures.map(({ label }) => label)], kind, listEvents(failures))

function combine(size: number, states: readonly MemberState[]): readonly Combination[] {
  if (size === 0) return [[]]
  return combine(size - 1, states).flatMap(first => [undefined, ...states].map(state => [...first, state]))
}

/** No playbook can have a group without members. */
const isPossible = (combination: Combination): boolean => combination.some(state => state !== 'removed')

function isSorted(combination: Combination, states: readonly MemberState[]): boolean {
  const ranks = combination.map(state => (state ? states.indexOf(state) : -1))
  return ranks.every((rank, i) => rank >= (ranks[i - 1] ?? rank))
}

function failMembers(group: Group, combination: Combination): readonly Failure[] {
  // One member may be left alone.
  const spare = combination.filter(state => state === 'removed').length > 1 ? undefined : group.spare
  return group.members.flatMap((host, i) =>
    combination[i] ? failMember({ ...group, spare }, host, combination[i]) : [],
  )
}

const listCommonStates = ({ needsAll }: Group): readonly MemberState[] =>
  COMMON_STATES.filter(state => state !== 'removed' || !needsAll)

const listAllStates = (group: Group): readonly MemberState[] => [
  ...listCommonStates(group),
  ...(group.ownStates ?? []),
]

/** Lists each combination of the members' states at each moment. */
function listGrid(group: Group, usesSymmetry: boolean): readonly Case[] {
  const { name, kind, members, grid, ownStates = [] } = group
  const { edit = '', halfway = 0, alike = [] } = grid ?? {}
  const before = { plain: [], edit: [edit], killed: [edit, `next-run killed ${halfway} 0`, 'apply'] }
  const toCase = (moment: Moment, failures: readonly Failure[]): Case =>
    createCase(name, [moment, ...failures.map(({ label }) => label)], kind, [
      ...before[moment],
      ...listEvents(failures),
    ])
  const combinations = combine(members.length, COMMON_STATES).filter(isPossible)
  const alone = (grid ? ownStates : listAllStates(group)).flatMap(state =>
    members.map((host, i) => ({ ...toCase('plain', [failMember(group, host, state)]), isReordered: i > 0 })),
  )
  const combined = (grid ? moments : []).flatMap(moment =>
    combinations
      .filter(states => !usesSymmetry || !alike.includes(moment) || isSorted(states.slice(1), COMMON_STATES))
      .filter(states => moment !== 'plain' || states.some(Boolean))
      .map(states => ({
        ...toCase(moment, failMembers(group, states)),
        isReordered: !isSorted(states, COMMON_STATES),
      })),
  )
  return [...alone, ...combined]
}

/** Lists the failures of each group's first member, and those of the storage. */
function listSingleFailures(kind: string, statesOf: (group: Group) => readonly MemberState[]) {
  const ofGroups = listGroupsOf(kind).map(group =>
    statesOf(group).flatMap(state => failMembers(group, [state])),
  )
  return KINDS_WITH_STORAGE.includes(kind) ? [...ofGroups, storageFailures] : ofGroups
}

function listPairs(singles: readonly (readonly Failure[])[]): readonly (readonly Failure[])[] {
  return singles.flatMap((firsts, i) =>
    firsts.flatMap(first =>
      singles
        .slice(i + 1)
        .flat()
        .map(second => [first, second]),
    ),
  )
}

const LOSSES: readonly MemberState[] = ['wiped', 'off', 'renamed', 'replaced']

const loseGroup = (group: Group, state: MemberState): readonly Failure[] =>
  group.members.map(host => failMember(group, host, state))

/** Lists the loss of all members of a group, together with that of one other host or of the storage. */
function listWholeGroups(kind: string): readonly (readonly Failure[])[] {
  const singles = listSingleFailures(kind, () => LOSSES)
  return listGroupsOf(kind).flatMap((group, index) =>
    LOSSES.flatMap(state =>
      singles
        .toSpliced(index, 1)
        .flat()
        .map(other => [...loseGroup(group, state), other]),
    ),
  )
}

function listWholeSites(kind: string): readonly Case[] {
  const ofStorage = KINDS_WITH_STORAGE.includes(kind) ? storageFailures.map(({ event }) => event) : []
  return ['power-cut', 'lose-all-hosts', 'days-pass 40', ...ofStorage, ...(siteFailures[kind] ?? [])].map(
    events => createCase('whole-sites', [kind, events], kind, events.split('; ')),
  )
}

/** Lists one or two failures, within a group and across groups, and the loss of each whole group and of all hosts. */
function listAwkward(kind: string): readonly Case[] {
  const toCase = (failures: readonly Failure[]): Case =>
    combineFailures('awkward', `${kind}+awkward`, failures)
  const ofKind = listGroupsOf(kind)
  const alone = listSingleFailures(kind, group => [...listAllStates(group), ...AWKWARD_STATES]).flat()
  const doubles = ofKind.flatMap(group =>
    combine(2, group.grid ? COMMON_STATES : [])
      .filter(states => states.some(Boolean) && (group.members.length > 2 || isPossible(states)))
      .map(states => ({
        ...toCase(failMembers(group, states)),
        isReordered: !isSorted(states, COMMON_STATES),
      })),
  )
  const losses = [...LOSSES, ...AWKWARD_STATES].flatMap(state => [
    ...ofKind.map(group => loseGroup(group, state)),
    ofKind.flatMap(group => loseGroup(group, state)),
  ])
  const pairs = listPairs(listSingleFailures(kind, listCommonStates))
  return [...[...alone.map(failure => [failure]), ...losses, ...pairs].map(toCase), ...doubles]
}

/** Lists all cases, each once. @param usesSymmetry false to play also the orders of members that are alike */
export function listCases(usesSymmetry = true): readonly Case[] {
  const all = [
    ...groups.flatMap(group => listGrid(group, usesSymmetry)),
    ...kinds.flatMap(listWholeSites),
    ...kinds.flatMap(kind =>
      listPairs(listSingleFailures(kind, listAllStates)).map(pair => combineFailures('pairs', kind, pair)),
    ),
    ...kinds.flatMap(kind => listWholeGroups(kind).map(lost => combineFailures('whole-groups', kind, lost))),
    ...kinds.flatMap(listAwkward),
    ...listKilledRepairs().map(({ words, kind, events }) =>
      createCase('killed-repairs', words, kind, events),
    ),
  ]
  const seen = new Set<string>()
  return all.filter(({ life }) => !seen.has(life) && seen.add(life))
}

/** True for about one case in `every`, and for others in the next turn. It depends on the case alone, so that new cases move no others in or out. */
export const isSampled = ({ life }: Case, every: number, turn: number): boolean =>
  createHash('sha256').update(life).digest().readUInt32BE() % every === turn % every

/** True for the cases that CI plays. */
export const isInSlice = (one: Case): boolean => isSampled(one, 400, 1)
