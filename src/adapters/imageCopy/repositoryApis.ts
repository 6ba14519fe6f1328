import { getProperty, parseJson, stringOrEmpty } from '../../os/text.ts'
import type { Json } from '../../plan/step.ts'
import { findHarborNameProblem } from '../../products/repositoryNames.ts'
import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import type { RegistryConnection } from './connection.ts'
import { type Challenge, HARBOR_API, HARBOR_LOGIN_HELP, NO_SCOPE, VENDOR_API } from './login.ts'
import { isDigest } from './manifest.ts'
import { type CheckedRequest, discardBody, hasStatus, listEntries } from './requests.ts'

/** Lists and creates repositories. Each registry vendor has its own API for this. */
export interface RepositoryApi {
  readonly vendor: 'DTR' | 'Harbor' | 'Gitea' | 'other'
  /** Lists all repository names, such as 'team/app'. */
  readonly list: () => AsyncIterable<string>
  /**
   * Returns false if the repository is known to be missing. Ask this before reading from a repository: DTR and Harbor answer
   * such a read with a misleading 401 if the repository is missing.
   */
  readonly mayExist: (repository: string) => Promise<boolean>
  /** Creates what the registry requires before the first push, such as a repository or project, with private visibility. */
  readonly prepare: (repository: string) => Promise<void>
  /** Lists the digests of a repository's tags, a page at a time. A tag that the result lacks has to be asked for. */
  readonly listTagDigests?: (repository: string) => Promise<ReadonlyMap<string, string>>
  /** Lists the digests of a repository's images, including those without a tag. */
  readonly listAllDigests?: (repository: string) => Promise<readonly string[]>
  /** Returns the digest of an image that exists, but that a policy keeps clients from pulling. */
  readonly findBlockedDigest?: (repository: string, reference: string) => Promise<string>
  /** Says why the registry cannot have a repository of this name, if so. */
  readonly findNameProblem?: (repository: string) => string | undefined
}

interface Client {
  readonly request: CheckedRequest
  readonly warn: (text: string) => void
}

export const PAGE_SIZE = 500
/** Requests the largest page size that Harbor's API allows. */
export const HARBOR_PAGE = 'page_size=100'

/** Chooses the API for listing and creating a registry's repositories: DTR's, Harbor's or the standard catalog API. */
export async function chooseRepositoryApi(
  { repositories, members, token }: OpenImageRegistry,
  connection: RegistryConnection,
  tokenService: Challenge | undefined,
  client: Client,
): Promise<RepositoryApi> {
  if (repositories !== undefined) return createDtrApi(client, repositories)
  const catalog = createCatalogApi(client.request)
  if (members.length > 0) return catalog
  if (tokenService?.service === 'container_registry' && tokenService.realm.endsWith('/v2/token'))
    return { ...catalog, vendor: 'Gitea' }
  const reply = await connection.call({ method: 'GET', at: `${HARBOR_API}/ping`, waitMs: 5000 })
  const isHarbor = /^"?Pong"?\s*$/.test(await reply.body.text()) && reply.status === 200
  return isHarbor ? createHarborApi(client, token !== undefined) : catalog
}

/** Reads a list of a vendor's API. A list that this version lacks, or this login may not read, is empty and gives a warning. */
async function readOptionalList(
  { request, warn }: Client,
  path: string,
  warning?: string,
): Promise<readonly Json[]> {
  const entries: Json[] = []
  try {
    for await (const entry of listEntries(request, VENDOR_API, path)) entries.push(entry)
  } catch (error) {
    if (!hasStatus(error, 200, 400, 401, 403, 404, 405)) throw error
    if (warning !== undefined) warn(`${warning} (status ${String(error.status)})`)
  }
  return entries
}

const readText = (entry: Json, name: string): string => stringOrEmpty(getProperty(entry, name))

function readList(entry: Json, name: string): readonly Json[] {
  const list = getProperty(entry, name)
  return Array.isArray(list) ? (list as readonly Json[]) : []
}

function createCatalogApi(request: CheckedRequest): RepositoryApi {
  return {
    vendor: 'other',
    async *list() {
      try {
        const path = `/v2/_catalog?n=${String(PAGE_SIZE)}`
        for await (const name of listEntries(request, NO_SCOPE, path, 'repositories'))
          yield stringOrEmpty(name)
      } catch (error) {
        if (!hasStatus(error, 401, 403, 404, 405)) throw error
        const help =
          'this registry does not list its repositories for this login; name them: --only team/app,team/web'
        throw new RegistryError(error.message, help, { isGeneral: true })
      }
    },
    mayExist: () => Promise.resolve(true),
    prepare: () => Promise.resolve(),
  }
}

