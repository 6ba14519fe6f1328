import { answerTo, type Facts } from '../../../plan/fact.ts'
import type { HostName, Op, Step } from '../../../plan/step.ts'
import type { Context } from '../../product.ts'
import { plain } from '../../os/steps.ts'
import { installScript } from '../../storage/packages.ts'
import { haproxyActivate, nginxActivate } from '../activation.ts'
import { packagesBeside, withAddress } from '../address/plan.ts'
import { askHaproxy, askOther, serversAre } from '../facts.ts'
import { type ManagedSpec, type Pool, pools } from '../pools.ts'
import { activeChecks, type Rendered, rendered } from '../rendered.ts'
import { haproxySet, makeWay } from '../scripts.ts'

const section = 'Load balancer'

/** Plans installing and configuring each balancer host, and then the shared address. */
export function managed(context: Context, spec: ManagedSpec): readonly Step[] {
  const steps = spec.hosts.flatMap(host => [install(context, spec, host), configure(context, spec, host)])
  return withAddress(context, spec, steps)
}

function install(context: Context, spec: ManagedSpec, host: HostName): Step {
  const more = spec.address ? packagesBeside(spec.kind) : []
  const names =
    spec.kind === 'haproxy'
      ? ['haproxy', 'socat', ...more, 'haproxy', 'socat', ...more]
      : ['nginx', 'libnginx-mod-stream', ...more, 'nginx', 'nginx-mod-stream', ...more]
  const wanted = [...(spec.kind === 'haproxy' ? ['haproxy', 'socat'] : ['nginx']), ...more]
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
  const script = rendering.service === 'haproxy' ? haproxyActivate : nginxActivate
  const activateCommand = ['sh', '-c', script, `runbook-${rendering.service}-activate`]
  return [
    ...(rendering.files ?? []).map(({ path, text, mode }) => ({ write: path, content: text, mode, ...target })),
    { write: rendering.candidate, content: rendering.text, mode: '0644', replaces: rendering.config, ...target },
    { exec: { argv: rendering.test }, timeoutSeconds: 30, ...target },
    {
      exec: {
        argv: replacedService === undefined ? activateCommand : ['sh', '-c', makeWay, 'runbook-make-way', replacedService, ...activateCommand],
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
  const up = spec.kind === 'haproxy' ? [serversAre(host, allPools, 'up')] : []
  const ready = ['sh', '-c', haproxySet, 'runbook-haproxy-set', 'ready', ...servers]
  const hosts = notServing(context.facts, host, allPools)
  const other = askOther(spec, host)
  const isOther = !!answerTo(other, context.facts)
  const before = spec.kind === 'haproxy' ? 'nginx' : 'haproxy'
  return {
    ...plain,
    id: `loadBalancer.configure@${host}`,
    kind: 'loadBalancer.configure',
    title: `Configure ${spec.kind} on ${host}${isOther ? `, in place of ${before}` : ''}`,
    section,
    host,
    needs: [`loadBalancer.install@${host}`],
    run: [
      ...activate(rendering, undefined, isOther ? before : undefined),
      ...(spec.kind === 'haproxy' ? [{ exec: { argv: ready }, timeoutSeconds: 30 }] : []),
      ...(up.length > 0 ? [{ await: up, withinSeconds: 120 }] : []),
    ],
    goal: [...activeChecks(host, spec, rendering), ...up, ...(isOther ? [{ ...other, is: null }] : [])],
    ...(isOther && { risk: 'interrupts' }),
    ...(up.length > 0 && hosts.length > 0 && { mayFollow: { checks: up, hosts } }),
    withinSeconds: 30,
    takes: { p50Seconds: 5, p90Seconds: 30 },
  }
}

/** Returns the hosts that the running balancer does not report as up: unhealthy, drained or not yet configured. */
function notServing(facts: Facts, balancer: HostName, allPools: readonly Pool[]): readonly HostName[] {
  const running = answerTo(askHaproxy(balancer), facts)
  if (!running) return []
  const notUp = allPools.flatMap(({ name, servers }) =>
    servers.filter(({ host }) => running.servers[name]?.[host] !== 'up'),
  )
  return [...new Set(notUp.map(({ host }) => host))].sort()
}
