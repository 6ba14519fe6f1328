import {
  findHarborNameProblem,
  getNamespace,
  pairRepositories,
  type Selection,
} from '../../products/repositoryNames.ts'
import { formatWebhookHost } from './dtrOnlyFeatures.ts'

/** DTR's access levels, lowest first. */
export const ACCESS_LEVELS = ['read-only', 'read-write', 'admin'] as const

export interface Grant {
  /** The name of an account, or the distinguished name of an LDAP group. */
  readonly holder: string
  readonly isGroup?: true
  readonly level: (typeof ACCESS_LEVELS)[number]
  /** How the holder got this access right in DTR, for example through a team. */
  readonly through: string
}

export interface PolicyRule {
  readonly field: string
  readonly operator: string
  readonly values: readonly string[]
}

export interface DtrMirror {
  readonly direction: 'pull' | 'push'
  readonly url: string
  readonly remoteRepository: string
  /** The authority of the remote registry's certificate, in PEM format. */
  readonly ca?: string
  /** True if the remote registry's TLS certificate is not verified. */
  readonly insecure?: boolean
  /** True if DTR's mirroring policy filters or renames tags. */
  readonly isSelective: boolean
}

export interface DtrRepository {
  readonly name: string
  readonly description: string
  readonly isPublic: boolean
  readonly scansOnPush: boolean
  readonly isImmutable: boolean
  /** 0 for no limit. */
  readonly tagLimit: number
  readonly grants: readonly Grant[]
  /** The repository's enabled pruning policies, each as a list of rules. A policy deletes the tags that match all its rules. */
  readonly pruning: readonly (readonly PolicyRule[])[]
  readonly mirrors: readonly DtrMirror[]
  /** The repositories to which DTR's promotion policies copy this repository's images. */
  readonly promotions: readonly string[]
}

export interface DtrSettings {
  readonly repositories: readonly DtrRepository[]
  /** DTR's webhooks. `scope` is the repository or namespace that a webhook watches, or '' for all. */
  readonly webhooks: readonly { readonly event: string; readonly scope: string; readonly url: string }[]
  readonly administrators: readonly string[]
  /** The teams and owner groups whose members DTR finds with an LDAP search filter. Harbor has no such feature. */
  readonly searches: readonly { readonly team: string; readonly filter: string }[]
  /** The settings that could not be read from DTR, each with the reason. */
  readonly unread: readonly string[]
}

/** Harbor's ids of its roles, lowest role first. */
export const HARBOR_ROLES = { guest: 3, developer: 2, maintainer: 4, projectAdmin: 1 } as const
export type HarborRole = keyof typeof HARBOR_ROLES
const ROLE_BY_LEVEL = ['guest', 'developer', 'projectAdmin'] as const

export interface RepositorySettings {
  readonly description?: string
  readonly immutable?: boolean
  readonly keepLatest?: number
  /** Patterns of tags to delete. */
  readonly deleteTags?: readonly string[]
}

export interface Webhook {
  readonly url: string
  readonly events: readonly string[]
  readonly enabled?: boolean
}

export interface Mirror extends Omit<DtrMirror, 'isSelective'> {
  readonly repository: string
}

export interface ProjectSettings {
  readonly public?: boolean
  readonly scanOnPush?: boolean
  readonly members?: { readonly [user: string]: HarborRole }
  /** LDAP groups, by their distinguished names. */
  readonly groups?: { readonly [dn: string]: HarborRole }
  readonly repositories?: { readonly [name: string]: RepositorySettings }
  readonly webhooks?: readonly Webhook[]
  readonly mirrors?: readonly Mirror[]
}

export type HarborProjects = { readonly [name: string]: ProjectSettings }

/** DTR's settings in Harbor's terms. */
export interface Conversion {
  readonly projects: HarborProjects
  /** Explains why each user or group becomes a member of a Harbor project, keyed by project and name. */
  readonly reasons: ReadonlyMap<string, string>
  /** DTR settings that have no equivalent in Harbor, each described in one sentence. */
  readonly notMigrated: readonly string[]
}

type ProjectRepository = DtrRepository & { readonly inProject: string }

const HARBOR_EVENTS: { readonly [dtrEvent: string]: string } = {
  TAG_PUSH: 'PUSH_ARTIFACT',
  MANIFEST_PUSH: 'PUSH_ARTIFACT',
  TAG_PULL: 'PULL_ARTIFACT',
  MANIFEST_PULL: 'PULL_ARTIFACT',
  TAG_DELETE: 'DELETE_ARTIFACT',
  MANIFEST_DELETE: 'DELETE_ARTIFACT',
  SCAN_COMPLETED: 'SCANNING_COMPLETED',
  SCAN_FAILED: 'SCANNING_FAILED',
}

