import type { createFindingFactory } from '../plan/finder.ts'
import type { Finding } from '../plan/finding.ts'
import type { HostName } from '../plan/step.ts'
import { suggestName } from '../plan/nearest.ts'
import type { Path } from './placed.ts'
import type { Playbook } from './schema.gen.ts'

type Find = ReturnType<typeof createFindingFactory>

/** Roles that runbook assigns automatically. Custom roles cannot use these names. */
export const builtInRoles = ['manager', 'worker', 'dtr', 'loadBalancer'] as const

/** Lists every reference to a host in the playbook, with the path of the reference. */
function listHostReferences(playbook: Playbook): readonly { readonly path: Path; readonly host: HostName }[] {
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
      ? [{ path: ['loadBalancer', 'host'], host: balancer.host }]
      : list(balancer?.hosts, 'loadBalancer', 'hosts')),
    ...single(backup?.to.host?.name, 'backup', 'to', 'host', 'name'),
    ...single(backup?.swarmHost, 'backup', 'swarmHost'),
    ...single(backup?.replica, 'backup', 'replica'),
    ...single(backup?.images?.snapshot?.host, 'backup', 'images', 'snapshot', 'host'),
    ...Object.entries(facts).flatMap(([name, { host }]) => single(host, 'facts', name, 'host')),
  ]
}

/** Checks host references for unknown names, duplicates, conflicts, jump host cycles and unused hosts. */
export function checkReferences(playbook: Playbook, createFinding: Find): readonly Finding[] {
  const references = listHostReferences(playbook)
  const names = Object.keys(playbook.hosts)
  const known = new Set(names)
  const unknown = references
    .filter(({ host }) => !known.has(host))
    .map(({ host, path }) =>
      createFinding('RB0201', path, `no host '${host}' under 'hosts'`, suggestName(host, names, 'hosts')),
    )
  return [
    ...unknown,
    ...findDuplicateHosts(playbook, createFinding),
    ...findWorkerRoleConflicts(playbook, createFinding),
    ...checkSwarmSection(playbook, createFinding),
    ...findAbsentMembers(playbook, references, createFinding),
    ...checkJumpHosts(playbook, createFinding),
    ...reportReservedRoles(playbook, createFinding),
    ...findUnusedHosts(playbook, references, createFinding),
  ]
}

function findDuplicateHosts(playbook: Playbook, createFinding: Find): readonly Finding[] {
  const { ucp, swarm, registry, loadBalancer: balancer } = playbook
  const lists: [Path, readonly string[]][] = [
    [['ucp', 'managers'], ucp?.managers ?? []],
    [['ucp', 'workers'], ucp?.workers ?? []],
    [['swarm', 'managers'], swarm?.managers ?? []],
    [['swarm', 'workers'], swarm?.workers ?? []],
    [['registry', 'hosts'], registry?.hosts ?? []],
    [['loadBalancer', 'hosts'], balancer === undefined || balancer.kind === 'external' ? [] : balancer.hosts],
  ]
  return lists.flatMap(([path, hosts]) =>
    hosts.flatMap((host, i) =>
      hosts.indexOf(host) < i
        ? [
            createFinding(
              'RB0206',
              [...path, i],
              `host '${host}' stands in this list twice`,
              'delete one of the two',
            ),
          ]
        : [],
    ),
  )
}

function findWorkerRoleConflicts({ ucp, swarm, dtr }: Playbook, createFinding: Find): readonly Finding[] {
  const replicas = (dtr?.replicas ?? []).map(({ host }) => host)
  const { managers = [], workers = [] } = ucp ?? swarm ?? {}
  return workers.flatMap((host, i) => {
    const path = [ucp ? 'ucp' : 'swarm', 'workers', i]
    if (managers.includes(host)) {
      return [
        createFinding(
          'RB0212',
          path,
          `'${host}' is a manager and cannot join as a worker too`,
          'name it in one of the two lists',
        ),
      ]
    }
    if (replicas.length < 3 || !replicas.includes(host)) return []
    return [
      createFinding(
        'RB0317',
        path,
        `'${host}' carries a replica and applications`,
        'delete it here: hosts of replicas join as workers by themselves',
      ),
    ]
  })
}

