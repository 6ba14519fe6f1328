import { HARBOR_API, VENDOR_API } from '../../adapters/imageCopy/login.ts'
import { HARBOR_PAGE, withProjectsByName } from '../../adapters/imageCopy/harborApi.ts'
import { type CheckedRequest, discardBody, listEntries } from '../../adapters/imageCopy/requests.ts'
import { readList, readText } from '../../adapters/imageCopy/vendorApi.ts'
import { getProperty, parseJson, stringOrEmpty } from '../../os/text.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import { joinFirstNames } from '../../plan/collections.ts'
import type { Json } from '../../plan/step.ts'
import { formatWebhookHost } from '../../procedures/migrate/dtrOnlyFeatures.ts'
import {
  buildImmutabilityRule,
  buildHarborRetentionRules,
  listRepositoriesLackingHarborRule,
} from '../../procedures/migrate/harborRules.ts'
import {
  HARBOR_ROLES,
  type HarborProjects,
  type HarborRole,
  type Mirror,
  type ProjectSettings,
} from '../../procedures/migrate/harborSettings.ts'

/** A difference between the settings file and Harbor. If it has no `apply` function, a person must resolve it. */
export interface HarborChange {
  readonly title: string
  readonly apply?: () => Promise<unknown>
  /** Advice that is printed if Harbor refuses the change. */
  readonly help?: string
  /** True if this change creates a Harbor project. The project's remaining changes are planned again once it exists. */
  readonly createsProject?: true
}

interface Harbor {
  readonly get: (path: string) => Promise<Json | undefined>
  readonly list: (path: string) => Promise<readonly Json[]>
  readonly send: (method: 'POST' | 'PUT', path: string, json: object) => Promise<unknown>
}

/** A project from the settings file, together with its current state in Harbor. */
interface Project extends ProjectSettings {
  readonly name: string
  /** The project as Harbor's API returns it. Undefined if the project does not exist yet. */
  readonly current: Json | undefined
  readonly path: string
  /**
   * Repositories that exist in the Harbor project but are not in the settings file. Granting a role in the project, or changing
   * its visibility, would affect these repositories too.
   */
  readonly unlisted: readonly string[]
  /** Lists the project's resources of one kind, such as its members. Empty if the project does not exist in Harbor. */
  readonly list: (collection: string) => Promise<readonly Json[]>
}

/** Harbor's source of accounts. */
interface Directory {
  /** False if Harbor reports an authentication mode other than LDAP. */
  readonly isLdap: boolean
  /** The groups that Harbor knows already. */
  readonly groups: readonly Json[]
}

/** A Harbor role that the settings file grants to a user or a group. */
interface Membership {
  readonly name: string
  readonly role: HarborRole
  /** Harbor's entry, if the user or group is a member already. */
  readonly current: Json | undefined
  /** Identifies the user or group in requests to Harbor's API. */
  readonly entity: object
  readonly help: string
}

const MAX_NAMED_REPOSITORIES = 3

/** @see https://github.com/goharbor/harbor/blob/main/api/v2.0/swagger.yaml */
function createHarborClient(request: CheckedRequest): Harbor {
  const byName = withProjectsByName(request)
  return {
    get: async path =>
      parseJson(
        await (await byName(VENDOR_API, { method: 'GET', at: HARBOR_API + path }, [200])).body.text(),
      ),
    async list(path) {
      const entries: Json[] = []
      for await (const entry of listEntries(byName, VENDOR_API, `${HARBOR_API}${path}?${HARBOR_PAGE}`))
        entries.push(entry)
      return entries
    },
    send: (method, path, json) =>
      discardBody(
        byName(
          VENDOR_API,
          { method, at: HARBOR_API + path, json, ...(method === 'POST' && { isUnsafeToRetry: true }) },
          [200, 201],
        ),
      ),
  }
}

