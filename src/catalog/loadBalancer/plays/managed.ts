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

/** Package, then configuration, tested by the balancer itself before it replaces the old one; then the address that they share. */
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

/** Ops that write the candidate, let the balancer test it, and put it to work. @param instead the service that has its ports until then */
export function activate(made: Rendered, on?: HostName, instead?: string): readonly Op[] {
  const where = on === undefined ? {} : { on }
  const script = made.service === 'haproxy' ? haproxyActivate : nginxActivate
  const words = ['sh', '-c', script, `runbook-${made.service}-activate`]
  return [
    ...(made.files ?? []).map(({ path, text, mode }) => ({ write: path, content: text, mode, ...where })),
    { write: made.candidate, content: made.text, mode: '0644', replaces: made.config, ...where },
    { exec: { argv: made.test }, timeoutSeconds: 30, ...where },
    {
      exec: {
        argv: instead === undefined ? words : ['sh', '-c', makeWay, 'runbook-make-way', instead, ...words],
      },
      timeoutSeconds: 240,
      ...where,
    },
  ]
}

/**
 * One step, so that what is planned is what runs: HAProxy takes its servers as up the moment it has read them. Every member
 * is put back that somebody had taken out. NGINX cannot tell which of its servers work; the push through it at the end does.
 */
function configure(context: Context, spec: ManagedSpec, host: HostName): Step {
  const made = rendered(context.topology, spec)
  const all = pools(context.topology)
  const servers = all.flatMap(pool => pool.servers.map(server => `${pool.name}/${server.host}`))
  const up = spec.kind === 'haproxy' ? [serversAre(host, all, 'up')] : []
  const ready = ['sh', '-c', haproxySet, 'runbook-haproxy-set', 'ready', ...servers]
  const hosts = notServing(context.facts, host, all)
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
      ...activate(made, undefined, isOther ? before : undefined),
      ...(spec.kind === 'haproxy' ? [{ exec: { argv: ready }, timeoutSeconds: 30 }] : []),
      ...(up.length > 0 ? [{ await: up, withinSeconds: 120 }] : []),
    ],
    goal: [...activeChecks(host, spec, made), ...up, ...(isOther ? [{ ...other, is: null }] : [])],
    ...(isOther && { risk: 'interrupts' }),
    ...(up.length > 0 && hosts.length > 0 && { mayFollow: { checks: up, hosts } }),
    withinSeconds: 30,
    takes: { p50Seconds: 5, p90Seconds: 30 },
  }
}

/**
 * Hosts of servers to which a HAProxy of ours does not send now: by its own checks it does again once they serve. One that somebody
 * took out stays out, and one that is not in its configuration yet comes with the configuration: both are this step's work, unless
 * another step changes the replica and puts it in.
 */
function notServing(facts: Facts, lb: HostName, all: readonly Pool[]): readonly HostName[] {
  const seen = answerTo(askHaproxy(lb), facts)
  if (!seen) return []
  const out = all.flatMap(({ name, servers }) =>
    servers.filter(({ host }) => seen.servers[name]?.[host] !== 'up'),
  )
  return [...new Set(out.map(({ host }) => host))].sort()
}
