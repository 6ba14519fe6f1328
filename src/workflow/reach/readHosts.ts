import { products as whole } from '../../catalog/index.ts'
import type { Product } from '../../catalog/product.ts'
import type { Unreachable } from '../../hosts/session.ts'
import type { Pins } from '../../hosts/login/pins.ts'
import { openSessions, type Sessions, type World } from '../../run/world.ts'
import { clean } from '../../views/clean.ts'
import { ofHost } from '../../views/layout.ts'
import { Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'
import { withPlaybookFindings } from './playbookFindings.ts'
import { leaveOut } from './leaveOut.ts'
import { guardQuorums } from './quorumGuard.ts'
import type { ValidPlaybook } from './load.ts'
import { withRestorable } from './restorable.ts'
import { fetchSecrets, secretsIn } from './secrets.ts'
import { namingSlowHosts } from './slowHosts.ts'
import { offline, type Survey, survey } from './survey.ts'
import { connectWorld, factsOf } from './connect.ts'

/** What is there, what would happen, and the open sessions it was learnt through. */
export interface HostsRead {
  readonly world: World
  readonly sessions: Sessions
  readonly seen: Survey
  /** The SSH keys that the hosts showed, where the way to them knows of such. */
  readonly hostKeys: Pins
}

/**
 * Asks the hosts; changes nothing.
 * @param to 'look': sessions that can change nothing, and only the secrets that questions need. 'change': those of the steps too,
 *   so that none is missed half-way.
 * @param pins SSH keys that the hosts must show, as they did when the plan was made
 * @param also something else whose secrets will be needed
 * @throws Quit when secrets are missing
 */
export async function readHosts(
  playbook: ValidPlaybook,
  products: readonly Product[],
  to: 'look' | 'change',
  io: Io,
  pins?: Pins,
  also?: unknown,
): Promise<HostsRead> {
  const { topology, folder } = playbook
  const bare = leaveOut(offline(topology, playbook.digest, products), playbook.without)
  const facts = factsOf(products)
  const probes = bare.refs.map(ref => facts.get(ref.fact)?.probe(ref.args))
  const secret = await fetchSecrets(
    secretsIn([topology.hosts, bare.refs, probes, to === 'change' ? bare.plan.steps : [], also]),
    {
      env: io.env,
      folder,
    },
  )
  const { hosts } = topology
  const ssh = { ...topology.ssh, ...(pins !== undefined && { pins }) }
  const { without } = playbook
  const world = connectWorld({ hosts, without, ssh, folder, products, secret, may: to, io })
  const sessions = openSessions(hosts, world.connect)
  // On the way to the hosts while the questions are thought out.
  for (const host of new Set(bare.refs.map(ref => ref.host)))
    if (!without.includes(host)) sessions.to(host).catch(() => undefined)
  const seen = await namingSlowHosts(sessions, io.err, watched =>
    survey(topology, playbook.digest, products, world, watched, without),
  )
  const guarded = withPlaybookFindings(
    guardQuorums(seen, without, topology, products === whole),
    playbook,
    to === 'change' ? secret : undefined,
  )
  return {
    world,
    sessions,
    seen: products === whole ? await withRestorable(playbook, guarded, { world, sessions }, io) : guarded,
    hostKeys: await keysOf(seen, sessions),
  }
}

/** The keys of all hosts that were asked something, in the order of their names. */
async function keysOf({ refs, unreachable }: Survey, sessions: Sessions): Promise<Pins> {
  const asked = [...new Set(refs.map(ref => ref.host))].filter(host => !unreachable.has(host)).sort()
  const keys = await Promise.all(
    asked.map(async host => {
      const session = await sessions.to(host).catch(() => undefined)
      return [host, await session?.hostKey?.().catch(() => undefined)] as const
    }),
  )
  return Object.fromEntries(keys.flatMap(([host, key]) => (key === undefined ? [] : [[host, key]])))
}

/**
 * The hosts that could not be asked, each with what to do.
 * @param leaving hosts that may be dead: they shall leave the cluster, or are left out
 * @param good where `--without` can be said: what it was said of. It is named as a way out when it leaves a host
 * @param orElse the way out where `--without` cannot be said
 * @throws Quit when there is one of the others
 */
export function requireReachable(
  seen: Pick<Survey, 'unreachable'>,
  leaving: readonly string[] = [],
  good?: Pick<ValidPlaybook, 'topology' | 'without'>,
  orElse = '',
): void {
  const lost = [...seen.unreachable.values()].filter(({ host }) => !leaving.includes(host))
  if (lost.length === 0) return
  // Hosts behind one that does not let us in all say the same.
  const told = new Map<string, { readonly error: Unreachable; readonly hosts: string[] }>()
  for (const [name, error] of seen.unreachable) {
    if (!lost.includes(error)) continue
    const same = told.get(`${error.message}\n${error.help}`)
    if (same === undefined) told.set(`${error.message}\n${error.help}`, { error, hosts: [name] })
    else same.hosts.push(name)
  }
  const list = [...told.values()]
    .flatMap(({ error, hosts }) => [
      `  ${ofHost(error.host, clean(error.message))}`,
      ...(hosts.length > 1 ? [`    so it is with ${hosts.join(', ')}`] : []),
      `    = help: ${clean(error.help)}`,
    ])
    .join('\n')
  const gone = [...(good?.without ?? []), ...lost.map(one => one.host)]
  const some = good !== undefined && Object.keys(good.topology.hosts).some(host => !gone.includes(host))
  const only = good?.topology.only
  // Hosts that were not chosen are left out anyway.
  const out =
    only === undefined
      ? gone
      : gone.filter(host => only.hosts.includes(host) || lost.some(one => one.host === host))
  throw new Quit(
    'unreachable',
    `${lost.length === 1 ? 'a host' : `${lost.length} hosts`} could not be asked\n${list}`,
    `nothing was changed${some ? `; --without ${out.join(',')} goes on with what does not need ${out.length === 1 ? 'it' : 'them'}` : orElse}`,
  )
}

/** So many of the findings that refuse a plan are said again behind it. */
const MOST_REPEATED = 10

/** @throws Quit when what was seen on the hosts breaks a rule. Its page of the plan may be far up by then, so the findings are said again */
export function requireAllowed(seen: Pick<Survey, 'findings'>): void {
  const errors = seen.findings.filter(finding => finding.severity === 'error')
  if (errors.length === 0) return
  const codes = [...new Set(errors.map(finding => finding.code))]
  const more = errors.length - MOST_REPEATED
  throw new Quit(
    'refused',
    [
      `${errors.length === 1 ? 'a rule says no' : `${errors.length} rules say no`}: ${codes.join(', ')}`,
      ...errors
        .slice(0, MOST_REPEATED)
        .flatMap(({ message, host, help }) => [
          `  ${clean(message)}${host === undefined ? '' : ` (${host})`}`,
          ...(help === undefined ? [] : [`    = help: ${clean(help)}`]),
        ]),
      ...(more > 0 ? [`  and ${more} more, among the findings of the plan`] : []),
    ].join('\n'),
    `nothing was changed; \`runbook explain ${codes[0] ?? ''}\` says why`,
  )
}