/** Compares the settings file with Harbor and returns the changes needed. Only reads, and never plans a deletion. */
export async function planHarborChanges(
  request: CheckedRequest,
  projects: HarborProjects,
): Promise<readonly HarborChange[]> {
  const harbor = createHarborClient(request)
  const existing = await harbor.list('/projects')
  const hasMirrors = Object.values(projects).some(({ mirrors = [] }) => mirrors.length > 0)
  const policies = hasMirrors ? await harbor.list('/replication/policies') : []
  const hasGroups = Object.values(projects).some(({ groups }) => groups !== undefined)
  const authMode = getProperty(await harbor.get('/systeminfo'), 'auth_mode') ?? 'ldap_auth'
  const directory = {
    isLdap: authMode === 'ldap_auth',
    groups: hasGroups ? await harbor.list('/usergroups') : [],
  }
  const changes: HarborChange[] = []
  for (const [name, settings] of Object.entries(projects)) {
    const current = existing.find(entry => getProperty(entry, 'name') === name)
    const path = `/projects/${name}`
    const list = async (collection: string) =>
      current === undefined ? [] : harbor.list(`${path}/${collection}`)
    const repositories = await list('repositories')
    const unlisted = repositories
      .map(entry => readText(entry, 'name'))
      .filter(fullName => !Object.hasOwn(settings.repositories ?? {}, fullName.slice(name.length + 1)))
    const project = { ...settings, name, current, path, unlisted, list }
    const projectChanges = [
      ...planProject(harbor, project),
      ...planDescriptions(harbor, project, repositories),
      ...(await planTagImmutabilityRule(harbor, project)),
      ...(await planRetention(harbor, project)),
      ...(await planWebhooks(harbor, project)),
      ...(settings.mirrors ?? []).flatMap(mirror => planMirror(harbor, name, mirror, policies)),
      // Change the project's members last, because that may reduce the permissions of the account that runbook is using.
      ...(await planMembers(harbor, project, directory)),
    ]
    changes.push(...projectChanges.map(change => ({ ...change, title: `${name}: ${change.title}` })))
  }
  return changes
}

function planProject(harbor: Harbor, project: Project): readonly HarborChange[] {
  const { name, current, path } = project
  const [isPublic, scans] = [project.public === true, project.scanOnPush === true]
  const visibility = isPublic ? 'public' : 'private'
  if (current === undefined) {
    const json = { project_name: name, metadata: { public: String(isPublic), auto_scan: String(scans) } }
    const title = `create the project, ${visibility}${scans ? ', with scan on push' : ''}`
    return [{ title, createsProject: true, apply: () => harbor.send('POST', '/projects', json) }]
  }
  const isSet = (key: string): boolean => getProperty(getProperty(current, 'metadata'), key) === 'true'
  const update = (metadata: object) => () => harbor.send('PUT', path, { metadata })
  const [unlistedRepository] = project.unlisted
  const changes: HarborChange[] = []
  if (project.public !== undefined && isSet('public') !== isPublic)
    changes.push(
      unlistedRepository === undefined
        ? { title: `make the project ${visibility}`, apply: update({ public: String(isPublic) }) }
        : {
            title: `the Harbor project should be ${visibility}, but that would also affect repository ${unlistedRepository}, which is not in the settings file`,
          },
    )
  if (scans && !isSet('auto_scan'))
    changes.push({ title: 'scan images on push', apply: update({ auto_scan: 'true' }) })
  return changes
}

function planDescriptions(
  harbor: Harbor,
  project: Project,
  existing: readonly Json[],
): readonly HarborChange[] {
  return Object.entries(project.repositories ?? {}).flatMap(([name, { description }]) => {
    // Skip repositories that do not exist in Harbor yet. Harbor creates one only when its first image is pushed.
    const current = existing.find(entry => getProperty(entry, 'name') === `${project.name}/${name}`)
    if (description === undefined || current === undefined) return []
    if (getProperty(current, 'description') === description) return []
    // Harbor's API requires slashes in a repository name to be URL-encoded twice.
    const path = `${project.path}/repositories/${encodeURIComponent(encodeURIComponent(name))}`
    return [
      { title: `set the description of ${name}`, apply: () => harbor.send('PUT', path, { description }) },
    ]
  })
}

async function planTagImmutabilityRule(harbor: Harbor, project: Project): Promise<readonly HarborChange[]> {
  const repositories = Object.entries(project.repositories ?? {})
  const immutableNames = repositories.filter(([, settings]) => settings.immutable).map(([name]) => name)
  if (immutableNames.length === 0) return []
  const wantedRule = buildImmutabilityRule(immutableNames)
  const names = listRepositoriesLackingHarborRule(wantedRule, await project.list('immutabletagrules'))
  if (names.length === 0) return []
  const apply = () => harbor.send('POST', `${project.path}/immutabletagrules`, buildImmutabilityRule(names))
  return [{ title: `make the tags of ${names.join(', ')} immutable`, apply }]
}

/**
 * Plans the creation of Harbor's tag retention policy. The policy gets no schedule, so it does not run by itself. It would
 * delete the wrong tags, because Harbor takes the day of the migration as the push date of every copied image.
 */
