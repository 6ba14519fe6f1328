import { parseDocument } from 'yaml'
import { getProperty, objectOrEmpty, parseJson } from '../../os/text.ts'
import type { Json } from '../../plan/step.ts'
import { RegistryError } from '../../run/images.ts'
import { VENDOR_API } from './login.ts'
import { isDigest } from './manifest.ts'
import { type CheckedRequest, discardBody, listEntries } from './requests.ts'
import {
  PAGE_SIZE,
  readList,
  readOptionalList,
  readText,
  type RepositoryApi,
  type RepositorySettings,
  type VendorClient,
} from './vendorApi.ts'

/**
 * Lists and creates repositories through DTR's own API.
 * @see https://github.com/goharbor/harbor/tree/main/src/pkg/reg/adapter/dtr for how Harbor lists DTR's repositories and tags
 */
export function createDtrApi(client: VendorClient, path: string): RepositoryApi {
  const { request } = client
  const known = new Map<string, RepositorySettings>()
  const page = `pageSize=${String(PAGE_SIZE)}`
  const remember = (repository: string, entry: Json | undefined): void =>
    void known.set(repository, {
      isPublic: readText(entry, 'visibility') === 'public',
      tagLimit: Number(getProperty(entry, 'tagLimit') ?? 0),
    })
  const mayExist = async (repository: string): Promise<boolean> => {
    if (known.has(repository)) return true
    const reply = await request(VENDOR_API, { method: 'GET', at: `${path}/${repository}` }, [200, 404])
    const entry = parseJson(await reply.body.text())
    if (reply.status === 200) remember(repository, entry)
    return reply.status === 200
  }
  return {
    vendor: 'DTR',
    async *list() {
      for await (const entry of listEntries(request, VENDOR_API, `${path}?${page}`, 'repositories')) {
        const name = `${readText(entry, 'namespace')}/${readText(entry, 'name')}`
        remember(name, entry)
        yield name
      }
    },
    mayExist,
    async readSettings(repository) {
      await mayExist(repository)
      return known.get(repository) ?? { isPublic: false }
    },
    async listPushes(repository) {
      const tags = (await readOptionalList(client, `${path}/${repository}/tags?${page}`)) ?? []
      return new Map(
        tags
          .filter(tag => isDigest(readText(tag, 'digest')))
          .map(tag => [
            readText(tag, 'name'),
            { digest: readText(tag, 'digest'), atMs: Date.parse(readText(tag, 'updatedAt')) },
          ]),
      )
    },
    async listAllDigests(repository) {
      const warning = 'DTR does not list its untagged images'
      const manifests = await readOptionalList(client, `${path}/${repository}/manifests?${page}`, warning)
      return manifests?.map(manifest => readText(manifest, 'digest')).filter(isDigest)
    },
    listCharts: repository => listCharts(request, repository),
    async prepare(repository) {
      if (await mayExist(repository)) return
      const [namespace = '', ...rest] = repository.split('/')
      const json = { name: rest.join('/'), visibility: 'private', enableManifestLists: true }
      await discardBody(request(VENDOR_API, { method: 'POST', at: `${path}/${namespace}`, json }, [200, 201]))
    },
  }
}

/**
 * Reads the index of a repository's Helm charts. Versions before MSR 2.9 have none, and may answer with a web page.
 * @see https://docs.mirantis.com/msr/2.9/release-notes/2-9-0.html
 */
async function listCharts(
  request: CheckedRequest,
  repository: string,
): Promise<readonly string[] | undefined> {
  const call = { method: 'GET', at: `/charts/${repository}/index.yaml`, waitMs: 5000 } as const
  const text = await request(VENDOR_API, call, [200, 400, 404, 405]).then(
    reply => reply.body.text(),
    (error: unknown) => {
      if (error instanceof RegistryError && error.status !== undefined) return undefined
      throw error
    },
  )
  if (text === undefined) return undefined
  // YAML's failsafe schema reads every value as a string, so that version 1.10 does not become the number 1.1.
  const index = parseDocument(text, { schema: 'failsafe' })
  if (index.errors.length > 0) return /^entries:/m.test(text) ? undefined : []
  const entries = getProperty(index.toJS() as Json, 'entries')
  return Object.keys(objectOrEmpty(entries)).flatMap(chart =>
    readList(entries, chart).map(entry => `${chart}-${readText(entry, 'version')}.tgz`),
  )
}
