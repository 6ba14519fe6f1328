import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { ContainerSpec } from '../common/engine.ts'
import type { StoreStatus } from '../common/replicated.ts'
import { replicated } from '../common/replicated.ts'
import type { Target } from '../common/wire.ts'
import { json } from '../common/wire.ts'
import type { NodeCredentials } from './state.ts'

export const authStorePort = 12383
const file = '/data/record.json'

/** The auth store of the manager at this address, `host` or `host:port`. */
export const authStoreAt = (address: string, credentials: NodeCredentials): Target => ({
  url: `https://${address.includes(':') ? address : `${address}:${String(authStorePort)}`}`,
  ...credentials,
})

/** The certificates that are mounted where the product's tools look for them. */
export function mountedCredentials(): NodeCredentials {
  const read = (name: string): string => readFileSync(`/tls/${name}.pem`, 'utf8')
  return { ca: read('ca'), cert: read('cert'), key: read('key') }
}

/** `ucp-auth-store`: who its members are, and whether they are a majority. Accounts lie in the cluster's state. */
export function authStore(address: string, founds: boolean): void {
  if (founds && !existsSync(file)) {
    mkdirSync('/data', { recursive: true })
    writeFileSync(file, JSON.stringify({ version: 1, members: [address], data: {} }))
  }
  const credentials = mountedCredentials()
  replicated({
    own: address,
    file,
    targetOf: id => authStoreAt(id, credentials),
    listen: answer =>
      createServer({ ...credentials, requestCert: true, rejectUnauthorized: true }, answer).listen(
        authStorePort,
      ),
  })
}

/** Its container. One that founds the store is its first member, unless its volume knows better. */
export function authStoreContainer(
  image: string,
  program: readonly string[],
  address: string,
  founds: boolean,
): ContainerSpec {
  const ports = [authStorePort, authStorePort + 1].map(port => `${String(port)}/tcp`)
  return {
    Image: image,
    Entrypoint: program,
    Cmd: ['auth-store', address, ...(founds ? ['founds'] : [])],
    ExposedPorts: Object.fromEntries(ports.map(port => [port, {}])),
    HostConfig: {
      PortBindings: Object.fromEntries(
        ports.map(port => [port, [{ HostPort: port.replace(/\/tcp$/, '') }]] as const),
      ),
      RestartPolicy: { Name: 'always' },
      Binds: ['ucp-auth-store-data:/data', 'ucp-auth-store-certs:/tls:ro'],
    },
  }
}

/** Asks for something that only a majority can answer. @throws without one */
export async function authStoreWorks(address: string, credentials: NodeCredentials): Promise<void> {
  await json(authStoreAt(address, credentials), '/read', { timeoutMs: 8000 })
}

export const authStoreStatus = (at: Target): Promise<StoreStatus> =>
  json<StoreStatus>(at, '/status', { timeoutMs: 5000 })

export const changeMembers = (
  at: Target,
  body: { readonly add?: string; readonly remove?: string },
): Promise<unknown> => json(at, '/members', { body, timeoutMs: 15_000 })

/**
 * Makes a new store of this manager a member, through one of the others. One that was removed stays out, as etcd's does, until it is
 * cleared: its manager may belong to a group that is no more. @throws when that cannot be done now
 */
export async function joinAuthStore(
  address: string,
  others: readonly string[],
  credentials: NodeCredentials,
): Promise<void> {
  if ((await authStoreStatus(authStoreAt(address, credentials))).version > 0) return
  const reasons: string[] = []
  for (const other of others) {
    try {
      await changeMembers(authStoreAt(other, credentials), { add: address })
      return
    } catch (error) {
      reasons.push(`${other}: ${error instanceof Error ? error.message : String(error)}`)
    }
  }
  throw new Error(`no manager's auth store takes this one as a member: ${reasons.join('; ')}`)
}

/** Removes members, asked of the manager at `address`, for which `stays` says no. @throws without a majority */
export async function pruneAuthStore(
  address: string,
  credentials: NodeCredentials,
  stays: (address: string) => boolean,
): Promise<void> {
  const through = authStoreAt(address, credentials)
  for (const { id } of (await authStoreStatus(through)).members) {
    if (!stays(id)) await changeMembers(through, { remove: id })
  }
}
