import { forEachConcurrently } from '../../adapters/imageCopy/concurrency.ts'
import { VENDOR_API } from '../../adapters/imageCopy/login.ts'
import { type CheckedRequest, hasStatus, listEntries } from '../../adapters/imageCopy/requests.ts'
import { readList } from '../../adapters/imageCopy/vendorApi.ts'
import { getProperty, parseJson, stringOrEmpty } from '../../os/text.ts'
import type { Json } from '../../plan/step.ts'
import {
  ACCESS_LEVELS,
  type DtrMirror,
  type DtrRepository,
  type DtrSettings,
  type Grant,
} from '../../procedures/migrate/harborSettings.ts'
import { RegistryError } from '../../run/images.ts'

const PARALLEL = 8

/**
 * Reads a list from DTR's API. If a path returns 404, the next path is tried. A refused request yields an empty list, and is
 * later reported to the user as data that could not be read.
 */
type FetchList = (subject: string, paths: readonly string[], member?: string) => Promise<readonly Json[]>

/**
 * Returns who should get the permissions of a DTR team, or of an organization's owners.
 * For a team that is synced with LDAP, that is the LDAP group. For any other team, it is the current members.
 */
type ReadHolders = (
  team: string,
  syncPath: string,
  members: readonly Json[],
) => Promise<readonly Omit<Grant, 'level'>[]>

const isActive = (account: Json | undefined): boolean => getProperty(account, 'isActive') !== false

const getString = (value: Json | undefined, ...path: readonly string[]): string =>
  stringOrEmpty(path.reduce<Json | undefined>((inner, name) => getProperty(inner, name), value))

/** Reads DTR's repositories, permissions and policies, and the user accounts, which DTR serves on behalf of UCP. */
export async function readDtrSettings(request: CheckedRequest): Promise<DtrSettings> {
  const unread = new Set<string>()
  const fetchList: FetchList = async (subject, [path = '', ...otherPaths], member) => {
    const entries: Json[] = []
    try {
      for await (const entry of listEntries(request, VENDOR_API, `${path}?pageSize=500&limit=500`, member))
        entries.push(entry)
    } catch (error) {
      if (hasStatus(error, 404) && otherPaths.length > 0) return fetchList(subject, otherPaths, member)
      if (!(error instanceof RegistryError) || error.status === undefined || subject === 'repositories')
        throw error
      unread.add(`${subject}; DTR answers ${String(error.status)}`)
    }
    return entries
  }
  const searches: DtrSettings['searches'][number][] = []
  const readHolders: ReadHolders = async (team, syncPath, members) => {
    const sync = await request(VENDOR_API, { method: 'GET', at: syncPath }, [200]).then(
      async reply => parseJson(await reply.body.text()),
      (error: unknown) => {
        if (!(error instanceof RegistryError) || error.status === undefined) throw error
        return void unread.add(`LDAP groups of teams and owners; DTR answers ${String(error.status)}`)
      },
    )
    const names = members.map(entry => getString(entry, 'member', 'name'))
    const isSynced = getProperty(sync, 'enableSync') === true
    if (isSynced && getProperty(sync, 'selectGroupMembers') === true) {
      const through = `${team} (now ${names.join(', ') || 'nobody'})`
      return [{ holder: getString(sync, 'groupDN'), isGroup: true, through }]
    }
    if (isSynced) searches.push({ team, filter: getString(sync, 'searchFilter') })
    return names.map(holder => ({ holder, through: team }))
  }
  const entries = await fetchList('repositories', ['/api/v0/repositories'], 'repositories')
  const organizations = entries.filter(entry => getString(entry, 'namespaceType') === 'organization')
  const grants = new Map<string, Grant[]>()
  const addGrant = (scope: string, grant: Grant) => grants.set(scope, [...(grants.get(scope) ?? []), grant])
  const organizationNames = new Set(organizations.map(entry => getString(entry, 'namespace')))
  await forEachConcurrently(organizationNames, PARALLEL, organization =>
    readGrants(organization, fetchList, readHolders, addGrant),
  )
  const repositories: DtrRepository[] = []
  await forEachConcurrently(entries, PARALLEL, async entry => {
    const namespace = getString(entry, 'namespace')
    const name = `${namespace}/${getString(entry, 'name')}`
    const owner: Grant = { holder: namespace, level: 'admin', through: `owner of ${namespace}` }
    repositories.push({
      name,
      description: getString(entry, 'shortDescription'),
      isPublic: getString(entry, 'visibility') === 'public',
      scansOnPush: getProperty(entry, 'scanOnPush') === true,
      isImmutable: getProperty(entry, 'immutableTags') === true,
      tagLimit: Number(getProperty(entry, 'tagLimit') ?? 0),
      grants:
        getString(entry, 'namespaceType') === 'user'
          ? [owner]
          : [namespace, name].flatMap(scope => grants.get(scope) ?? []),
      ...(await readPolicies(name, fetchList)),
    })
  })
  const webhooks = (await fetchList('webhooks', ['/api/v0/webhooks']))
    .filter(hook => getProperty(hook, 'inactive') !== true)
    .map(hook => ({
      event: getString(hook, 'type'),
      scope: getString(hook, 'key'),
      url: getString(hook, 'endpoint'),
    }))
  const administrators = (await fetchList('administrators', ['/enzi/v0/accounts'], 'accounts'))
    .filter(account => getProperty(account, 'isAdmin') === true && isActive(account))
    .map(account => getString(account, 'name'))
  searches.sort((a, b) => (a.team < b.team ? -1 : 1))
  return { repositories, webhooks, administrators, searches, unread: [...unread].sort() }
}

