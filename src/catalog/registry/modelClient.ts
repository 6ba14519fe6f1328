import type { Exit } from '../../plan/fact.ts'
import type { Estate } from '../../twin/estate.ts'
import { parseConfiguredServers, simulateServerStatus } from '../loadBalancer/model.ts'
import { getSimulatedBalancer } from '../loadBalancer/state.ts'
import { exit } from '../os/model.ts'
import { getStore } from '../storage/state.ts'
import { registryPaths } from './paths.ts'
import { isStoreFull, NO_SPACE, getLoadedFiles, resolveStoreName } from './state.ts'

/** Simulates the test push and pull of `status`. Requests reach every member that a HAProxy has up, or without HAProxy every running member. */
export function simulateClient(
  estate: Estate,
  from: string,
  [url = '', , manifest = '', , push]: readonly string[],
): Exit {
  const members = (url.includes('//127.0.0.1:') ? [from] : listReachableMembers(estate)).flatMap(host => {
    const { [registryPaths.config]: config, [registryPaths.secrets]: secrets = '' } =
      getLoadedFiles(estate, host) ?? {}
    if (config === undefined) return []
    const secret = /^( {2}secret: |REGISTRY_HTTP_SECRET=).*/m.exec(config + secrets)?.[0]
    return [{ config, secret, store: resolveStoreName(estate, host, config) }]
  })
  const [first] = members
  if (first === undefined) return exit(0, 'pull=000 curl: (52) Empty reply from server\n')
  if (manifest === '') return exit(0, 'pull=ok\n')
  const store = getStore(estate, first.store)
  if (store.down === true) return exit(0, 'pull=503 UNAVAILABLE\n')
  if (store.files[manifest] === undefined) return exit(0, 'pull=404 MANIFEST_UNKNOWN\n')
  if (push === 'no') return exit(0, 'pull=ok\n')
  const refusals: readonly (readonly [boolean, string])[] = [
    [members.some(({ config }) => config.includes('readonly: { enabled: true }')), '405 Method not allowed'],
    [isStoreFull(estate, first.store), `500 ${NO_SPACE}`],
    [members.some(({ secret }) => secret !== first.secret), '404 BLOB_UPLOAD_INVALID'],
  ]
  return exit(0, `pull=ok\npush=${refusals.find(([applies]) => applies)?.[1] ?? 'ok'}\n`)
}

function listReachableMembers(estate: Estate): readonly string[] {
  const hosts = Object.keys(estate.hosts)
  const haproxies = hosts.filter(host => getSimulatedBalancer(estate, host)?.kind === 'haproxy')
  if (haproxies.length === 0) return hosts
  return haproxies
    .filter(on => estate.hosts[on]?.up === true)
    .flatMap(on =>
      (parseConfiguredServers(getSimulatedBalancer(estate, on)?.config ?? '')['registry'] ?? [])
        .filter(server => simulateServerStatus(estate, on, 'registry', server) === 'UP')
        .map(server => server.host),
    )
}
