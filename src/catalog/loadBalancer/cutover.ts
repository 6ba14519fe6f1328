import { chainSteps } from '../../plan/dependencies.ts'
import type { Check, HostName, Op, Step, StepId } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { stepDefaults } from '../os/steps.ts'
import type { Context } from '../product.ts'
import { fillPlaceholders, buildMemberListedCheck, labelExternalCommand } from './facts.ts'
import { planManagedBalancer } from './plays/managed.ts'
import { formatEndpoint, type ExternalSpec, isMainPool, type Pool, listPools, type Server } from './pools.ts'
import { type RenderedConfig, renderBalancerConfig } from './renderConfig.ts'
import { closeOldConnectionsScript, reachRegistriesScript } from './scripts.ts'
import type { ProgramName } from './programs.ts'

const section = 'Load balancer'
/** Time allowed for open transfers to finish. */
const TRANSFERS_SECONDS = 120
const NO_UNDO = { run: [], goal: [], withinSeconds: 0 }

/** A switch of client traffic between two topologies that differ only in the servers behind the balancer. */
export interface Cutover {
  readonly from: Topology
  readonly to: Topology
  /** Checks that the new servers must pass before they get clients. */
  readonly requires: readonly Check[]
}

/** The steps of a cutover: `before` prepares it without affecting clients, `then` switches the traffic. */
export interface CutoverSteps {
  readonly before: readonly Step[]
  readonly then: (needs: readonly StepId[]) => readonly Step[]
}

/**
 * Plans switching clients from one set of servers to another. The switch cannot be undone, since clients push to the new servers at once. So
 * each balancer first tests its new configuration and connects to the new servers. The last step waits for old connections to close.
 */
export function planCutover(context: Context, { from, to, requires }: Cutover): CutoverSteps {
  const spec = to.loadBalancer
  if (spec === undefined) return { before: [], then: () => [] }
  const [before, after] = [listPools(from), listPools(to)]
  const newServers = listServersOfNewPools(before, after)
  if (spec.kind === 'external')
    return {
      before: [],
      then: needs =>
        chainSteps(needs, [
          ...buildChangeExternalMembersSteps(spec, after, before).map(step => ({ ...step, requires })),
          ...buildChangeExternalMembersSteps(spec, before, after, true),
        ]),
    }
  return {
    before: spec.hosts.map(host =>
      buildTestCutoverStep(host, renderBalancerConfig(to, spec), newServers, context.after),
    ),
    then: needs => {
      const changed = planManagedBalancer({ ...context, topology: to, after: needs }, spec).map(step =>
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
      const oldServers = listServersOfNewPools(after, before)
      return [
        ...changed,
        ...spec.hosts.map(host =>
          buildCloseOldConnectionsStep(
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
function listServersOfNewPools(oldPools: readonly Pool[], newPools: readonly Pool[]): readonly Server[] {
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
    title: `See that ${host} takes the new configuration and reaches ${servers.map(server => server.host).join(', ')}`,
    section,
    host,
    needs,
    run: [
      { write: rendering.candidate, content: rendering.text, mode: '0644', replaces: rendering.config },
      { exec: { argv: rendering.test }, timeoutSeconds: 30 },
      { exec: { argv: ['rm', '-f', rendering.candidate] }, timeoutSeconds: 30 },
      {
        exec: {
          argv: [
            'sh',
            '-c',
            reachRegistriesScript,
            'runbook-balancer-reaches',
            ...servers.map(formatServerEndpoint),
          ],
        },
        timeoutSeconds: 120,
      },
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
  const run: Op = {
    exec: {
      argv: [
        'sh',
        '-c',
        closeOldConnectionsScript,
        'runbook-balancer-end-old',
        kind,
        String(TRANSFERS_SECONDS),
        ...endpoints,
      ],
    },
    timeoutSeconds: TRANSFERS_SECONDS + 60,
  }
  return {
    ...stepDefaults,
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
    undo: NO_UNDO,
  }
}

/**
 * Returns steps that add or remove servers of an external balancer, using the playbook's commands.
 * Covers the servers in `sourcePools` that are not in `others`.
 */
function buildChangeExternalMembersSteps(
  spec: ExternalSpec,
  sourcePools: readonly Pool[],
  others: readonly Pool[],
  isRemoved = false,
): readonly Step[] {
  const known = new Set(
    others.filter(isMainPool).flatMap(pool => pool.servers.map(server => `${pool.name} ${server.host}`)),
  )
  return sourcePools.filter(isMainPool).flatMap(({ name, product, servers }) =>
    servers
      .filter(({ host }) => !known.has(`${name} ${host}`))
      .map((server): Step => {
        const command = (verb: 'add' | 'remove'): Op => ({
          exec: {
            argv: labelExternalCommand(
              verb,
              product,
              server.host,
              fillPlaceholders(spec[verb], { product, ...server }),
            ),
          },
          timeoutSeconds: 120,
        })
        const addedGoal = { goal: [buildMemberListedCheck(spec, product, server.host)], withinSeconds: 60 }
        const removedGoal = { goal: [], withinSeconds: 0 }
        return {
          ...stepDefaults,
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
