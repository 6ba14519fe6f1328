import type { MemberState } from './failures.ts'

/** Hosts that do the same job. */
export interface Group {
  readonly name: string
  /** The kind of cluster (kinds.ts) in which the group is played. */
  readonly kind: string
  readonly members: readonly string[]
  /** The unit that stops on a stopped member. */
  readonly unit: string
  /** True if no command gives a silent member up, so that it is declared lost by naming a successor. */
  readonly isLostBySuccessor?: true
  /** A host that takes the part of one member that leaves, since two members would be refused. */
  readonly spare?: string | undefined
  /** True if the playbook would be refused without one of the members, and has no spare host. */
  readonly needsAll?: true
  /** The failures that only this group has. They are played alone and in pairs. */
  readonly ownStates?: readonly MemberState[]
  /** Set if all combinations of the members' states are played. */
  readonly grid?: Grid
}

export interface Grid {
  /** An edit whose `apply` changes the members. */
  readonly edit: string
  /** The number of effects after which that `apply` is halfway. */
  readonly halfway: number
  /** The moments at which the second and the third member can change places. The first is never like the others. */
  readonly alike: readonly Moment[]
}

/** When the members fail: with no edit, with an edit waiting, or after its `apply` was killed halfway. */
export const moments = ['plain', 'edit', 'killed'] as const
export type Moment = (typeof moments)[number]

const [MANAGERS, WORKERS] = [
  ['m1', 'm2', 'm3'],
  ['w1', 'w2', 'w3'],
]
const ofSwarm = { unit: 'docker', ownStates: ['retired', 'abandoned'] } as const
const ofService = { members: WORKERS, unit: 'chrony', isLostBySuccessor: true } as const
const NEW_SERVER = 'set vars.server "1.pool.example.org"'
const NEW_ENGINE = 'set docker {"version":"23.0","install":{"manager":"apt","packages":["docker.io=23.0.6"]}}'

/** A rolling change that is killed leaves one member changed, one under way and one as it was. */
const BEFORE_ANY_CHANGE: readonly Moment[] = ['plain', 'edit']

export const groups: readonly Group[] = [
  {
    ...{ name: 'swarm-managers', kind: 'swarm-ha', members: MANAGERS, spare: 'm4', ...ofSwarm },
    // m3 is alone at its site, so its loss is that of a site.
    grid: { edit: NEW_ENGINE, halfway: 12, alike: [] },
  },
  { name: 'swarm-workers', kind: 'swarm-ha', members: ['w1', 'w2'], ...ofSwarm },
  {
    ...{ name: 'ucp-managers', kind: 'dtr-ha', members: MANAGERS, spare: 'm4', ...ofSwarm },
    // The images are pulled, and one command on m1 has begun to upgrade all members.
    grid: { edit: 'set ucp.version "3.2.7"', halfway: 9, alike: moments },
  },
  {
    ...{ name: 'dtr-replicas', kind: 'dtr-ha', members: ['d1', 'd2', 'd3'], spare: 'd4', unit: 'docker' },
    ownStates: [...ofSwarm.ownStates, 'replica-stopped', 'replica-wiped'],
    // The same, on d1.
    grid: { edit: 'set dtr.version "2.7.8"', halfway: 4, alike: moments },
  },
  { name: 'ucp-workers', kind: 'dtr-ha', members: ['w1', 'w2'], unit: 'docker' },
  {
    name: 'dtr-balancer',
    kind: 'dtr-ha',
    members: ['lb1'],
    unit: 'haproxy',
    isLostBySuccessor: true,
    needsAll: true,
  },
  {
    ...{ name: 'registry-members', kind: 'registry-ha', members: ['r1', 'r2', 'r3'] },
    ...{ unit: 'docker-registry', isLostBySuccessor: true },
    grid: { edit: 'set registry.port 5001', halfway: 30, alike: BEFORE_ANY_CHANGE },
  },
  {
    ...{ name: 'balancers', kind: 'registry-ha', members: ['lb1', 'lb2'] },
    ...{ unit: 'haproxy', isLostBySuccessor: true },
    // lb1 holds the shared address.
    grid: { edit: 'set loadBalancer.registry.port 8443', halfway: 4, alike: [] },
  },
  {
    ...{ name: 'database', kind: 'database', ...ofService },
    grid: { edit: NEW_SERVER, halfway: 6, alike: BEFORE_ANY_CHANGE },
  },
  {
    ...{ name: 'service', kind: 'service', ...ofService },
    grid: { edit: NEW_SERVER, halfway: 7, alike: BEFORE_ANY_CHANGE },
  },
  {
    ...{ name: 'volume-nodes', kind: 'volumes', members: WORKERS, unit: 'docker' },
    // w1 has a volume that is dumped, w2 one that is copied, and w3 none.
    grid: { edit: 'set stacks.store.variables.TAG "17"', halfway: 5, alike: [] },
  },
  { name: 'volume-managers', kind: 'volumes', members: MANAGERS, unit: 'docker', needsAll: true },
]

export const KINDS_WITH_STORAGE = ['dtr-ha', 'registry-ha']

/** The data that a backup has, by kind. Each list names the hosts that have a copy of one part. */
export const dataHolders: { readonly [kind: string]: readonly (readonly string[])[] } = {
  'swarm-ha': [MANAGERS],
  'dtr-ha': [MANAGERS, ['d1', 'd2', 'd3']],
  volumes: [MANAGERS, ['w1'], ['w2']],
}

/** Failures that belong to no group, by kind. */
export const siteFailures: { readonly [kind: string]: readonly string[] } = {
  'swarm-ha': [
    'stop-engines',
    'power-off m1; power-off w1',
    'set swarm.autolock true; follow-advice; reboot m1',
    'set swarm.autolock true; follow-advice; power-cut',
  ],
  'dtr-ha': [
    'stop-engines',
    'power-off m1; power-off d1; power-off w1',
    'power-off m2; power-off d2; power-off w2',
    'set ucp.unlockKey "env:SWARM_KEY"; apply; autolock-by-hand; reboot m1',
    'set ucp.unlockKey "env:SWARM_KEY"; apply; autolock-by-hand; power-cut',
    'stale-mount d1',
    'stale-mount d1; stale-mount d2; stale-mount d3',
  ],
  'registry-ha': ['stale-mount r1', 'stale-mount r1; stale-mount r2; stale-mount r3'],
  volumes: ['stop-engines', 'delete-volume w1 store_orders', 'delete-volume w2 store_uploads'],
}
