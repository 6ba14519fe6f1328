import type { Check, HostName, Op, Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { plain } from '../os/steps.ts'
import type { Context } from '../product.ts'
import { filled, listed, named } from './facts.ts'
import { managed } from './plays/managed.ts'
import { endpoint, type ExternalSpec, isMain, type Pool, pools, type Server } from './pools.ts'
import { type Rendered, rendered } from './rendered.ts'
import { endOld, reaches } from './scripts.ts'
import type { ProgramName } from './programs.ts'

const section = 'Load balancer'
/** Time allowed for open transfers to finish. */
const TRANSFERS_SECONDS = 120
const NOTHING = { run: [], goal: [], withinSeconds: 0 }

/** A switch of client traffic between two topologies that differ only in the servers behind the balancer. */
export interface Leading {
  readonly from: Topology
  readonly to: Topology
  /** Checks that the new servers must pass before they get clients. */
  readonly requires: readonly Check[]
}

/** The steps of a cutover: `before` prepares it without affecting clients, `then` switches the traffic. */
export interface Led {
  readonly before: readonly Step[]
  readonly then: (needs: readonly StepId[]) => readonly Step[]
}

/**
 * Plans switching clients from one set of servers to another. The switch cannot be undone, since clients push to the new servers at once. So
 * each balancer first tests its new configuration and connects to the new servers. The last step waits for old connections to close.
 */
export function lead(context: Context, { from, to, requires }: Leading): Led {
  const spec = to.loadBalancer
  if (spec === undefined) return { before: [], then: () => [] }
  const [before, after] = [pools(from), pools(to)]
  const newServers = missingIn(before, after)
  if (spec.kind === 'external')
    return {
      before: [],
      then: needs =>
        inOrder(needs, [
          ...moves(spec, after, before).map(step => ({ ...step, requires })),
          ...moves(spec, before, after, true),
        ]),
    }
  return {
    before: spec.hosts.map(host => tryOut(host, rendered(to, spec), newServers, context.after)),
    then: needs => {
      const changed = managed({ ...context, topology: to, after: needs }, spec).map(step =>
        step.kind === 'loadBalancer.configure'
          ? {
              ...step,
              title: `Have ${step.host} lead clients to ${newServers.map(({ host }) => host).join(', ')}`,
              requires: [...step.requires, ...requires],
            }
          : step,
      )
      const finalSteps = changed.filter(
        step => !changed.some(({ needs: dependencies }) => dependencies.includes(step.id)),
      )
      const oldServers = missingIn(after, before)
      return [
        ...changed,
        ...spec.hosts.map(host =>
          finish(
            host,
            spec.kind,
            oldServers,
            finalSteps.map(({ id }) => id),
          ),
        ),
      ]
    },
  }
}

/** Returns the servers of the main pools that are in `newPools` but not in `oldPools`. */
function missingIn(oldPools: readonly Pool[], newPools: readonly Pool[]): readonly Server[] {
  const oldNames = oldPools.map(({ name }) => name)
  return newPools
    .filter(pool => isMain(pool) && !oldNames.includes(pool.name))
    .flatMap(({ servers }) => servers)
}

function tryOut(
  host: HostName,
  rendering: Rendered,
  servers: readonly Server[],
  needs: readonly StepId[],
): Step {
  return {
    ...plain,
    id: `loadBalancer.try@${host}`,
    kind: 'loadBalancer.try',
    title: `See that ${host} takes the new configuration and reaches ${servers.map(server => server.host).join(', ')}`,
    section,
    host,
    needs,
    run: [
      { write: rendering.candidate, content: rendering.text, mode: '0644', replaces: rendering.config },
      { exec: { argv: rendering.test }, timeoutSeconds: 30 },
      { exec: { argv: ['rm', '-f', rendering.candidate] }, timeoutSeconds: 30 },
      {
        exec: { argv: ['sh', '-c', reaches, 'runbook-balancer-reaches', ...servers.map(placeOf)] },
        timeoutSeconds: 120,
      },
    ],
    goal: [],
    opaque: true,
    withinSeconds: 0,
    takes: { p50Seconds: 2, p90Seconds: 10 },
    undo: NOTHING,
  }
}

function placeOf({ address, port }: Server): string {
  return endpoint(address, port)
}

function finish(
  host: HostName,
  kind: ProgramName,
  oldServers: readonly Server[],
  needs: readonly StepId[],
): Step {
  const endpoints = new Set(oldServers.map(placeOf))
  const run: Op = {
    exec: {
      argv: ['sh', '-c', endOld, 'runbook-balancer-end-old', kind, String(TRANSFERS_SECONDS), ...endpoints],
    },
    timeoutSeconds: TRANSFERS_SECONDS + 60,
  }
  return {
    ...plain,
    id: `loadBalancer.finish@${host}`,
    kind: 'loadBalancer.finish',
    title: `Let connections through ${host} to the servers before end`,
    section,
    host,
    needs,
    run: [run],
    goal: [],
    opaque: true,
    withinSeconds: 0,
    takes: { p50Seconds: 10, p90Seconds: TRANSFERS_SECONDS },
    undo: NOTHING,
  }
}

/** Returns steps that add (or remove) each member of `sourcePools` that is not in `others`, with the playbook's commands. */
function moves(
  spec: ExternalSpec,
  sourcePools: readonly Pool[],
  others: readonly Pool[],
  isRemoved = false,
): readonly Step[] {
  const known = new Set(
    others.filter(isMain).flatMap(pool => pool.servers.map(server => `${pool.name} ${server.host}`)),
  )
  return sourcePools.filter(isMain).flatMap(({ name, product, servers }) =>
    servers
      .filter(({ host }) => !known.has(`${name} ${host}`))
      .map((server): Step => {
        const command = (verb: 'add' | 'remove'): Op => ({
          exec: { argv: named(verb, product, server.host, filled(spec[verb], { product, ...server })) },
          timeoutSeconds: 120,
        })
        const addedGoal = { goal: [listed(spec, product, server.host)], withinSeconds: 60 }
        const removedGoal = { goal: [], withinSeconds: 0 }
        return {
          ...plain,
          id: `loadBalancer.${isRemoved ? 'remove' : 'add'}-${product}@${spec.host}:${server.host}`,
          kind: isRemoved ? 'loadBalancer.remove' : 'loadBalancer.add',
          title: `${isRemoved ? 'Take' : 'Put'} ${server.host} ${isRemoved ? 'out of' : 'into'} the ${product} pool`,
          section,
          host: spec.host,
          needs: [],
          run: [command(isRemoved ? 'remove' : 'add')],
          ...(isRemoved ? { ...removedGoal, opaque: true as const } : addedGoal),
          takes: { p50Seconds: 2, p90Seconds: 20 },
        }
      }),
  )
}

function inOrder(after: readonly StepId[], steps: readonly Step[]): readonly Step[] {
  return steps.map((step, i) => {
    const previous = steps[i - 1]
    return { ...step, needs: previous === undefined ? after : [previous.id] }
  })
}
