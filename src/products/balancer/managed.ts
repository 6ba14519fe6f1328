import type { Context } from '../../compile/product.ts'
import { installByFamilyOp } from '../../os/packages.ts'
import { scriptOp, scriptCommand } from '../../os/scriptCall.ts'
import { stepDefaults, execOp } from '../../os/steps.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName, Op, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { keepalivedQuery } from './addressFacts.ts'
import { addSharedAddressSteps } from './addressSteps.ts'
import {
  balancerQuery,
  findRunningProgramToReplace,
  listFormerServersCarryingAllTraffic,
  serversInStateCheck,
  readServerStates,
} from './facts.ts'
import type { Pool } from './pool.ts'
import { type ManagedSpec, listPools } from './pools.ts'
import type { RuntimeApi } from './program.ts'
import { balancerPrograms, programNames } from './programs.ts'
import { configLoadedChecks, type RenderedConfig, renderBalancerConfig } from './renderConfig.ts'
import { haproxyAwaitChecksScript, replaceServiceScript } from './scripts.ts'
import { isUcpBalancerUnreachable, listRouteOpenChecks } from './ucpRoute.ts'

const section = 'Load balancer'

/**
 * A newly started HAProxy reports every server as up until the server's first health check.
 * This operation waits for those checks, so that a later plan is not based on wrong server states.
 */
const awaitFirstChecksOp = scriptOp(haproxyAwaitChecksScript, 'runbook-haproxy-first-checks', [], 30)

/**
 * Plans installing and configuring HAProxy or NGINX on each load balancer host.
 * @param awaitedPools the servers that must be up before the steps count as done. The configuration always lists all servers.
 */
export function planManagedBalancer(
  context: Context,
  spec: ManagedSpec,
  awaitedPools = listPools(context.topology),
): readonly Step[] {
  // A recovery plan can skip hosts, so there may be no load balancer left to set up.
  if (spec.hosts.length === 0) return []
  const steps = spec.hosts.flatMap(host => [
    installBalancerStep(context, spec, host),
    configureBalancerStep(context, spec, host, awaitedPools),
  ])
  return addSharedAddressSteps(context, spec, steps)
}

export function listQueriesToFindStoppedBalancers({ loadBalancer: spec }: Topology): readonly FactRef[] {
  if (!spec || spec.kind === 'external') return []
  return spec.hosts.flatMap(host => [
    ...programNames.map(name => balancerQuery(name, host)),
    ...(spec.address ? [keepalivedQuery(host)] : []),
  ])
}

/**
 * Returns the hosts whose load balancer is stopped and just needs to be started.
 * With a shared IP address, keepalived must already be configured on the host.
 */
export function listBalancersThatOnlyNeedStart(
  { loadBalancer: spec }: Topology,
  facts: Facts,
): readonly HostName[] {
  if (!spec || spec.kind === 'external') return []
  return spec.hosts.filter(host => {
    const isProgramStopped = lookUpAnswer(balancerQuery(spec.kind, host), facts) === null
    const runsOtherProgram = findRunningProgramToReplace(spec, facts, host) !== undefined
    const isSharedIpSetUpIfWanted = spec.address === undefined || !!lookUpAnswer(keepalivedQuery(host), facts)
    return isProgramStopped && !runsOtherProgram && isSharedIpSetUpIfWanted
  })
}

/**
 * Plans starting stopped load balancers earlier than usual, because DTR needs them to reach UCP for logins.
 * Unlike the normal steps, these steps do not wait for the backend servers to be up.
 */
export function planBalancerStart(context: Context, hosts: readonly HostName[]): readonly Step[] {
  const { topology, after } = context
  const spec = topology.loadBalancer
  if (!spec || spec.kind === 'external') return []
  const rendering = renderBalancerConfig(topology, spec)
  const steps = hosts.flatMap((host): readonly Step[] => {
    const { mayFollow: _, ...configure } = configureBalancerStep(context, spec, host, [])
    const run = [...activateConfigOps(rendering), ...(spec.kind === 'haproxy' ? [awaitFirstChecksOp] : [])]
    const goal = configLoadedChecks(host, rendering)
    const title = `Start ${spec.kind} on ${host}, which registry logins need`
    return [installBalancerStep(context, spec, host), { ...configure, title, run, goal }]
  })
  const leaves = listRouteOpenChecks(topology)
  return chainSteps(
    after,
    steps.map(step => ({ ...step, id: `${step.id}:start`, leaves })),
  )
}

function installBalancerStep(context: Context, spec: ManagedSpec, host: HostName): Step {
  const { debian, redHat, forSharedAddress } = balancerPrograms[spec.kind].packages
  const extras = spec.address ? forSharedAddress : []
  const rpms = [...redHat, ...extras]
  // Verify only the packages that have the same name on Debian and Red Hat, since the host's distribution is not known here.
  const wanted = [...debian.filter(name => redHat.includes(name)), ...extras]
  return {
    ...stepDefaults,
    id: `loadBalancer.install@${host}`,
    kind: 'loadBalancer.install',
    title: `Install ${spec.kind} on ${host}`,
    section,
    host,
    needs: context.after,
    run: [installByFamilyOp({ debian: [...debian, ...extras], redHat: rpms, suse: rpms }, 900)],
    goal: wanted.map(name => ({ fact: 'os.package', host, args: { name }, is: {} })),
    withinSeconds: 10,
    takes: { p50Seconds: 15, p90Seconds: 90 },
  }
}

