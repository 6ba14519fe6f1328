import { getProperty, stringOrEmpty } from '../../os/text.ts'
import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import type { RegistryConnection } from './connection.ts'
import { VENDOR_API } from './login.ts'
import { type CheckedRequest, discardBody, hasStatus, listEntries } from './requests.ts'

/** Lists and creates repositories. Each registry vendor has its own API for this. */
export interface RepositoryApi {
  readonly vendor: 'DTR' | 'Harbor' | 'other'
  /** Lists all repository names, such as 'team/app'. */
  readonly list: () => AsyncIterable<string>
  /**
   * Returns false if the repository is known to be missing. Ask this before reading from a repository: DTR and Harbor answer
   * such a read with a misleading 401 if the repository is missing.
   */
  readonly mayExist: (repository: string) => Promise<boolean>
  /** Creates what the registry requires before the first push, such as a repository or project, with private visibility. */
  readonly prepare: (repository: string) => Promise<void>
}

export const PAGE_SIZE = 500
export const HARBOR_API = '/api/v2.0'
/** Requests the largest page size that Harbor's API allows. */
export const HARBOR_PAGE = 'page_size=100'

/** Chooses the API for listing and creating a registry's repositories: DTR's, Harbor's or the standard catalog API. */
export async function chooseRepositoryApi(
  { repositories, members }: OpenImageRegistry,
  connection: RegistryConnection,
  request: CheckedRequest,
): Promise<RepositoryApi> {
  if (repositories !== undefined) return createDtrApi(request, repositories)
  if (members.length > 0) return createCatalogApi(request)
  const reply = await connection.call({ method: 'GET', at: `${HARBOR_API}/ping`, waitMs: 5000 })
  const isHarbor = /^"?Pong"?\s*$/.test(await reply.body.text()) && reply.status === 200
  return isHarbor ? createHarborApi(request) : createCatalogApi(request)
}

function createCatalogApi(request: CheckedRequest): RepositoryApi {
  return {
    vendor: 'other',
    async *list() {
      try {
        const path = `/v2/_catalog?n=${String(PAGE_SIZE)}`
        for await (const name of listEntries(request, 'all', path, 'repositories')) yield stringOrEmpty(name)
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

function createDtrApi(request: CheckedRequest, path: string): RepositoryApi {
  const mayExist = async (repository: string): Promise<boolean> =>
    (await discardBody(request(VENDOR_API, { method: 'GET', at: `${path}/${repository}` }, [200, 404])))
      .status === 200
  return {
    vendor: 'DTR',
    async *list() {
      const first = `${path}?pageSize=${String(PAGE_SIZE)}`
      for await (const entry of listEntries(request, VENDOR_API, first, 'repositories'))
        yield ['namespace', 'name'].map(member => stringOrEmpty(getProperty(entry, member))).join('/')
    },
    mayExist,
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
 * only administrators list its catalog, and accepts pushes only into an existing project.
 */
function createHarborApi(request: CheckedRequest): RepositoryApi {
  const knownProjects = new Set<string>()
  const getProject = (repository: string): string => repository.split('/')[0] ?? ''
  const mayExist = async (repository: string): Promise<boolean> => {
    const project = getProject(repository)
    if (knownProjects.has(project)) return true
    const at = `${HARBOR_API}/projects?project_name=${project}`
    const { status } = await discardBody(request(VENDOR_API, { method: 'HEAD', at }, [200, 404]))
    if (status === 200) knownProjects.add(project)
    return status === 200
  }
  return {
    vendor: 'Harbor',
    async *list() {
      for await (const entry of listEntries(request, VENDOR_API, `${HARBOR_API}/repositories?${HARBOR_PAGE}`))
        yield stringOrEmpty(getProperty(entry, 'name'))
    },
    mayExist,
    async prepare(repository) {
      if (await mayExist(repository)) return
      const json = { project_name: getProject(repository), metadata: { public: 'false' } }
      await discardBody(
        request(VENDOR_API, { method: 'POST', at: `${HARBOR_API}/projects`, json }, [201, 409]),
      )
    },
  }
}
