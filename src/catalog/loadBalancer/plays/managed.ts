import { answerTo, ask, type Facts } from '../../../plan/fact.ts'
import type { HostName, Op, Step } from '../../../plan/step.ts'
import type { Context } from '../../product.ts'
import { plain } from '../../os/steps.ts'
import { installScript } from '../../storage/packages.ts'
import { withAddress } from '../address/plan.ts'
import { askBalancer, findReplacedProgram, serversAre } from '../facts.ts'
import { type ManagedSpec, type Pool, pools } from '../pools.ts'
import { activeChecks, type Rendered, rendered } from '../rendered.ts'
import { makeWay } from '../scripts.ts'
import type { RuntimeApi } from '../program.ts'
import { programs } from '../programs.ts'

const section = 'Load balancer'

/** Plans installing and configuring each balancer host, and then the shared address. */
export function managed(context: Context, spec: ManagedSpec): readonly Step[] {
  const steps = spec.hosts.flatMap(host => [install(context, spec, host), configure(context, spec, host)])
  return withAddress(context, spec, steps)
}

function install(context: Context, spec: ManagedSpec, host: HostName): Step {
  const { debian, redHat, forSharedAddress } = programs[spec.kind].packages
  const extras = spec.address ? forSharedAddress : []
  const names = [...debian, ...extras, ...redHat, ...extras]
  // Only packages with the same name on all distributions can be checked.
  const wanted = [...debian.filter(name => redHat.includes(name)), ...extras]
  return {
    ...plain,
    id: `loadBalancer.install@${host}`,
    kind: 'loadBalancer.install',
    title: `Install ${spec.kind} on ${host}`,
    section,
    host,
    needs: context.after,
    run: [{ exec: { argv: ['sh', '-c', installScript, 'runbook-install', ...names] }, timeoutSeconds: 900 }],
    goal: wanted.map(name => ({ fact: 'os.package', host, args: { name }, is: {} })),
    withinSeconds: 10,
    takes: { p50Seconds: 15, p90Seconds: 90 },
  }
}

/**
 * Returns operations that write, test and load a configuration.
 * @param replacedService a balancer service that holds the ports and must stop first
 */
export function activate(rendering: Rendered, on?: HostName, replacedService?: string): readonly Op[] {
  const target = on === undefined ? {} : { on }
  const script = programs[rendering.service].activateScript
  const activateCommand = ['sh', '-c', script, `runbook-${rendering.service}-activate`]
  return [
    ...(rendering.files ?? []).map(({ path, text, mode }) => ({
      write: path,
      content: text,
      mode,
      ...target,
    })),
    {
      write: rendering.candidate,
      content: rendering.text,
      mode: '0644',
      replaces: rendering.config,
      ...target,
    },
    { exec: { argv: rendering.test }, timeoutSeconds: 30, ...target },
    {
      exec: {
        argv:
          replacedService === undefined
            ? activateCommand
            : ['sh', '-c', makeWay, 'runbook-make-way', replacedService, ...activateCommand],
      },
      timeoutSeconds: 240,
      ...target,
    },
  ]
}

/** Builds the step that loads the configuration, re-enables drained servers and, if the program reports server health, waits until all are up. */
function configure(context: Context, spec: ManagedSpec, host: HostName): Step {
  const rendering = rendered(context.topology, spec)
  const allPools = pools(context.topology)
  const servers = allPools.flatMap(pool => pool.servers.map(server => `${pool.name}/${server.host}`))
  const { runtime } = programs[spec.kind]
  const up = runtime ? [serversAre(runtime, host, allPools, 'up')] : []
  const hosts = runtime ? notServing(runtime, context.facts, host, allPools) : []
  const replaced = findReplacedProgram(spec, context.facts, host)
  return {
    ...plain,
    id: `loadBalancer.configure@${host}`,
    kind: 'loadBalancer.configure',
    title: `Configure ${spec.kind} on ${host}${replaced ? `, in place of ${replaced}` : ''}`,
    section,
    host,
    needs: [`loadBalancer.install@${host}`],
    run: [
      ...activate(rendering, undefined, replaced),
      ...(runtime ? [runtime.setState('ready', servers), { await: up, withinSeconds: 120 }] : []),
    ],
    goal: [
      ...activeChecks(host, spec, rendering),
      ...up,
      ...(replaced ? [{ ...askBalancer(replaced, host), is: null }] : []),
    ],
    ...(replaced && { risk: 'interrupts' }),
    ...(hosts.length > 0 && { mayFollow: { checks: up, hosts } }),
    withinSeconds: 30,
    takes: { p50Seconds: 5, p90Seconds: 30 },
  }
}

/** Returns the hosts that the running balancer does not report as up: unhealthy, drained or not yet configured. */
function notServing(
  runtime: RuntimeApi,
  facts: Facts,
  balancer: HostName,
  allPools: readonly Pool[],
): readonly HostName[] {
  const running = answerTo(ask(runtime.fact, balancer), facts)
  if (!running) return []
  const notUp = allPools.flatMap(({ name, servers }) =>
    servers.filter(({ host }) => running.servers[name]?.[host] !== 'up'),
  )
  return [...new Set(notUp.map(({ host }) => host))].sort()
}