/**
 * Returns operations that write, test and load a load balancer's configuration.
 * @param replacedService the previous load balancer program, which must stop first to free the ports
 */
export function activateConfigOps(
  rendering: RenderedConfig,
  on?: HostName,
  replacedService?: string,
): readonly Op[] {
  const { service, files = [], candidate, config, text, test } = rendering
  const activate = scriptCommand(balancerPrograms[service].activateScript, `runbook-${service}-activate`, [])
  const ops: readonly Op[] = [
    ...files.map(file => ({ write: file.path, content: file.text, mode: file.mode })),
    { write: candidate, content: text, mode: '0644', replaces: config },
    execOp(test, 30),
    replacedService === undefined
      ? { exec: activate, timeoutSeconds: 240 }
      : scriptOp(replaceServiceScript, 'runbook-make-way', [replacedService, ...activate.argv], 240),
  ]
  return on === undefined ? ops : ops.map(op => ({ ...op, on }))
}

/** Builds the step that loads the load balancer's configuration and re-enables drained servers. With HAProxy, it waits until all are up. */
function configureBalancerStep(
  context: Context,
  spec: ManagedSpec,
  host: HostName,
  awaitedPools: readonly Pool[],
): Step {
  const rendering = renderBalancerConfig(context.topology, spec)
  const allPools = listPools(context.topology)
  const servers = allPools.flatMap(pool => pool.servers.map(server => `${pool.name}/${server.host}`))
  const { runtime } = balancerPrograms[spec.kind]
  const up = runtime ? [serversInStateCheck(runtime, host, awaitedPools, 'up')] : []
  // DTR may need this load balancer to reach UCP, in which case an earlier step starts it.
  // The load balancer's own health checks then mark the servers as up.
  const startsEarlier =
    isUcpBalancerUnreachable(context.topology, context.facts) &&
    listBalancersThatOnlyNeedStart(context.topology, context.facts).includes(host)
  const hosts = startsEarlier ? [host] : listBackendHostsNotUp(runtime, context.facts, host, awaitedPools)
  const replaced = findRunningProgramToReplace(spec, context.facts, host)
  const keepsDownServers = awaitedPools.flatMap(pool => pool.servers).length < servers.length
  const firstChecks = keepsDownServers ? [awaitFirstChecksOp] : []
  return {
    ...stepDefaults,
    id: `loadBalancer.configure@${host}`,
    kind: 'loadBalancer.configure',
    title: `Configure ${spec.kind} on ${host}${replaced ? `, in place of ${replaced}` : ''}`,
    section,
    host,
    needs: [`loadBalancer.install@${host}`],
    run: [
      ...(runtime ? undrainBeforeFormerServersLeaveOps(runtime, context, host) : []),
      ...activateConfigOps(rendering, undefined, replaced),
      ...(runtime
        ? [runtime.setState('ready', servers), ...firstChecks, { await: up, withinSeconds: 120 }]
        : []),
    ],
    goal: [
      ...configLoadedChecks(host, rendering),
      ...up,
      ...(replaced ? [{ ...balancerQuery(replaced, host), is: null }] : []),
    ],
    ...(replaced && { risk: 'interrupts' }),
    ...(runtime && hosts.length > 0 && { mayFollow: { checks: up, hosts } }),
    withinSeconds: 30,
    takes: { p50Seconds: 5, p90Seconds: 30 },
  }
}

/**
 * Returns operations that re-enable a pool's drained servers before the new configuration is loaded.
 * That configuration drops the servers that were removed from the playbook, and those may be the only ones in service.
 */
function undrainBeforeFormerServersLeaveOps(
  runtime: RuntimeApi,
  { topology, facts }: Context,
  balancer: HostName,
): readonly Op[] {
  const states = readServerStates(runtime, balancer, facts)
  const poolsAboutToLoseAllServers = listPools(topology).filter(
    pool => listFormerServersCarryingAllTraffic(topology, facts, pool).length > 0,
  )
  const drainedReplacementServers = poolsAboutToLoseAllServers.flatMap(({ name, servers }) =>
    servers.filter(({ host }) => states?.[name]?.[host] === 'drain').map(({ host }) => `${name}/${host}`),
  )
  return drainedReplacementServers.length > 0 ? [runtime.setState('ready', drainedReplacementServers)] : []
}

function listBackendHostsNotUp(
  runtime: RuntimeApi | null,
  facts: Facts,
  balancer: HostName,
  allPools: readonly Pool[],
): readonly HostName[] {
  const states = runtime && readServerStates(runtime, balancer, facts)
  if (!states) return []
  const notUp = allPools.flatMap(({ name, servers }) =>
    servers.filter(({ host }) => states[name]?.[host] !== 'up'),
  )
  return [...new Set(notUp.map(({ host }) => host))].sort()
}
