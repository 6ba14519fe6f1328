import { products as whole } from '../../catalog/index.ts'
import type { Product } from '../../catalog/product.ts'
import type { Unreachable } from '../../hosts/session.ts'
import type { PinnedHostKeys } from '../../hosts/login/pins.ts'
import { insertPlaybookPath } from '../../plan/quote.ts'
import { openSessions, type Sessions, type World } from '../../run/world.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { prefixWithHost } from '../../views/layout.ts'
import { Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'
import { addPlaybookFindings } from './playbookFindings.ts'
import { excludeHosts } from './excludeHosts.ts'
import { guardQuorums } from './quorumGuard.ts'
import type { ValidPlaybook } from './load.ts'
import { checkForRestorableData } from './restorable.ts'
import { fetchSecrets, listSecretReferences } from './secrets.ts'
import { reportSlowHostsDuring } from './slowHosts.ts'
import { surveyOffline, type Survey, surveyHosts } from './survey.ts'
import { connectWorld, indexFactDefinitions } from './connect.ts'

/** The result of reading the hosts, together with the open sessions. */
export interface HostsRead {
  readonly world: World
  readonly sessions: Sessions
  readonly seen: Survey
  /** The SSH host keys that the hosts presented, if the transport exposes them. */
  readonly hostKeys: PinnedHostKeys
}

/**
 * Connects to the hosts, reads their facts and compiles the plan. Changes nothing.
 * @param access 'look' opens read-only sessions; 'change' also reads the steps' secrets, so that none is missing
 * midway
 * @param pins SSH host keys that the hosts must present
 * @param alsoNeeded a value whose secret references must be read too
 * @throws Quit if secrets are missing
 */
export async function readHosts(
  playbook: ValidPlaybook,
  products: readonly Product[],
  access: 'look' | 'change',
  io: Io,
  pins?: PinnedHostKeys,
  alsoNeeded?: unknown,
): Promise<HostsRead> {
  const { topology, folder } = playbook
  const offlineSurvey = excludeHosts(surveyOffline(topology, playbook.digest, products), playbook.without)
  const definitions = indexFactDefinitions(products)
  const queries = offlineSurvey.refs.map(ref => definitions.get(ref.fact)?.probe(ref.args))
  const secret = await fetchSecrets(
    listSecretReferences([
      topology.hosts,
      offlineSurvey.refs,
      queries,
      access === 'change' ? offlineSurvey.plan.steps : [],
      alsoNeeded,
    ]),
    {
      env: io.env,
      folder,
    },
  )
  const { hosts } = topology
  const ssh = { ...topology.ssh, ...(pins !== undefined && { pins }) }
  const { without } = playbook
  const world = connectWorld({ hosts, without, ssh, folder, products, secret, may: access, io })
  const sessions = openSessions(hosts, world.connect)
  // Start connecting now, while the plan is still being compiled.
  for (const host of new Set(offlineSurvey.refs.map(ref => ref.host)))
    if (!without.includes(host)) sessions.to(host).catch(() => undefined)
  const seen = await reportSlowHostsDuring(sessions, io.err, watched =>
    surveyHosts(topology, playbook.digest, products, world, watched, without),
  )
  const guarded = addPlaybookFindings(
    guardQuorums(seen, without, topology, products === whole),
    playbook,
    access === 'change' ? secret : undefined,
  )
  const checked =
    products === whole ? await checkForRestorableData(playbook, guarded, { world, sessions }, io) : guarded
  // Fill the playbook's path into the help texts, because error messages repeat them and their commands must be
  // ready to type.
  const findings = checked.findings.map(finding =>
    finding.help === undefined
      ? finding
      : { ...finding, help: insertPlaybookPath(finding.help, playbook.file) },
  )
  return {
    world,
    sessions,
    seen: { ...checked, findings },
    hostKeys: await collectHostKeys(seen, sessions),
  }
}

/** Returns the SSH host keys of all queried hosts, sorted by host name. */
async function collectHostKeys({ refs, unreachable }: Survey, sessions: Sessions): Promise<PinnedHostKeys> {
  const queriedHosts = [...new Set(refs.map(ref => ref.host))].filter(host => !unreachable.has(host)).sort()
  const keys = await Promise.all(
    queriedHosts.map(async host => {
      const session = await sessions.to(host).catch(() => undefined)
      return [host, await session?.hostKey?.().catch(() => undefined)] as const
    }),
  )
  return Object.fromEntries(keys.flatMap(([host, key]) => (key === undefined ? [] : [[host, key]])))
}

/**
 * Throws Quit that lists the unreachable hosts, each with advice.
 * @param tolerated hosts that may be unreachable
 * @param playbook if given, the help suggests `--without`, provided that a host would remain
 * @param fallbackHelp advice to add when `--without` is not suggested
 */
export function requireReachable(
  seen: Pick<Survey, 'unreachable'>,
  tolerated: readonly string[] = [],
  playbook?: Pick<ValidPlaybook, 'topology' | 'without'>,
  fallbackHelp = '',
): void {
  const errors = [...seen.unreachable.values()].filter(({ host }) => !tolerated.includes(host))
  if (errors.length === 0) return
  // Group identical errors, such as those of all hosts behind one failing jump host.
  const byMessage = new Map<string, { readonly error: Unreachable; readonly hosts: string[] }>()
  for (const [name, error] of seen.unreachable) {
    if (!errors.includes(error)) continue
    const group = byMessage.get(`${error.message}\n${error.help}`)
    if (group === undefined) byMessage.set(`${error.message}\n${error.help}`, { error, hosts: [name] })
    else group.hosts.push(name)
  }
  const list = [...byMessage.values()]
    .flatMap(({ error, hosts }) => [
      `  ${prefixWithHost(error.host, sanitizeOutput(error.message))}`,
      ...(hosts.length > 1 ? [`    the same applies to ${hosts.join(', ')}`] : []),
      `    = help: ${sanitizeOutput(error.help)}`,
    ])
    .join('\n')
  const excluded = [...(playbook?.without ?? []), ...errors.map(error => error.host)]
  const hasHostsLeft =
    playbook !== undefined && Object.keys(playbook.topology.hosts).some(host => !excluded.includes(host))
  const only = playbook?.topology.only
  // Omit hosts that `--only` already excludes.
  const suggested =
    only === undefined
      ? excluded
      : excluded.filter(host => only.hosts.includes(host) || errors.some(error => error.host === host))
  throw new Quit(
    'unreachable',
    `${errors.length === 1 ? 'a host' : `${errors.length} hosts`} could not be asked\n${list}`,
    `nothing was changed${hasHostsLeft ? `; --without ${suggested.join(',')} goes on with what does not need ${suggested.length === 1 ? 'it' : 'them'}` : fallbackHelp}`,
  )
}

/** Maximum number of blocking findings that are repeated after the plan. */
const MAX_REPEATED_FINDINGS = 10

/**
 * Throws Quit if any finding is an error. Repeats those findings, because the plan may have scrolled off the screen.
 */
export function requireNoErrorFindings(surveyed: Pick<Survey, 'findings'>): void {
  const errors = surveyed.findings.filter(finding => finding.severity === 'error')
  if (errors.length === 0) return
  const codes = [...new Set(errors.map(finding => finding.code))]
  const more = errors.length - MAX_REPEATED_FINDINGS
  throw new Quit(
    'refused',
    [
      `${errors.length === 1 ? 'a rule says no' : `${errors.length} rules say no`}: ${codes.join(', ')}`,
      ...errors
        .slice(0, MAX_REPEATED_FINDINGS)
        .flatMap(({ message, host, help }) => [
          `  ${sanitizeOutput(message)}${host === undefined ? '' : ` (${host})`}`,
          ...(help === undefined ? [] : [`    = help: ${sanitizeOutput(help)}`]),
        ]),
      ...(more > 0 ? [`  and ${more} more, among the findings of the plan`] : []),
    ].join('\n'),
    `nothing was changed; \`runbook explain ${codes[0] ?? ''}\` says why`,
  )
}
