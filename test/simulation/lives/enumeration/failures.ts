/** What has happened to one member, or to the storage. */
export interface Failure {
  /** Its name in a case's title, such as `m1=wiped`. */
  readonly label: string
  /** An event that the operator attends to before the other failures happen. */
  readonly earlier?: string
  /** True if the operator then types only `repair`, and makes no backup. */
  readonly isOnlyRepaired?: true
  readonly event: string
}

interface Member {
  readonly host: string
  readonly unit: string
  readonly isLostBySuccessor?: true
  readonly spare?: string | undefined
}

/** m1 is succeeded by m6, and m2 by m7. */
export const nameSuccessor = (host: string): string => host.replace(/\d$/, digit => String(Number(digit) + 5))

const abandon = (host: string): string => `abandon ${host} ${nameSuccessor(host)}`

const eventsByState = {
  stopped: ({ host, unit }) => ({ event: `stop ${host} ${unit}` }),
  wiped: ({ host }) => ({ event: `replace-disk ${host}` }),
  off: ({ host }) => ({ event: `power-off ${host}` }),
  renamed: ({ host }) => ({ event: `successor ${host} ${nameSuccessor(host)}` }),
  replaced: ({ host }) => ({ event: `successor ${host} ${host}` }),
  removed: ({ host, spare = '' }) => ({ event: `unlist ${host} ${spare}`.trim() }),
  back: ({ host, isLostBySuccessor }) => ({
    earlier: isLostBySuccessor ? abandon(host) : `power-off ${host}`,
    event: `power-on ${host}`,
  }),
  retired: ({ host, spare = '' }) => ({
    earlier: `power-off ${host}`,
    event: `retire ${host} ${spare}`.trim(),
  }),
  abandoned: ({ host }) => ({ event: abandon(host) }),
  'replica-stopped': ({ host }) => ({ event: `stop-replica ${host}` }),
  'replica-wiped': ({ host }) => ({ event: `wipe-replica ${host}` }),
  readdressed: ({ host }) => ({ event: `replace-machine ${host}` }),
  moved: ({ host }) => ({
    earlier: `successor ${host} ${nameSuccessor(host)}`,
    isOnlyRepaired: true,
    event: `move-address ${host} ${nameSuccessor(host)}`,
  }),
} satisfies { readonly [state: string]: (member: Member) => Omit<Failure, 'label'> }

export type MemberState = keyof typeof eventsByState

/** The states that a member of any group can be in, apart from healthy. */
export const COMMON_STATES: readonly MemberState[] = [
  'stopped',
  'wiped',
  'off',
  'renamed',
  'replaced',
  'removed',
  'back',
]

/** The states that only differ from others where hosts have names or jump hosts. */
export const AWKWARD_STATES: readonly MemberState[] = ['readdressed', 'moved']

export function failMember(group: Omit<Member, 'host'>, host: string, state: MemberState): Failure {
  return { label: `${host}=${state}`, ...eventsByState[state]({ ...group, host }) }
}

export const storageFailures: readonly Failure[] = [
  { label: 'storage=down', event: 'storage-down' },
  { label: 'storage=full', event: 'storage-full' },
  { label: 'storage=lost', event: 'lose-storage' },
]

/** True if these events leave a host without power, or the storage away. */
export function leaveOutage(events: readonly string[]): boolean {
  return events.some((event, index) => {
    const [name = '', host] = event.split(' ')
    const isEnded = events.slice(index).some(later => new RegExp(`^(power-on|retire) ${host}`).test(later))
    return name.startsWith('storage-') || (['power-off', 'abandon'].includes(name) && !isEnded)
  })
}

/**
 * True if these events destroy the storage, a volume, or the last current copy of some data. A host that returns has an outdated one.
 * @param holders for each part of the data, the hosts that have a copy
 */
export function loseData(events: readonly string[], holders: readonly (readonly string[])[]): boolean {
  const isDestroyed = (host: string): boolean =>
    events.some(event => new RegExp(`^(lose-all-hosts|(replace-\\w+|successor) ${host})`).test(event))
  const isGone = (host: string): boolean => isDestroyed(host) || events.includes(`power-on ${host}`)
  return (
    events.some(event => /^(lose-storage|delete-volume)/.test(event)) ||
    holders.some(hosts => hosts.every(isGone) && hosts.some(isDestroyed))
  )
}

/** Lists the events by which these failures come together. */
export function listEvents(failures: readonly Failure[]): readonly string[] {
  const earlier = failures.flatMap(failure => failure.earlier ?? [])
  const [attended, others] = [failures.filter(one => one.earlier), failures.filter(one => !one.earlier)]
  const attention = attended.every(one => one.isOnlyRepaired) ? 'repair' : 'follow-advice'
  return [
    ...(earlier.length > 0 ? [...earlier, attention] : []),
    ...[...attended, ...others].map(({ event }) => event),
  ]
}