/**
 * Converts DTR's settings for Harbor. Harbor sets access and visibility per project, not per repository, so a
 * project gets only the rights that all its repositories share.
 */
export function convertSettings(dtr: DtrSettings, selection: Selection): Conversion {
  const notMigrated = dtr.unread.map(reason => `not read: ${reason}`)
  if (dtr.administrators.length > 0)
    notMigrated.push(
      `${dtr.administrators.join(', ')}: administrators of DTR, with access to every repository; make them administrators of Harbor if they still need that`,
    )
  for (const { team, filter } of dtr.searches)
    notMigrated.push(
      `${team}: follows the LDAP search ${filter}; Harbor follows only groups, so today's members become a fixed list`,
    )
  const byName = new Map(dtr.repositories.map(repository => [repository.name, repository]))
  const { pairs, problems } = pairRepositories([...byName.keys()].sort(), selection)
  notMigrated.push(...problems)
  const byProject = new Map<string, ProjectRepository[]>()
  for (const { source, target } of pairs) {
    const [project = '', ...rest] = target.split('/')
    const repository = byName.get(source)
    const problem = findHarborNameProblem(target)
    if (problem !== undefined) notMigrated.push(`${source}: ${problem}`)
    else if (repository) byProject.getOrInsert(project, []).push({ ...repository, inProject: rest.join('/') })
  }
  const reasons = new Map<string, string>()
  const reportUnmigrated = (text: string): void => void notMigrated.push(text)
  const projects = [...byProject].map(([project, repositories]): [string, ProjectSettings] => {
    const neighbours = listRepositoriesStayingInProject(project, dtr.repositories, selection).filter(
      ({ name }) => !repositories.some(selected => selected.name === name),
    )
    const all = [...repositories, ...neighbours]
    const isPublic = all.every(repository => repository.isPublic)
    for (const { name, isPublic: wasPublic, promotions } of repositories) {
      if (wasPublic && !isPublic)
        reportUnmigrated(`${name}: is public, but project ${project} also has private repositories`)
      for (const target of promotions)
        reportUnmigrated(`${name}: promotion to ${target}; Harbor has no promotions`)
    }
    const members = convertGrants(project, all, reportUnmigrated)
    const developers = members.flatMap(({ holder, role }) => (role === 'developer' ? [holder] : []))
    if (developers.length > 0)
      reportUnmigrated(
        `${developers.join(', ')}: deleting tags in project ${project}; in Harbor that needs the role maintainer`,
      )
    for (const { holder, reason } of members) reasons.set(`${project}/${holder}`, reason)
    const users = members.filter(({ isGroup }) => !isGroup)
    const groups = members.filter(({ isGroup }) => isGroup)
    return [
      project,
      {
        public: isPublic,
        scanOnPush: repositories.some(({ scansOnPush }) => scansOnPush),
        members: Object.fromEntries(users.map(({ holder, role }) => [holder, role])),
        ...(groups.length > 0 && {
          groups: Object.fromEntries(groups.map(({ holder, role }) => [holder, role])),
        }),
        repositories: {
          ...Object.fromEntries(
            repositories.map(entry => [entry.inProject, convertRepository(entry, reportUnmigrated)]),
          ),
          ...Object.fromEntries(neighbours.map(({ inProject }) => [inProject, {}])),
        },
        webhooks: convertWebhooks(dtr.webhooks, project, repositories, reportUnmigrated),
        mirrors: repositories.flatMap(entry => listMirrorsThatHarborCanReplicate(entry, reportUnmigrated)),
      },
    ]
  })
  return { projects: Object.fromEntries(projects), reasons, notMigrated: [...new Set(notMigrated)] }
}

/**
 * Lists the repositories of a DTR namespace that will end up in the Harbor project of the same name.
 * The `--only` filter is ignored, because the repositories that it excludes may be migrated later.
 */
function listRepositoriesStayingInProject(
  project: string,
  repositories: readonly DtrRepository[],
  { only: _ignoredFilter, ...selection }: Selection,
): readonly ProjectRepository[] {
  return repositories
    .filter(({ name }) => getNamespace(name) === project)
    .flatMap(repository => {
      const [mapping] = pairRepositories([repository.name], selection).pairs
      if (mapping === undefined || getNamespace(mapping.target) !== project) return []
      return [{ ...repository, inProject: mapping.target.slice(project.length + 1) }]
    })
}

type ReportUnmigrated = (text: string) => void

