import { findClosestMatch, suggestName } from '../plan/nearest.ts'
import type { HostName } from '../plan/step.ts'
import type { Playbook } from './generated/schema.gen.ts'
import type { Path } from './placed.ts'
import type { ReportFinding } from './problem.ts'

/** Roles that runbook assigns automatically. Custom roles cannot use these names. */
export const BUILT_IN_ROLES = ['manager', 'worker', 'dtr', 'loadBalancer'] as const

type HostReference = { readonly path: Path; readonly host: HostName }

function listHostReferences(playbook: Playbook): readonly HostReference[] {
  const { ucp, swarm, dtr, registry, loadBalancer: balancer, backup, facts = {} } = playbook
  const single = (host: string | undefined, ...path: Path) => (host === undefined ? [] : [{ path, host }])
  const list = (hosts: readonly string[] | undefined, ...path: Path) =>
    (hosts ?? []).map((host, i) => ({ path: [...path, i], host }))
  return [
    ...list(ucp?.managers, 'ucp', 'managers'),
    ...list(ucp?.workers, 'ucp', 'workers'),
    ...list(swarm?.managers, 'swarm', 'managers'),
    ...list(swarm?.workers, 'swarm', 'workers'),
    ...(dtr?.replicas ?? []).map(({ host }, i) => ({ path: ['dtr', 'replicas', i, 'host'], host })),
    ...list(registry?.hosts, 'registry', 'hosts'),
    ...(balancer?.kind === 'external'
      ? single(balancer.host, 'loadBalancer', 'host')
      : list(balancer?.hosts, 'loadBalancer', 'hosts')),
    ...single(backup?.to.host?.name, 'backup', 'to', 'host', 'name'),
    ...single(backup?.swarmHost, 'backup', 'swarmHost'),
    ...single(backup?.replica, 'backup', 'replica'),
    ...single(backup?.images?.snapshot?.host, 'backup', 'images', 'snapshot', 'host'),
    ...Object.entries(facts).flatMap(([name, { host }]) => single(host, 'facts', name, 'host')),
  ]
}

export function validateHostReferences(playbook: Playbook, report: ReportFinding): void {
  const references = listHostReferences(playbook)
  const hostNames = Object.keys(playbook.hosts)
  const groupNames = playbook.hostsFrom?.outputs ?? playbook.hostsFrom?.groups ?? []
  for (const { host, path } of references) {
    if (Object.hasOwn(playbook.hosts, host)) continue
    const listed = references.filter(other => areInSameHostList(other.path, path)).map(other => other.host)
    const names = listed.length > 0 ? [...hostNames, ...groupNames] : hostNames
    report('RB0201', path, `no host '${host}' under 'hosts'`, suggestHost(host, names, listed))
  }
  reportDuplicateHosts(references, report)
  reportWorkerRoleConflicts(playbook, report)
  validateSwarmSection(playbook, report)
  reportMembersListedAsAbsent(playbook, references, report)
  reportInvalidJumpHosts(playbook, report)
  reportReservedRoles(playbook, report)
  reportUnusedHosts(playbook, references, report)
}

/** True if both key paths point into the same host list. A cluster's managers, workers and DTR replicas count as one list. */
function areInSameHostList(...paths: readonly Path[]): boolean {
  const [one, other] = paths.map(([section]) => (section === 'dtr' ? 'ucp' : section))
  return one === other && paths.every(([_section, _list, index]) => typeof index === 'number')
}

/** Returns help text for an unknown host name. Hosts that are already in the same list (`listed`) are never suggested. */
export function suggestHost(host: string, names: readonly string[], listed: readonly string[]): string {
  const free = names.filter(name => !listed.includes(name))
  const add = `add '${host}' under 'hosts'`
  if (free.length === 0) return add
  const suggestion = suggestName(host, free, 'or name one of these')
  return findClosestMatch(host, free) === undefined ? `${add}, ${suggestion}` : `${suggestion} If not, ${add}`
}

function reportDuplicateHosts(references: readonly HostReference[], report: ReportFinding): void {
  const listItems = references.filter(({ path }) => typeof path.at(-1) === 'number')
  const seen = new Set<string>()
  for (const { host, path } of listItems) {
    const listAndHost = `${path.slice(0, -1).join('.')} ${host}`
    if (seen.has(listAndHost))
      report('RB0206', path, `host '${host}' appears twice in this list`, 'delete one of the two')
    seen.add(listAndHost)
  }
}

const MIN_HIGHLY_AVAILABLE_REPLICAS = 3

function reportWorkerRoleConflicts({ ucp, swarm, dtr }: Playbook, report: ReportFinding): void {
  const replicaHosts = (dtr?.replicas ?? []).map(({ host }) => host)
  const { managers = [], workers = [] } = ucp ?? swarm ?? {}
  for (const [i, host] of workers.entries()) {
    const path = [ucp ? 'ucp' : 'swarm', 'workers', i]
    if (managers.includes(host)) {
      const message = `'${host}' is a manager and cannot join as a worker too`
      report('RB0212', path, message, 'list it as a manager or as a worker, not both')
    } else if (replicaHosts.length >= MIN_HIGHLY_AVAILABLE_REPLICAS && replicaHosts.includes(host)) {
      const help = 'remove it from this list: DTR hosts join as workers automatically'
      report('RB0317', path, `'${host}' would run both a DTR replica and applications`, help)
    }
  }
}