/** Reports a `swarm` section that conflicts with `ucp`, and `swarm.nodes` entries that are not swarm members. */
function checkSwarmSection({ ucp, swarm }: Playbook, createFinding: Find): readonly Finding[] {
  if (swarm === undefined) return []
  const members = [...swarm.managers, ...(swarm.workers ?? [])]
  return [
    ...(ucp === undefined
      ? []
      : [
          createFinding(
            'RB0218',
            ['swarm'],
            "'ucp' creates its own swarm, and a host can be in only one swarm",
            "delete 'swarm'; without UCP: delete 'ucp'",
          ),
        ]),
    ...Object.keys(swarm.nodes ?? {})
      .filter(host => !members.includes(host))
      .map(host =>
        createFinding(
          'RB0217',
          ['swarm', 'nodes', host],
          `'${host}' is neither a manager nor a worker of this swarm`,
          suggestName(host, members, 'swarm'),
        ),
      ),
  ]
}

/** Reports nodes that are listed under `absent.nodes` and also as cluster members. */
function findAbsentMembers(
  playbook: Playbook,
  named: ReturnType<typeof listHostReferences>,
  createFinding: Find,
): readonly Finding[] {
  return (playbook.absent?.nodes ?? []).flatMap((node, i) => {
    const wanted = named.find(
      ({ host, path }) => host === node && ['ucp', 'swarm', 'dtr'].includes(String(path[0])),
    )
    const place =
      wanted !== undefined
        ? wanted.path.slice(0, 2).join('.')
        : (['ucp', 'swarm'] as const)
            .filter(section => playbook[section]?.keepNodes?.includes(node) === true)
            .map(section => `${section}.keepNodes`)[0]
    if (place === undefined) return []
    return [
      createFinding(
        'RB0214',
        ['absent', 'nodes', i],
        `'${node}' is listed as absent, but also in ${place}`,
        'delete it here or there',
      ),
    ]
  })
}

function checkJumpHosts(playbook: Playbook, createFinding: Find): readonly Finding[] {
  const { hosts } = playbook
  return Object.entries(hosts).flatMap(([name, { jump }]) => {
    if (jump === undefined) return []
    const path = ['hosts', name, 'jump']
    if (!Object.hasOwn(hosts, jump)) {
      return [
        createFinding(
          'RB0202',
          path,
          `no host '${jump}' to connect through`,
          suggestName(
            jump,
            Object.keys(hosts).filter(other => other !== name),
            'hosts',
          ),
        ),
      ]
    }
    const chain = [name]
    for (
      let next: string | undefined = jump;
      next !== undefined && Object.hasOwn(hosts, next);
      next = hosts[next]?.jump
    ) {
      if (next === name) {
        return [
          createFinding(
            'RB0203',
            path,
            `to reach '${name}' one would have to go through itself: ${[...chain, name].join(' → ')}`,
            'let one of them be reached directly: delete its jump',
          ),
        ]
      }
      if (chain.includes(next)) break // this cycle is reported for the hosts that form it
      chain.push(next)
    }
    return []
  })
}

function reportReservedRoles(playbook: Playbook, createFinding: Find): readonly Finding[] {
  // `registry` is reserved only if that section exists, because older playbooks may use it as a custom role.
  const builtIn: readonly string[] = [...builtInRoles, ...(playbook.registry ? ['registry'] : [])]
  return Object.entries(playbook.hosts).flatMap(([name, { roles }]) =>
    (roles ?? []).flatMap((role, i) =>
      builtIn.includes(role)
        ? [
            createFinding(
              'RB0213',
              ['hosts', name, 'roles', i],
              `'${role}' is a built-in role and cannot be assigned directly`,
              suggestSectionForRole(role, name, playbook),
            ),
          ]
        : [],
    ),
  )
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

function findUnusedHosts(
  playbook: Playbook,
  named: readonly { readonly host: HostName }[],
  createFinding: Find,
): readonly Finding[] {
  const { ucp, swarm, dtr } = playbook
  if (ucp === undefined && swarm === undefined && dtr === undefined) return [] // without a cluster, all hosts count as used
  const used = new Set([
    ...named.map(({ host }) => host),
    ...Object.values(playbook.hosts).map(({ jump }) => jump),
    ...(playbook.steps ?? []).flatMap(step => step.hosts ?? []),
  ])
  return Object.entries(playbook.hosts)
    .filter(([name, { roles }]) => !used.has(name) && (roles ?? []).length === 0)
    .map(([name]) =>
      createFinding(
        'RB0211',
        ['hosts', name],
        `nothing uses host '${name}'`,
        `name it under '${swarm === undefined ? 'ucp' : 'swarm'}.workers', say what it is for in its 'roles', or delete it`,
      ),
    )
}
