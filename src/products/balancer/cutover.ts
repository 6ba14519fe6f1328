import type { Context } from '../../compile/product.ts'
import { scriptOp } from '../../os/scriptCall.ts'
import { stepDefaults, NO_UNDO, execOp } from '../../os/steps.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import type { Check, HostName, Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { buildMemberListedCheck, buildAddOrRemoveServerOp } from './facts.ts'
import { planManagedBalancer } from './managed.ts'
import type { Pool, Server } from './pool.ts'
import { formatEndpoint, type ExternalSpec, isMainPool, listPools } from './pools.ts'
import type { ProgramName } from './programs.ts'
import { type RenderedConfig, renderBalancerConfig } from './renderConfig.ts'
import { closeOldConnectionsScript, reachRegistriesScript } from './scripts.ts'

const section = 'Load balancer'
/** Time that running pushes and pulls get to finish after clients are switched to the new servers. */
const TRANSFERS_SECONDS = 120

/** A switch of the load balancer to other servers. `from` and `to` are the configurations before and after the switch. */
export interface Cutover {
  readonly from: Topology
  readonly to: Topology
  /** Checks that the new servers must pass before they get clients. */
  readonly requires: readonly Check[]
}

/** The steps that switch a load balancer to new servers: `before` prepares without affecting clients, and `then` moves the traffic. */
export interface CutoverSteps {
  readonly before: readonly Step[]
  readonly then: (needs: readonly StepId[]) => readonly Step[]
}

/**
 * Plans switching the load balancers to new servers. Clients push images to the new servers at once, and switching back would
 * hide those images. So the switch has no undo, and each load balancer first tests its new configuration and its connection to
 * the new servers.
 */
export function planCutover(context: Context, { from, to, requires }: Cutover): CutoverSteps {
  const spec = to.loadBalancer
  if (spec === undefined) return { before: [], then: () => [] }
  const [before, after] = [listPools(from), listPools(to)]
  const newServers = listServersOfAddedPools(before, after)
  if (spec.kind === 'external')
    return {
      before: [],
      then: needs =>
        chainSteps(needs, [
          ...buildExternalServerSteps(spec, 'add', after, before).map(step => ({ ...step, requires })),
          ...buildExternalServerSteps(spec, 'remove', before, after),
        ]),
    }
  return {
    before: spec.hosts.map(host =>
      buildTestCutoverStep(host, renderBalancerConfig(to, spec), newServers, context.after),
    ),
    then: needs => {
      const redirectClients = (step: Step): Step => ({
        ...step,
        title: `Make ${step.host} send clients to ${newServers.map(({ host }) => host).join(', ')}`,
        requires: [...step.requires, ...requires],
      })
      const changed = planManagedBalancer({ ...context, topology: to, after: needs }, spec).map(step =>
        step.kind === 'loadBalancer.configure' ? redirectClients(step) : step,
      )
      const finalStepIds = changed
        .map(({ id }) => id)
        .filter(id => !changed.some(step => step.needs.includes(id)))
      const oldServers = listServersOfAddedPools(after, before)
      const closeSteps = spec.hosts.map(host =>
        buildCloseOldConnectionsStep(host, spec.kind, oldServers, finalStepIds),
      )
      return [...changed, ...closeSteps]
    },
  }
}

function listServersOfAddedPools(oldPools: readonly Pool[], newPools: readonly Pool[]): readonly Server[] {
  const oldNames = oldPools.map(({ name }) => name)
  return newPools
    .filter(pool => isMainPool(pool) && !oldNames.includes(pool.name))
    .flatMap(({ servers }) => servers)
}

function buildTestCutoverStep(
  host: HostName,
  rendering: RenderedConfig,
  servers: readonly Server[],
  needs: readonly StepId[],
): Step {
  return {
    ...stepDefaults,
    id: `loadBalancer.try@${host}`,
    kind: 'loadBalancer.try',
    title: `Check that ${host} accepts the new configuration and reaches ${servers.map(server => server.host).join(', ')}`,
    section,
    host,
    needs,
    run: [
      { write: rendering.candidate, content: rendering.text, mode: '0644', replaces: rendering.config },
      execOp(rendering.test, 30),
      execOp(['rm', '-f', rendering.candidate], 30),
      scriptOp(reachRegistriesScript, 'runbook-balancer-reaches', servers.map(formatServerEndpoint), 120),
    ],
    goal: [],
    opaque: true,
    withinSeconds: 0,
    takes: { p50Seconds: 2, p90Seconds: 10 },
    undo: NO_UNDO,
  }
}

function formatServerEndpoint({ address, port }: Server): string {
  return formatEndpoint(address, port)
}

function buildCloseOldConnectionsStep(
  host: HostName,
  kind: ProgramName,
  oldServers: readonly Server[],
  needs: readonly StepId[],
): Step {
  const endpoints = new Set(oldServers.map(formatServerEndpoint))
  const scriptArgs = [kind, String(TRANSFERS_SECONDS), ...endpoints]
  return {
    ...stepDefaults,
    id: `loadBalancer.finish@${host}`,
    kind: 'loadBalancer.finish',
    title: `Wait for old connections to close on load balancer ${host}`,
    section,
    host,
    needs,
    run: [
      scriptOp(closeOldConnectionsScript, 'runbook-balancer-end-old', scriptArgs, TRANSFERS_SECONDS + 60),
    ],
    goal: [],
    opaque: true,
    withinSeconds: 0,
    takes: { p50Seconds: 10, p90Seconds: TRANSFERS_SECONDS },
    undo: NO_UNDO,
  }
}

/**
 * Builds one step for each server to add to an external load balancer, or to remove from it.
 * Servers that are in `excludedPools` are skipped.
 */
function buildExternalServerSteps(
  spec: ExternalSpec,
  verb: 'add' | 'remove',
  sourcePools: readonly Pool[],
  excludedPools: readonly Pool[],
): readonly Step[] {
  const isRemoved = verb === 'remove'
  const isExcluded = (poolName: string, host: HostName): boolean =>
    excludedPools.some(pool => pool.name === poolName && pool.servers.some(server => server.host === host))
  return sourcePools.filter(isMainPool).flatMap(({ name, product, servers }) =>
    servers
      .filter(({ host }) => !isExcluded(name, host))
      .map((server): Step => {
        const addedGoal = { goal: [buildMemberListedCheck(spec, product, server.host)], withinSeconds: 60 }
        const removedGoal = { goal: [], withinSeconds: 0 }
        return {
          ...stepDefaults,
          id: `loadBalancer.${verb}-${product}@${spec.host}:${server.host}`,
          kind: isRemoved ? 'loadBalancer.remove' : 'loadBalancer.add',
          title: `${isRemoved ? 'Take' : 'Put'} ${server.host} ${isRemoved ? 'out of' : 'into'} the ${product} pool`,
          section,
          host: spec.host,
          needs: [],
          run: [buildAddOrRemoveServerOp(spec, verb, product, server)],
          ...(isRemoved ? { ...removedGoal, opaque: true as const } : addedGoal),
          takes: { p50Seconds: 2, p90Seconds: 20 },
        }
      }),
  )
}