/** @see https://github.com/goharbor/harbor/tree/main/src/pkg/reg/adapter/dtr for the list of tags */
function createDtrApi(client: Client, path: string): RepositoryApi {
  const { request } = client
  const listed = new Set<string>()
  const page = `pageSize=${String(PAGE_SIZE)}`
  const mayExist = async (repository: string): Promise<boolean> =>
    listed.has(repository) ||
    (await discardBody(request(VENDOR_API, { method: 'GET', at: `${path}/${repository}` }, [200, 404])))
      .status === 200
  return {
    vendor: 'DTR',
    async *list() {
      for await (const entry of listEntries(request, VENDOR_API, `${path}?${page}`, 'repositories')) {
        const name = `${readText(entry, 'namespace')}/${readText(entry, 'name')}`
        listed.add(name)
        yield name
      }
    },
    mayExist,
    async listTagDigests(repository) {
      const tags = await readOptionalList(client, `${path}/${repository}/tags?${page}`)
      const pairs = tags.map(tag => [readText(tag, 'name'), readText(tag, 'digest')] as const)
      return new Map(pairs.filter(([, digest]) => isDigest(digest)))
    },
    async listAllDigests(repository) {
      const warning = 'DTR does not list its images without a tag'
      const manifests = await readOptionalList(client, `${path}/${repository}/manifests?${page}`, warning)
      return manifests.map(manifest => readText(manifest, 'digest')).filter(isDigest)
    },
    async prepare(repository) {
      if (await mayExist(repository)) return
      const [namespace = '', ...rest] = repository.split('/')
      const json = { name: rest.join('/'), visibility: 'private' }
      await discardBody(request(VENDOR_API, { method: 'POST', at: `${path}/${namespace}`, json }, [200, 201]))
    },
  }
}

/**
 * Lists repositories and creates projects through Harbor's own API. The standard registry API is not enough: Harbor lets
 * only administrators list its catalog, and accepts pushes only into an existing project. The lists are those that also take
 * an OIDC user's CLI secret; the others would treat that user as anonymous, and silently leave out private projects.
 */
function createHarborApi(client: Client, hasToken: boolean): RepositoryApi {
  const { request } = client
  const knownProjects = new Set<string>()
  const getProject = (repository: string): string => repository.split('/')[0] ?? ''
  const formatArtifactsPath = (repository: string): string => {
    const [project = '', ...rest] = repository.split('/')
    return `${HARBOR_API}/projects/${project}/repositories/${encodeURIComponent(encodeURIComponent(rest.join('/')))}/artifacts`
  }
  /** Returns undefined if Harbor does not tell this login. */
  const hasProject = async (project: string): Promise<boolean | undefined> => {
    if (knownProjects.has(project)) return true
    const status = await askHarborForProject(request, project)
    if (status === 200) knownProjects.add(project)
    return status === 401 ? undefined : status === 200
  }
  const listArtifacts = (repository: string, warning?: string) =>
    readOptionalList(client, `${formatArtifactsPath(repository)}?${HARBOR_PAGE}`, warning)
  return {
    vendor: 'Harbor',
    async *list() {
      if (hasToken) await requireHarborApiLogin(request)
      for await (const entry of listEntries(request, VENDOR_API, `${HARBOR_API}/projects?${HARBOR_PAGE}`)) {
        const project = readText(entry, 'name')
        knownProjects.add(project)
        const path = `${HARBOR_API}/projects/${project}/repositories?${HARBOR_PAGE}`
        const warning = `Harbor does not list the repositories of project ${project}, so they are not copied`
        for (const repository of await readOptionalList(client, path, warning))
          yield readText(repository, 'name')
      }
    },
    mayExist: async repository => (await hasProject(getProject(repository))) !== false,
    async prepare(repository) {
      const project = getProject(repository)
      const exists = await hasProject(project)
      if (exists === true) return
      const json = { project_name: project, metadata: { public: 'false' } }
      await discardBody(
        request(VENDOR_API, { method: 'POST', at: `${HARBOR_API}/projects`, json }, [201, 409]),
      ).catch((error: unknown) => {
        // The project may exist, and the push will tell.
        if (exists === false || !hasStatus(error, 401, 403)) throw error
      })
    },
    async listTagDigests(repository) {
      const artifacts = (await listArtifacts(repository)).filter(entry => isDigest(readText(entry, 'digest')))
      return new Map(
        artifacts.flatMap(entry =>
          readList(entry, 'tags').map(tag => [readText(tag, 'name'), readText(entry, 'digest')]),
        ),
      )
    },
    async listAllDigests(repository) {
      const artifacts = await listArtifacts(repository, 'Harbor does not list its images without a tag')
      const listChildren = (entry: Json) =>
        readList(entry, 'references').map(child => readText(child, 'child_digest'))
      return artifacts.flatMap(entry => [readText(entry, 'digest'), ...listChildren(entry)]).filter(isDigest)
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
        `a policy of Harbor's project ${getProject(repository)} blocks images that are unscanned, vulnerable or unsigned, so the digest cannot be compared`,
        'turn the policy off during the migration, or use a robot account that may read artifacts',
        { status: 412 },
      )
    },
    findNameProblem: findHarborNameProblem,
  }
}

async function askHarborForProject(request: CheckedRequest, project: string): Promise<number> {
  try {
    const at = `${HARBOR_API}/projects?project_name=${project}`
    return (await discardBody(request(VENDOR_API, { method: 'HEAD', at }, [200, 404]))).status
  } catch (error) {
    if (hasStatus(error, 401)) return 401
    throw error
  }
}

/** Harbor's lists answer a token that they do not take as if nobody had logged in, so another call has to tell. */
export async function requireHarborApiLogin(request: CheckedRequest): Promise<void> {
  if ((await askHarborForProject(request, 'library')) === 401)
    throw new RegistryError(
      "Harbor's API does not take this token, and would hide private projects",
      HARBOR_LOGIN_HELP,
      {
        isGeneral: true,
      },
    )
}