function validateSwarmSection({ ucp, swarm }: Playbook, report: ReportFinding): void {
  if (swarm === undefined) return
  if (ucp !== undefined) {
    const message = "'ucp' creates its own swarm, and a host can be in only one swarm"
    report('RB0245', ['swarm'], message, "delete 'swarm', or delete 'ucp' for a swarm without UCP")
  }
  const members = [...swarm.managers, ...(swarm.workers ?? [])]
  for (const host of Object.keys(swarm.nodes ?? {})) {
    if (members.includes(host)) continue
    const message = `'${host}' is neither a manager nor a worker of this swarm`
    report('RB0244', ['swarm', 'nodes', host], message, suggestName(host, members, 'swarm'))
  }
}

function reportMembersListedAsAbsent(
  playbook: Playbook,
  references: readonly HostReference[],
  report: ReportFinding,
): void {
  for (const [i, node] of (playbook.absent?.nodes ?? []).entries()) {
    const membership = references.find(
      ({ host, path }) => host === node && ['ucp', 'swarm', 'dtr'].includes(String(path[0])),
    )
    const keepingSection = (['ucp', 'swarm'] as const).find(section =>
      playbook[section]?.keepNodes?.includes(node),
    )
    const conflictingKey =
      membership?.path.slice(0, 2).join('.') ?? (keepingSection && `${keepingSection}.keepNodes`)
    if (conflictingKey === undefined) continue
    const message = `'${node}' is listed as absent, but also in ${conflictingKey}`
    report('RB0214', ['absent', 'nodes', i], message, 'delete it from one of the two places')
  }
}

function reportInvalidJumpHosts({ hosts }: Playbook, report: ReportFinding): void {
  for (const [name, { jump }] of Object.entries(hosts)) {
    const path = ['hosts', name, 'jump']
    if (jump !== undefined && !Object.hasOwn(hosts, jump)) {
      const help = suggestHost(jump, Object.keys(hosts), [name])
      report('RB0202', path, `the jump host '${jump}' is not defined`, help)
    }
    const cycle = findJumpCycle(name, hosts)
    if (cycle === undefined) continue
    const message = `the jump hosts of '${name}' form a cycle: ${cycle.join(' → ')}`
    report('RB0203', path, message, "delete 'jump' from one of these hosts, so that it is reached directly")
  }
}

function findJumpCycle(startHost: HostName, hosts: Playbook['hosts']): readonly HostName[] | undefined {
  const chain = [startHost]
  let jumpHost = hosts[startHost]?.jump
  while (jumpHost !== undefined && !chain.includes(jumpHost)) {
    chain.push(jumpHost)
    jumpHost = hosts[jumpHost]?.jump
  }
  return jumpHost === startHost ? [...chain, startHost] : undefined
}

function reportReservedRoles(playbook: Playbook, report: ReportFinding): void {
  // Older playbooks may have a custom role named `registry`. It stays allowed unless the playbook has a `registry` section.
  const reservedRoles: readonly string[] = [...BUILT_IN_ROLES, ...(playbook.registry ? ['registry'] : [])]
  for (const [name, { roles }] of Object.entries(playbook.hosts))
    for (const [i, role] of (roles ?? []).entries()) {
      if (!reservedRoles.includes(role)) continue
      const message = `'${role}' is a built-in role and cannot be assigned directly`
      report('RB0213', ['hosts', name, 'roles', i], message, suggestSectionForRole(role, name, playbook))
    }
}

function suggestSectionForRole(role: string, host: string, { swarm }: Playbook): string {
  const section = swarm === undefined ? 'ucp' : 'swarm'
  const sectionByRole: { [role: string]: string } = {
    manager: `${section}.managers`,
    worker: `${section}.workers`,
    dtr: 'dtr.replicas',
    registry: 'registry.hosts',
    loadBalancer: 'loadBalancer.hosts',
  }
  return `name '${host}' under '${sectionByRole[role] ?? ''}' instead`
}

function reportUnusedHosts(
  playbook: Playbook,
  references: readonly HostReference[],
  report: ReportFinding,
): void {
  const { ucp, swarm, dtr } = playbook
  if (ucp === undefined && swarm === undefined && dtr === undefined) return // without a cluster, all hosts count as used
  const usedHosts = new Set([
    ...references.map(({ host }) => host),
    ...Object.values(playbook.hosts).map(({ jump }) => jump),
    ...[...(playbook.steps ?? []), ...Object.values(playbook.services ?? {})].flatMap(
      ({ hosts = [] }) => hosts,
    ),
  ])
  const help = `name it under '${swarm === undefined ? 'ucp' : 'swarm'}.workers', give it 'roles', or delete it`
  for (const [name, { roles }] of Object.entries(playbook.hosts))
    if (!usedHosts.has(name) && (roles ?? []).length === 0)
      report('RB0211', ['hosts', name], `nothing uses host '${name}'`, help)
}
