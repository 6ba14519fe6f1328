/**
 * Client for Harbor's management API. Harbor's source shows which results each list endpoint returns to which accounts:
 * @see https://github.com/goharbor/harbor/tree/v2.13.0/src/server/v2.0/handler
 */
import { getProperty, parseJson } from '../../os/text.ts'
import type { Json } from '../../plan/step.ts'
import { findHarborNameProblem, getNamespace } from '../../products/repositoryNames.ts'
import { RegistryError } from '../../run/images.ts'
import { cacheByKey } from './concurrency.ts'
import { HARBOR_API, HARBOR_LOGIN_HELP, VENDOR_API } from './login.ts'
import { isDigest } from './manifest.ts'
import { type CheckedRequest, discardBody, fallBackOnStatus, hasStatus, listEntries } from './requests.ts'
import {
  readList,
  readOptionalList,
  readText,
  type Replication,
  type RepositoryApi,
  type VendorClient,
} from './vendorApi.ts'

/** Requests the largest page size that Harbor's API allows. */
export const HARBOR_PAGE = 'page_size=100'

/**
 * Lists repositories and creates projects through Harbor's own API. The standard registry API is not enough: Harbor lets only
 * administrators list its catalog, and accepts pushes only into an existing project. We use the list endpoints that accept an
 * OIDC user's CLI secret. Harbor's other list endpoints would treat that user as anonymous, and silently omit private projects.
 */
export function createHarborApi(client: VendorClient, hasToken: boolean): RepositoryApi {
  const { request } = client
  const existingProjects = new Set<string>()
  const listedProjects = new Set<string>()
  const checkedProjects = new Set<string>()
  const formatArtifactsPath = (repository: string): string => {
    const [project = '', ...rest] = repository.split('/')
    return `${HARBOR_API}/projects/${project}/repositories/${encodeURIComponent(encodeURIComponent(rest.join('/')))}/artifacts`
  }
  /** Checks whether a project exists. Returns undefined if Harbor rejects our credentials for this query. */
  const hasProject = async (project: string): Promise<boolean | undefined> => {
    if (listedProjects.has(project) || existingProjects.has(project)) return true
    const status = await fetchProjectHttpStatus(request, project)
    if (status === 200) existingProjects.add(project)
    return status === 401 ? undefined : status === 200
  }
  /**
   * Looks up a project in Harbor's project list, which requires no permission and includes all public projects. Fetching the
   * project directly would need a permission that robot accounts often lack. Returns null if the project is not in the list,
   * and undefined if the list cannot be read.
   */
  const findProject = cacheByKey(async project => {
    const similar = await readOptionalList(client, `${HARBOR_API}/projects?name=${project}&${HARBOR_PAGE}`)
    return similar && (similar.find(entry => readText(entry, 'name') === project) ?? null)
  })
  const listMembers = cacheByKey(async project => {
    if (!(await findProject(project))) return []
    const members = await readOptionalList(
      { ...client, request: withProjectsByName(request) },
      `${HARBOR_API}/projects/${project}/members?${HARBOR_PAGE}`,
    )
    // Leave out Harbor's built-in `admin` account, which can pull every image whether or not it is a project member.
    return (members ?? []).map(member => readText(member, 'entity_name')).filter(name => name !== 'admin')
  })
  const listArtifacts = (repository: string, warning?: string) =>
    readOptionalList(client, `${formatArtifactsPath(repository)}?${HARBOR_PAGE}`, warning)
  return {
    vendor: 'Harbor',
    async *list(onUnlisted) {
      if (hasToken) await requireHarborApiLogin(request)
      const readOverallList = cacheByKey(path => readOptionalList(client, path))
      for await (const entry of listEntries(request, VENDOR_API, `${HARBOR_API}/projects?${HARBOR_PAGE}`)) {
        const project = readText(entry, 'name')
        listedProjects.add(project)
        const names = await listProjectRepositories(request, entry, readOverallList)
        if (names === undefined) onUnlisted?.(project)
        else yield* names
      }
    },
    isNamespaceHiddenFromLogin: async project =>
      !listedProjects.has(project) && (await hasProject(project)) !== false,
    mayExist: async repository => (await hasProject(getNamespace(repository))) !== false,
    async prepare(repository) {
      const project = getNamespace(repository)
      const exists = await hasProject(project)
      if (exists === true) return
      const json = { project_name: project, metadata: { public: 'false' } }
      await discardBody(
        request(VENDOR_API, { method: 'POST', at: `${HARBOR_API}/projects`, json }, [201, 409]),
      ).catch((error: unknown) => {
        // Ignore a permission error if we could not look up the project, because it may already exist. If not, the push will
        // fail.
        if (exists === false || !hasStatus(error, 401, 403)) throw error
      })
    },
    async readSettings(repository) {
      const project = await findProject(getNamespace(repository))
      if (project === undefined) return {}
      if (project === null) return { isPublic: false }
      return {
        isPublic: /^(true|1)$/i.test(readText(getProperty(project, 'metadata'), 'public')),
        isProxyCache: Number(getProperty(project, 'registry_id')) > 0,
      }
    },
    listReaders: repository => listMembers(getNamespace(repository)),
    async warnIfUnlistable(repository) {
      const project = getNamespace(repository)
      if (checkedProjects.has(project)) return
      checkedProjects.add(project)
      if (!(await findProject(project))) return
      const at = `${formatArtifactsPath(repository)}?page_size=1`
      await discardBody(request(VENDOR_API, { method: 'GET', at }, [200, 404])).catch((error: unknown) => {
        if (!hasStatus(error, 401, 403)) throw error
        client.warn(
          `this login may not list the images of project ${project} (status ${String(error.status)}), which \`migrate back\` requires; a robot account needs the permissions 'List Repository' and 'List Artifact'`,
        )
      })
    },
    async listReplications() {
      const policies = await readOptionalList(client, `${HARBOR_API}/replication/policies?${HARBOR_PAGE}`)
      return (policies ?? []).flatMap(parseActiveReplication)
    },
    async listPushes(repository) {
      const artifacts = ((await listArtifacts(repository)) ?? []).filter(entry =>
        isDigest(readText(entry, 'digest')),
      )
      return new Map(
        artifacts.flatMap(entry =>
          readList(entry, 'tags').map(tag => [
            readText(tag, 'name'),
            { digest: readText(entry, 'digest'), atMs: Date.parse(readText(tag, 'push_time')) },
          ]),
        ),
      )
    },
    async listAllDigests(repository) {
      const artifacts = await listArtifacts(repository, 'Harbor does not list its untagged images')
      const listChildren = (entry: Json) =>
        readList(entry, 'references').map(child => readText(child, 'child_digest'))
      return artifacts?.flatMap(entry => [readText(entry, 'digest'), ...listChildren(entry)]).filter(isDigest)
    },
    async findBlockedDigest(repository, reference) {
      const at = `${formatArtifactsPath(repository)}/${reference}`
      const text = await request(VENDOR_API, { method: 'GET', at }, [200]).then(
        reply => reply.body.text(),
        () => '',
      )
      const digest = getProperty(parseJson(text), 'digest')
      if (isDigest(digest)) return digest
      throw new RegistryError(
        `a policy of Harbor's project ${getNamespace(repository)} blocks images that are unscanned, vulnerable or unsigned, so the digest cannot be compared`,
        'turn the policy off during the migration, or use a robot account that may read artifacts',
        { status: 412 },
      )
    },
    findNameProblem: findHarborNameProblem,
  }
}