/** Calls `add` for each permission granted in a DTR organization, whether on one repository or on the whole organization. */
async function readGrants(
  organization: string,
  fetchList: FetchList,
  readHolders: ReadHolders,
  add: (scope: string, grant: Grant) => void,
): Promise<void> {
  const account = `/accounts/${encodeURIComponent(organization)}`
  const readMembers = async (subject: string, path: string): Promise<readonly Json[]> =>
    (await fetchList(subject, [`/enzi/v0${path}/members`], 'members')).filter(entry =>
      isActive(getProperty(entry, 'member')),
    )
  const accounts = await readMembers('owners of organizations', account)
  const owners = accounts.filter(entry => getProperty(entry, 'isAdmin') === true)
  const ownerSyncPath = `/enzi/v0${account}/adminMemberSyncConfig`
  for (const owner of await readHolders(`owner of ${organization}`, ownerSyncPath, owners))
    add(organization, { ...owner, level: 'admin' })
  const namespacePath = `/api/v0/repositoryNamespaces/${organization}/teamAccess`
  const namespaceRights = await fetchList(
    'rights of teams to whole organizations',
    [namespacePath],
    'teamAccessList',
  )
  for (const team of await fetchList('teams', [`/enzi/v0${account}/teams`], 'teams')) {
    const teamPath = `${account}/teams/${encodeURIComponent(getString(team, 'name'))}`
    const members = await readMembers('members of teams', teamPath)
    const teamId = getProperty(team, 'id')
    const accessPath = `/api/v0${teamPath}/repositoryAccess`
    const rights = [
      ...namespaceRights.filter(right => getProperty(getProperty(right, 'team'), 'id') === teamId),
      ...(await fetchList('rights of teams', [accessPath], 'repositoryAccessList')),
    ]
    if (rights.length === 0) continue
    const title = `team ${organization}/${getString(team, 'name')}`
    const holders = await readHolders(title, `/enzi/v0${teamPath}/memberSyncConfig`, members)
    for (const right of rights) {
      const level = ACCESS_LEVELS.find(name => name === getString(right, 'accessLevel'))
      const repository = getProperty(right, 'repository')
      const scope =
        repository === undefined ? organization : `${organization}/${getString(repository, 'name')}`
      if (level) for (const holder of holders) add(scope, { ...holder, level })
    }
  }
}

async function readPolicies(
  repository: string,
  fetchList: FetchList,
): Promise<Pick<DtrRepository, 'pruning' | 'mirrors' | 'promotions'>> {
  const readEnabled = async (subject: string, ...names: readonly string[]): Promise<readonly Json[]> => {
    const paths = names.map(name => `/api/v0/repositories/${repository}/${name}`)
    const policies = await fetchList(subject, paths)
    return policies.filter(policy => getProperty(policy, 'enabled') !== false)
  }
  const toMirror = (direction: DtrMirror['direction'], policy: Json): DtrMirror => ({
    direction,
    url: getString(policy, 'remoteHost').replace(/\/+$/, ''),
    remoteRepository: getString(policy, 'remoteRepository'),
    ...(getString(policy, 'remoteCA') !== '' && { ca: getString(policy, 'remoteCA') }),
    ...(getProperty(policy, 'skipTLSVerification') === true && { insecure: true }),
    isSelective:
      readList(policy, 'rules').length > 0 || !['', '%n'].includes(getString(policy, 'tagTemplate')),
  })
  return {
    pruning: (await readEnabled('pruning policies', 'pruningPolicies')).map(policy =>
      readList(policy, 'rules').map(rule => ({
        field: getString(rule, 'field'),
        operator: getString(rule, 'operator'),
        values: readList(rule, 'values').map(value => stringOrEmpty(value)),
      })),
    ),
    mirrors: [
      ...(await readEnabled('pull mirrors', 'pollMirroringPolicies')).map(policy => toMirror('pull', policy)),
      ...(await readEnabled('push mirrors', 'pushMirroringPolicies', 'mirroringPolicies')).map(policy =>
        toMirror('push', policy),
      ),
    ],
    promotions: (await readEnabled('promotion policies', 'promotionPolicies')).map(policy =>
      getString(policy, 'targetRepository'),
    ),
  }
}
