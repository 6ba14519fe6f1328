import { existsSync, writeFileSync } from 'node:fs'
import type { ContainerSpec, ListedContainer } from '../common/engine.ts'
import { localEngine, removeContainer, removeVolume, start } from '../common/engine.ts'
import { info, warn } from '../common/log.ts'
import { issue } from '../common/pem.ts'
import { call, json } from '../common/wire.ts'
import { authStoreContainer, authStoreWorks, joinAuthStore, pruneAuthStore } from './authStore.ts'
import { joinKv, kv, kvWorks, pruneKv } from './kv.ts'
import { databaseVolumes, program } from './services.ts'
import type { ClusterState, NodeCredentials } from './state.ts'

/** Containers of the two databases of a manager. */
export const databaseNames = ['ucp-kv', 'ucp-auth-store']

/** How long a node that is no manager any more tries to be removed before it goes without. */
const leaveWithinMs = 60_000

export interface Manager {
  readonly address: string
  /** Addresses of the other managers. */
  readonly others: readonly string[]
  readonly state: ClusterState
  readonly image: (component: string) => string
}

type Containers = readonly ListedContainer[]

const named = (there: Containers, name: string): ListedContainer | undefined =>
  there.find(each => each.Names.includes(`/${name}`))

/** Has both databases run on a manager, in the agent's version. @throws when that cannot be done now */
export async function keepDatabases(manager: Manager, there: Containers): Promise<void> {
  const { address, others, state, image } = manager
  const { node } = state
  putCertificates(state, address)
  await keep(manager, named(there, 'ucp-kv'), 'ucp-kv', image('etcd'), async hasData =>
    kv(image('etcd'), address, hasData ? undefined : await joinKv(address, others, node)),
  )
  await keep(manager, named(there, 'ucp-auth-store'), 'ucp-auth-store', image('auth-store'), hasData =>
    Promise.resolve(authStoreContainer(image('auth-store'), program, address, hasData)),
  )
}

/**
 * Has the databases of the managers, and no others, be members of each other: "typically handled automatically by UCP's own configuration
 * management". How the product goes about it is not known. @throws when that cannot be done now
 */
export async function keepMembers({ address, others, state: { node } }: Manager): Promise<void> {
  await joinAuthStore(address, others, node)
  const stays = (member: string): boolean => member === address || others.includes(member)
  await pruneKv(address, node, stays)
  await pruneAuthStore(address, node, stays)
}

async function keep(
  { others, state }: Manager,
  found: ListedContainer | undefined,
  name: string,
  image: string,
  make: (hasData: boolean) => Promise<ContainerSpec>,
): Promise<void> {
  if (found?.Image === image) {
    if (found.State === 'exited' || found.State === 'created') {
      info(`starting ${name} again`)
      await json(localEngine, `/containers/${name}/start`, { method: 'POST', timeoutMs: 60_000 })
    }
    return
  }
  if (found !== undefined) {
    // Of another version: a member goes only while the others are whole without it.
    for (const other of others) {
      await kvWorks(other, state.node)
      await authStoreWorks(other, state.node)
    }
    await json(localEngine, `/containers/${name}/stop`, { method: 'POST', timeoutMs: 60_000 })
    await removeContainer(localEngine, name)
  }
  const volume = databaseVolumes[databaseNames.indexOf(name)] ?? ''
  const spec = await make((await call(localEngine, `/volumes/${volume}`)).status === 200)
  info(`starting ${name}`)
  await start(localEngine, name, spec)
}

function putCertificates({ clusterAuthority }: ClusterState, address: string): void {
  for (const directory of ['/kv-certs', '/auth-store-certs']) {
    if (existsSync(`${directory}/key.pem`)) continue
    const pair = issue(clusterAuthority, address, [address, 'localhost', '127.0.0.1'])
    writeFileSync(`${directory}/ca.pem`, clusterAuthority.cert)
    writeFileSync(`${directory}/cert.pem`, pair.cert)
    writeFileSync(`${directory}/key.pem`, pair.key, { mode: 0o600 })
  }
}

let leavingSince: number | undefined

/** Strikes a node that is no manager any more off both databases, and takes them away from it with what they kept. @throws to be tried again */
export async function leaveDatabases(
  address: string,
  credentials: NodeCredentials,
  there: Containers,
): Promise<void> {
  if (databaseNames.every(name => named(there, name) === undefined)) return
  leavingSince ??= Date.now()
  const stays = (member: string): boolean => member !== address
  try {
    await pruneKv(address, credentials, stays)
    await pruneAuthStore(address, credentials, stays)
  } catch (error) {
    if (Date.now() - leavingSince < leaveWithinMs) throw error
    warn(`goes without having been struck off: ${error instanceof Error ? error.message : String(error)}`)
  }
  for (const name of databaseNames) await removeContainer(localEngine, name)
  for (const name of databaseVolumes) await removeVolume(localEngine, name)
}
