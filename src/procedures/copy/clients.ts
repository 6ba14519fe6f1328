// When a backup is restored onto a second cluster (the copy), a stack's `client` check must test that copy.
// A check that points at the original cluster is therefore redirected to the copy, or dropped if that is impossible.
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { isIpAddress } from '../../plan/ip.ts'
import { quote } from '../../plan/quote.ts'
import type { ReplacedClient } from '../../playbook/copy.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listClusterAddresses, toBareAddress } from '../../products/copy/addresses.ts'
import { readDeclaredStack } from '../../products/stacks/declared.ts'
import { findClientUrl } from '../../products/stacks/request.ts'

const HOST_IN_URL = /\bhttps?:\/\/(?:[^\s/@]*@)?(\[[^\]]+\]|[\w.-]+)/g
const LOOPBACK = /^(127\.[\d.]+|0\.0\.0\.0|::1?|(.+\.)?localhost)$/
/** Matches the curl options that send a request to a different host than the URL names. */
const OWN_ROUTE = /--(resolve|connect-to|unix-socket)\b/

function listHostsInUrls({ request = '' }: StackSpec): readonly string[] {
  if (OWN_ROUTE.test(request)) return []
  return [...request.matchAll(HOST_IN_URL)].map(([, host = '']) => toBareAddress(host))
}

export function listReplacedClients(original: Topology, copy: Topology): readonly ReplacedClient[] {
  const addresses = listClusterAddresses(original).map(({ address }) => address)
  // Ignore names without a dot, such as a swarm service's name, because each cluster resolves them to its own containers.
  const publicHosts = (original.stacks ?? []).flatMap(listHostsInUrls).filter(host => /[.:]/.test(host))
  const ofOriginal = [...addresses, ...publicHosts].filter(host => !LOOPBACK.test(host))
  const isReplaced = ({ name }: StackSpec) => copy.replacedClients?.some(({ stack }) => stack === name)
  return (copy.stacks ?? [])
    .filter(stack => !isReplaced(stack))
    .flatMap(stack => {
      const words = (stack.request ?? '').toLowerCase().split(/[^\w.-]+/)
      const inCommand = words.filter(word => word.includes('.') && addresses.includes(word))
      const host = [...listHostsInUrls(stack), ...inCommand].find(one => ofOriginal.includes(one))
      if (host === undefined) return []
      const request = buildRequestToCopy(copy, stack)
      return { stack: stack.name, original: original.name, host, ...(request !== undefined && { request }) }
    })
}

/**
 * Rewrites the playbook of a cluster's copy so that no `client` check sends a request to the original cluster.
 * Such a check is redirected to the copy if possible, and removed otherwise.
 */
export function withOwnClients(original: Topology, copy: Topology): Topology {
  const replacedClients = listReplacedClients(original, copy)
  if (!copy.stacks || replacedClients.length === 0) return copy
  const stacks = copy.stacks.map(stack => {
    const replaced = replacedClients.find(client => client.stack === stack.name)
    if (!replaced) return stack
    const { request: _, ...rest } = stack
    return replaced.request === undefined ? rest : { ...rest, request: replaced.request }
  })
  return { ...copy, stacks, replacedClients: [...(copy.replacedClients ?? []), ...replacedClients] }
}

/**
 * Builds a curl command that sends a stack's `client` request to 127.0.0.1 on the copy's manager, keeping the URL's host name.
 * The command does not follow redirects, because a redirect could lead to the original cluster.
 */
function buildRequestToCopy(copy: Topology, stack: StackSpec): string | undefined {
  const url = URL.parse(findClientUrl(stack) ?? '')
  if (!url) return undefined
  const port = Number(url.port || (url.protocol === 'https:' ? 443 : 80))
  if (!isPublishedOnManagers(copy, port)) return undefined
  const isNamed = !isIpAddress(toBareAddress(url.host))
  if (!isNamed) url.hostname = '127.0.0.1'
  const route = isNamed ? ['--resolve', `${url.hostname}:${port}:127.0.0.1`] : []
  const options = ['--fail', '--silent', '--show-error', '--insecure', '--globoff', '--noproxy', '*']
  return ['curl', ...options, ...route, url.href].map(quote).join(' ')
}

function isPublishedOnManagers(copy: Topology, port: number): boolean {
  const { managers = [], workers = [] } = getClusterSpec(copy) ?? {}
  const hasOneNode = managers.length + workers.length === 1
  const services = (copy.stacks ?? []).flatMap(stack => readDeclaredStack(copy, stack).services)
  return services.some(({ spec: { Mode, TaskTemplate, EndpointSpec } }) => {
    const runsEverywhere = hasOneNode || (Mode.Global && !TaskTemplate.Placement?.Constraints?.length)
    return EndpointSpec?.Ports?.some(
      ({ PublishedPort, PublishMode, Protocol }) =>
        PublishedPort === port && Protocol !== 'udp' && (PublishMode !== 'host' || runsEverywhere),
    )
  })
}
