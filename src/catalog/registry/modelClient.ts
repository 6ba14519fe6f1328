import type { Exit } from '../../plan/fact.ts'
import type { Estate } from '../../twin/estate.ts'
import { serversOf, serverState } from '../loadBalancer/model.ts'
import { peekBalancer } from '../loadBalancer/state.ts'
import { exit } from '../os/model.ts'
import { storeOf } from '../storage/state.ts'
import { paths } from './paths.ts'
import { isFull, NO_SPACE, runningOn, storeName } from './state.ts'

/** Simulates the test push and pull of `status`. Requests reach every member that a HAProxy has up, or without HAProxy every running member. */
export function client(
  estate: Estate,
  from: string,
  [url = '', , manifest = '', , push]: readonly string[],
): Exit {
  const members = (url.includes('//127.0.0.1:') ? [from] : reachedMembers(estate)).flatMap(host => {
    const { [paths.config]: config, [paths.secrets]: secrets = '' } = runningOn(estate, host) ?? {}
    if (config === undefined) return []
    const secret = /^( {2}secret: |REGISTRY_HTTP_SECRET=).*/m.exec(config + secrets)?.[0]
    return [{ config, secret, store: storeName(estate, host, config) }]
  })
  const [first] = members
  if (first === undefined) return exit(0, 'pull=000 curl: (52) Empty reply from server\n')
  if (manifest === '') return exit(0, 'pull=ok\n')
  const store = storeOf(estate, first.store)
  if (store.down === true) return exit(0, 'pull=503 UNAVAILABLE\n')
  if (store.files[manifest] === undefined) return exit(0, 'pull=404 MANIFEST_UNKNOWN\n')
  if (push === 'no') return exit(0, 'pull=ok\n')
  const refusals: readonly (readonly [boolean, string])[] = [
    [members.some(({ config }) => config.includes('readonly: { enabled: true }')), '405 Method not allowed'],
    [isFull(estate, first.store), `500 ${NO_SPACE}`],
    [members.some(({ secret }) => secret !== first.secret), '404 BLOB_UPLOAD_INVALID'],
  ]
  return exit(0, `pull=ok\npush=${refusals.find(([applies]) => applies)?.[1] ?? 'ok'}\n`)
}

function reachedMembers(estate: Estate): readonly string[] {
  const hosts = Object.keys(estate.hosts)
  const haproxies = hosts.filter(host => peekBalancer(estate, host)?.kind === 'haproxy')
  if (haproxies.length === 0) return hosts
  return haproxies
    .filter(on => estate.hosts[on]?.up === true)
    .flatMap(on =>
      (serversOf(peekBalancer(estate, on)?.config ?? '')['registry'] ?? [])
        .filter(server => serverState(estate, on, 'registry', server) === 'UP')
        .map(server => server.host),
    )
}