async function planRetention(
  harbor: Harbor,
  { repositories = {}, current }: Project,
): Promise<readonly HarborChange[]> {
  const { rules, unpruned } = buildHarborRetentionRules(repositories)
  if (rules.length === 0) return []
  const id = stringOrEmpty(getProperty(getProperty(current, 'metadata'), 'retention_id'))
  const hasPolicy = id !== ''
  const existingRules = hasPolicy ? readList(await harbor.get(`/retentions/${id}`), 'rules') : []
  const lacking = rules.flatMap(rule => listRepositoriesLackingHarborRule(rule, existingRules))
  const names = [...new Set(lacking)].join(', ')
  const ruleLimitNotice = `Harbor allows 15 retention rules, so ${unpruned.join(', ')} will not be pruned; give more repositories the same settings`
  const overflow = unpruned.length === 0 ? [] : [{ title: ruleLimitNotice }]
  if (names === '') return overflow
  if (hasPolicy) {
    const title = `the Harbor project already has a retention policy; add or correct the rules for repositories ${names}. A rule that keeps the latest images must not count untagged artifacts, or it deletes releases`
    return [{ title }, ...overflow]
  }
  const scope = { level: 'project', ref: getProperty(current, 'project_id') }
  const policy = { algorithm: 'or', rules, scope, trigger: { kind: 'Schedule', settings: { cron: '' } } }
  const title = `add tag retention rules for repositories ${names}, without scheduling them`
  return [{ title, apply: () => harbor.send('POST', '/retentions', policy) }, ...overflow]
}

const shortHash = (text: string): string => sha256Hex(text).slice(0, 8)

async function planWebhooks(
  harbor: Harbor,
  { webhooks = [], list, path }: Project,
): Promise<readonly HarborChange[]> {
  const existing = webhooks.length === 0 ? [] : await list('webhook/policies')
  return webhooks.flatMap(({ url, events, enabled = false }) => {
    const name = `dtr-${shortHash(url)}`
    const policy = { name, enabled, event_types: events, targets: [{ type: 'http', address: url }] }
    const title = `webhook to ${formatWebhookHost(url)} for ${events.join(', ')}, ${enabled ? 'enabled' : 'disabled'}`
    const current = existing.find(entry => getProperty(entry, 'name') === name)
    if (current === undefined)
      return [
        { title: `add a ${title}`, apply: () => harbor.send('POST', `${path}/webhook/policies`, policy) },
      ]
    if (!enabled || getProperty(current, 'enabled') === true) return []
    const entryPath = `${path}/webhook/policies/${JSON.stringify(getProperty(current, 'id'))}`
    const enable = () => harbor.send('PUT', entryPath, { ...(current as object), enabled })
    return [{ title: `change the ${title}`, apply: enable }]
  })
}

/** Plans a Harbor replication rule. The rule starts disabled, because the remote registry's password cannot be read from DTR. */
function planMirror(
  harbor: Harbor,
  project: string,
  mirror: Mirror,
  policies: readonly Json[],
): readonly HarborChange[] {
  const { direction, url, remoteRepository, ca, insecure } = mirror
  const local = `${project}/${mirror.repository}`
  const name = `dtr-${direction}-${local.replaceAll('/', '-')}-${shortHash(`${url}/${remoteRepository}`)}`
  if (policies.some(policy => getProperty(policy, 'name') === name)) return []
  const findEndpoint = async () =>
    (await harbor.list('/registries')).find(entry => getProperty(entry, 'url') === url)
  const apply = async (): Promise<void> => {
    if ((await findEndpoint()) === undefined)
      await harbor.send('POST', '/registries', {
        name: new URL(url).host.replace(':', '-'),
        url,
        type: 'docker-registry',
        ...(ca !== undefined && { ca_certificate: ca }),
        ...(insecure === true && { insecure }),
      })
    const endpoint = { id: getProperty(await findEndpoint(), 'id') }
    const [source, destination] = direction === 'pull' ? [remoteRepository, local] : [local, remoteRepository]
    await harbor.send('POST', '/replication/policies', {
      name,
      enabled: false,
      override: true,
      filters: [{ type: 'name', value: source }],
      dest_namespace: destination.split('/').slice(0, -1).join('/'),
      // In Harbor's API, -1 means: keep only the last part of the repository's path, and put it under the target namespace.
      dest_namespace_replace_count: -1,
      ...(direction === 'pull'
        ? {
            src_registry: endpoint,
            trigger: { type: 'scheduled', trigger_settings: { cron: '0 0 * * * *' } },
          }
        : { dest_registry: endpoint, trigger: { type: 'event_based' } }),
    })
  }
  const remote = `${direction === 'pull' ? 'from' : 'to'} ${new URL(url).host}/${remoteRepository}`
  const title = `add a replication rule for repository ${mirror.repository} ${remote}; the rule is disabled and has no credentials`
  return [{ title, apply }]
}

