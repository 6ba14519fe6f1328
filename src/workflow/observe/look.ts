import type { Io } from '../../adapters/terminal/io.ts'
import type { Product } from '../../compile/product.ts'
import type { PinnedHostKeys } from '../../hosts/login/pins.ts'
import type { Planned } from './appliedPlaybook.ts'
import { indexFactDefinitions } from './connect.ts'
import { type Connection, disposable } from './hostSessions.ts'
import type { ValidPlaybook } from './load.ts'
import { type Observation, observeHosts } from './observation.ts'
import { guardPlan, type Purpose, type ReadOptions, readHosts } from './readHosts.ts'

type Planners = Pick<ReadOptions, 'alsoNeeded' | 'excludedHostsHelp'> & {
  readonly products: readonly Product[]
  readonly purpose: Purpose
}

/** A way to query the hosts and build a plan from their answers, over either new or existing SSH connections. */
export interface Look {
  readonly playbook: ValidPlaybook
  /** True to plan `playbook` as it is, because the caller has already removed any unapplied edits. */
  readonly isOfBaseline?: true
  readonly io: Io
  readonly read: (playbook: ValidPlaybook, planners: Planners) => Promise<Planned>
}

/** Queries the hosts over new SSH connections. The caller must close the sessions that are returned with the plan. */
export function lookAtHosts(
  playbook: ValidPlaybook,
  access: 'look' | 'change',
  io: Io,
  options: Pick<ReadOptions, 'pins' | 'memory'> = {},
): Look {
  const read: Look['read'] = async (version, { products, purpose, excludedHostsHelp, alsoNeeded }) => {
    const readOptions = { ...options, purpose, excludedHostsHelp, ...(access === 'change' && { alsoNeeded }) }
    const hosts = await readHosts(version, products, access, io, readOptions)
    return { playbook: hosts.plannedFrom, hosts }
  }
  return { playbook, io, read }
}

/** Queries the hosts over existing SSH connections. Queries that were already sent for `earlier` are not sent again. */
export function lookOnConnection(
  playbook: ValidPlaybook,
  connection: Connection & { readonly hostKeys?: PinnedHostKeys },
  io: Io,
  earlier?: Observation,
): Look {
  const read: Look['read'] = async (version, { products, purpose, excludedHostsHelp }) => {
    const { topology, digest, without } = version
    const { sessions, hostKeys = {} } = connection
    const facts = new Map([...connection.runtime.facts, ...indexFactDefinitions(products)])
    const runtime = { ...connection.runtime, facts }
    const observed = await observeHosts(topology, digest, products, runtime, sessions, { without, earlier })
    const { alsoLocks } = earlier?.plan ?? {}
    const plan = alsoLocks ? { ...observed.plan, alsoLocks } : observed.plan
    const unguarded = { ...observed, plan, excludedHostsHelp }
    const observation = await guardPlan(unguarded, version, purpose, connection, io)
    return {
      playbook: version,
      hosts: disposable({ plannedFrom: version, runtime, sessions, hostKeys, observation }),
    }
  }
  return { playbook, isOfBaseline: true, io, read }
}