/**
 * Lists the repositories of a Harbor project. A robot account without the permission 'List Repository' cannot do that directly,
 * so we fall back to filtering Harbor's list of all repositories. That list may be incomplete, so we check the result against
 * the project's `repo_count`.
 * @returns undefined if our account cannot get a complete list
 */
async function listProjectRepositories(
  request: CheckedRequest,
  project: Json,
  readOverallList: (path: string) => Promise<readonly Json[] | undefined>,
): Promise<readonly string[] | undefined> {
  const name = readText(project, 'name')
  const names: string[] = []
  try {
    const path = `${HARBOR_API}/projects/${name}/repositories?${HARBOR_PAGE}`
    for await (const entry of listEntries(request, VENDOR_API, path)) names.push(readText(entry, 'name'))
    return names
  } catch (error) {
    if (!hasStatus(error, 401, 403, 404)) throw error
  }
  const found = ((await readOverallList(`${HARBOR_API}/repositories?${HARBOR_PAGE}`)) ?? [])
    .map(entry => readText(entry, 'name'))
    .filter(repository => getNamespace(repository) === name)
  return found.length >= Number(getProperty(project, 'repo_count')) ? found : undefined
}

/**
 * Parses a Harbor replication rule. Returns an empty array if the rule is disabled or has a manual trigger. In a rule's source
 * and destination, the registry id 0 means this Harbor itself.
 */
function parseActiveReplication(policy: Json): readonly Replication[] {
  const trigger = readText(getProperty(policy, 'trigger'), 'type')
  if (getProperty(policy, 'enabled') !== true || trigger === 'manual') return []
  const isPull = Number(getProperty(getProperty(policy, 'src_registry'), 'id')) > 0
  const url = readText(getProperty(policy, isPull ? 'src_registry' : 'dest_registry'), 'url')
  return [{ name: readText(policy, 'name'), direction: isPull ? 'pull' : 'push', url }]
}

/** Without this header, Harbor treats an all-digit project name as a project id. */
export function withProjectsByName(request: CheckedRequest): CheckedRequest {
  return (scope, call, statuses) =>
    request(scope, { ...call, headers: { 'x-is-resource-name': 'true' } }, statuses)
}

function fetchProjectHttpStatus(request: CheckedRequest, project: string): Promise<number> {
  const at = `${HARBOR_API}/projects?project_name=${project}`
  const response = discardBody(request(VENDOR_API, { method: 'HEAD', at }, [200, 404]))
  return response.then(({ status }) => status, fallBackOnStatus([401], 401))
}

/**
 * Throws if Harbor's API rejects our token. The list endpoints do not report a bad token, but treat the caller as anonymous, so
 * this check uses a different endpoint.
 */
export async function requireHarborApiLogin(request: CheckedRequest): Promise<void> {
  if ((await fetchProjectHttpStatus(request, 'library')) !== 401) return
  const message = "Harbor's API does not accept this token, and would hide private projects"
  throw new RegistryError(message, HARBOR_LOGIN_HELP, { isGeneral: true })
}
