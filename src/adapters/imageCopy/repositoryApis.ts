import { stringOrEmpty } from '../../os/text.ts'
import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import type { RegistryConnection } from './connection.ts'
import { createDtrApi } from './dtrApi.ts'
import { createHarborApi } from './harborApi.ts'
import { type Challenge, HARBOR_API, NO_SCOPE } from './login.ts'
import { type CheckedRequest, hasStatus, listEntries } from './requests.ts'
import { PAGE_SIZE, type RepositoryApi, type VendorClient } from './vendorApi.ts'

/** Chooses the API for listing and creating repositories: the API of DTR or Harbor, or else the standard catalog API. */
export async function chooseRepositoryApi(
  { repositories, members, token }: OpenImageRegistry,
  connection: RegistryConnection,
  tokenService: Challenge | undefined,
  client: VendorClient,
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