/** @see https://github.com/goharbor/harbor/blob/v2.13.5/src/controller/member/controller.go */
async function planMembers(
  harbor: Harbor,
  project: Project,
  directory: Directory,
): Promise<readonly HarborChange[]> {
  const { members = {}, groups = {}, list } = project
  const existing = Object.keys({ ...members, ...groups }).length === 0 ? [] : await list('members')
  const userChanges = Object.entries(members).flatMap(([username, role]) =>
    planMembership(harbor, project, {
      name: username,
      role,
      current: findUserMember(username, existing, directory),
      entity: { member_user: { username } },
      help: 'create the account in Harbor, or have its owner log in once',
    }),
  )
  const groupChanges = Object.entries(groups).flatMap(([dn, role]) => {
    const name = `the group ${dn}`
    if (!directory.isLdap)
      return [{ title: `add ${name} or its members as ${role}, because this Harbor does not use LDAP` }]
    return planMembership(harbor, project, {
      name,
      role,
      current: findGroupMember(dn, existing, directory),
      entity: { member_group: { ldap_group_dn: normalizeDn(dn) } },
      help: "check that Harbor's LDAP group base DN and group filter include this group",
    })
  })
  return [...userChanges, ...groupChanges]
}

/** Harbor's own user names are case-sensitive. LDAP names are not, and Harbor stores them as the directory spells them. */
function findUserMember(username: string, members: readonly Json[], { isLdap }: Directory): Json | undefined {
  const users = members.filter(entry => readText(entry, 'entity_type') === 'u')
  const exact = users.find(entry => readText(entry, 'entity_name') === username)
  if (exact !== undefined || !isLdap) return exact
  return users.find(entry => readText(entry, 'entity_name').toLowerCase() === username.toLowerCase())
}

/**
 * Finds the project member that stands for an LDAP group. Harbor lists such a member with the group's id and a name. That name is
 * the group's short name, or its distinguished name (DN) if the short name was already taken.
 */
function findGroupMember(dn: string, members: readonly Json[], { groups }: Directory): Json | undefined {
  const isDn = (text: string): boolean => normalizeDn(text) === normalizeDn(dn)
  const known = groups.find(group => isDn(readText(group, 'ldap_group_dn')))
  const entries = members.filter(entry => readText(entry, 'entity_type') === 'g')
  if (known === undefined) return entries.find(entry => isDn(readText(entry, 'entity_name')))
  return entries.find(entry => getProperty(entry, 'entity_id') === getProperty(known, 'id'))
}

/**
 * Normalizes an LDAP distinguished name (DN). Harbor stores a DN as the LDAP directory returns it, in lower case, and finds a
 * known group only by that exact text.
 */
const normalizeDn = (dn: string): string =>
  dn
    .trim()
    .toLowerCase()
    .replaceAll(/(?<!\\), +/g, ',')

function planMembership(
  harbor: Harbor,
  { path, unlisted }: Project,
  { name, role, current, entity, help }: Membership,
): readonly HarborChange[] {
  const roleIds: readonly unknown[] = Object.values(HARBOR_ROLES)
  const json = { role_id: HARBOR_ROLES[role] }
  const rise = roleIds.indexOf(json.role_id) - roleIds.indexOf(getProperty(current, 'role_id'))
  if (rise === 0) return []
  const title =
    current === undefined
      ? `add ${name} as ${role}`
      : `change ${name} from ${readText(current, 'role_name')} to ${role}`
  if (rise > 0 && unlisted.length > 0) return [{ title: `${title}; ${explainWhatRoleWouldOpen(unlisted)}` }]
  if (current === undefined)
    return [{ title, help, apply: () => harbor.send('POST', `${path}/members`, { ...json, ...entity }) }]
  const entryPath = `${path}/members/${JSON.stringify(getProperty(current, 'id'))}`
  return [{ title, apply: () => harbor.send('PUT', entryPath, json) }]
}

function explainWhatRoleWouldOpen(unlisted: readonly string[]): string {
  const named = joinFirstNames(unlisted, MAX_NAMED_REPOSITORIES)
  return `that would also grant access to ${named}, not listed in the settings file. To allow it, list them under 'repositories'`
}
