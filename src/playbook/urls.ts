import { getNodeAt, type LocatedNode } from './placed.ts'
import type { SchemaProblem } from './generated/validate.gen.js'

const URL_KEYS = [
  'dtr/externalUrl',
  'registry/externalUrl',
  'registry/mirrorOf/url',
  'registry/tokenServer/realm',
  'storage/endpoint',
  'storage/authUrl',
]
/** Playbook keys whose values are used as the host name in a URL. */
const NAME_KEYS = ['loadBalancer/ucp/name', 'loadBalancer/dtr/name', 'loadBalancer/registry/name']

/** Finds URLs and host names that pass the schema's pattern but cannot be parsed, such as port 99999 or IP 300.1.1.1. */
export function findInvalidUrls(
  root: LocatedNode,
  knownErrors: readonly SchemaProblem[],
): readonly SchemaProblem[] {
  return [...URL_KEYS, ...NAME_KEYS].flatMap(key => {
    const value = getNodeAt(root, key.split('/'))?.value
    const instancePath = `/${key}`
    if (typeof value !== 'string' || knownErrors.some(error => error.instancePath === instancePath)) return []
    const url = URL_KEYS.includes(key) ? value : formatBaseUrl('https', value)
    return URL.canParse(url) ? [] : [{ instancePath, keyword: 'pattern', params: {} }]
  })
}

export function formatBaseUrl(scheme: 'http' | 'https', host: string, port?: number): string {
  const isIpv6 = host.includes(':')
  const isDefaultPort = port === undefined || port === (scheme === 'https' ? 443 : 80)
  return `${scheme}://${isIpv6 ? `[${host}]` : host}${isDefaultPort ? '' : `:${port}`}`
}
