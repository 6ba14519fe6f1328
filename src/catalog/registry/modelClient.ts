import type { Exit } from '../../plan/fact.ts'
import type { Estate } from '../../twin/estate.ts'
import { listUpServers } from '../loadBalancer/model.ts'
import { exit } from '../os/model.ts'
import { getStore } from '../storage/state.ts'
import { registryPaths } from './paths.ts'
import { isStoreFull, NO_SPACE, getLoadedFiles, resolveStoreName } from './state.ts'

/** Simulates the test push and pull of `runbook status`, against the registry hosts that the load balancer would pick. */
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
  const balancersWithHealthChecks = hosts.filter(
    host => listUpServers(estate, host, 'registry') !== undefined,
  )
  if (balancersWithHealthChecks.length === 0) return hosts
  return balancersWithHealthChecks
    .filter(balancer => estate.hosts[balancer]?.up === true)
    .flatMap(balancer => listUpServers(estate, balancer, 'registry') ?? [])
}