function convertGrants(
  project: string,
  repositories: readonly ProjectRepository[],
  reportUnmigrated: ReportUnmigrated,
) {
  const byHolder = new Map<string, { ranks: Map<string, number>; through: Set<string>; isGroup: boolean }>()
  for (const { name, grants } of repositories)
    for (const { holder, isGroup = false, level, through } of grants) {
      const rights = byHolder.getOrInsertComputed(holder, () => ({
        ranks: new Map<string, number>(),
        through: new Set<string>(),
        isGroup,
      }))
      rights.ranks.set(name, Math.max(rights.ranks.get(name) ?? 0, ACCESS_LEVELS.indexOf(level)))
      rights.through.add(through)
    }
  return [...byHolder]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([holder, { ranks, through, isGroup }]) => {
      const lowest = Math.min(
        ...repositories.map(({ name, isPublic }) => ranks.get(name) ?? (isPublic ? 0 : -1)),
      )
      const role = ROLE_BY_LEVEL[lowest]
      const lost = [...ranks]
        .filter(([, rank]) => rank > lowest)
        .map(([name, rank]) => `${ACCESS_LEVELS[rank] ?? ''} on ${name}`)
      if (lost.length > 0)
        reportUnmigrated(`${holder}: ${lost.join(', ')}; the role would apply to all of project ${project}`)
      return role === undefined ? [] : [{ holder, isGroup, role, reason: [...through].sort().join(', ') }]
    })
}

/** Maps DTR's pruning operators 'equals', 'starts with' and 'ends with' to Harbor tag patterns; `%` stands for the value. */
const TAG_PATTERNS: { readonly [operator: string]: string } = { eq: '%', sw: '%*', ew: '*%' }

function convertRepository(
  { name, description, isImmutable, tagLimit, pruning }: ProjectRepository,
  reportUnmigrated: ReportUnmigrated,
): RepositorySettings {
  const deleteTags = pruning.flatMap(rules => {
    const [rule] = rules
    const pattern = rules.length === 1 && rule?.field === 'tag' ? TAG_PATTERNS[rule.operator] : undefined
    const [value = '', ...more] = rule?.values ?? []
    if (pattern !== undefined && more.length === 0 && /^[\w.-]+$/.test(value))
      return [pattern.replace('%', value)]
    const condition = rules.map(({ field, operator, values }) => `${field} ${operator} ${values.join(',')}`)
    reportUnmigrated(`${name}: pruning of tags where ${condition.join(' and ')}`)
    return []
  })
  return {
    ...(description !== '' && { description }),
    ...(isImmutable && { immutable: true }),
    ...(tagLimit > 0 && { keepLatest: tagLimit }),
    ...(deleteTags.length > 0 && { deleteTags }),
  }
}

/**
 * Converts DTR's webhooks for Harbor.
 * They are created disabled, because Harbor sends a different payload, and sends it for the whole project.
 */
function convertWebhooks(
  webhooks: DtrSettings['webhooks'],
  project: string,
  repositories: readonly ProjectRepository[],
  reportUnmigrated: ReportUnmigrated,
): readonly Webhook[] {
  const eventsByUrl = new Map<string, Set<string>>()
  for (const { event, scope, url } of webhooks) {
    const covered = repositories.filter(
      ({ name }) => scope === '' || name === scope || name.startsWith(`${scope}/`),
    )
    if (covered.length === 0) continue
    const harborEvent = HARBOR_EVENTS[event]
    const subject = `${scope === '' ? 'all repositories' : scope}: webhook ${event} to ${formatWebhookHost(url)}`
    if (harborEvent === undefined) reportUnmigrated(`${subject}; Harbor has no such event`)
    else {
      eventsByUrl.set(url, (eventsByUrl.get(url) ?? new Set<string>()).add(harborEvent))
      if (covered.length < repositories.length)
        reportUnmigrated(`${subject} is limited to these; in Harbor it reports all of project ${project}`)
    }
  }
  return [...eventsByUrl].map(([url, events]) => ({ url, events: [...events].sort(), enabled: false }))
}

function listMirrorsThatHarborCanReplicate(
  { name, inProject, mirrors }: ProjectRepository,
  reportUnmigrated: ReportUnmigrated,
): readonly Mirror[] {
  return mirrors.flatMap(({ isSelective, ...mirror }) => {
    const keepsName = mirror.remoteRepository.split('/').at(-1) === inProject.split('/').at(-1)
    if (!isSelective && keepsName) return [{ repository: inProject, ...mirror }]
    const reason = isSelective
      ? 'it filters or renames tags'
      : "Harbor's replication cannot rename a repository"
    reportUnmigrated(
      `${name}: ${mirror.direction} mirror of ${mirror.url}/${mirror.remoteRepository}; ${reason}`,
    )
    return []
  })
}
