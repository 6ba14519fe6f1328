import type { ContainerSpec } from '../common/engine.ts'
import type { Target } from '../common/wire.ts'
import { json } from '../common/wire.ts'
import type { NodeCredentials } from './state.ts'

/** Both published by a manager. */
const [clientPort, peerPort] = [12379, 12380]

interface Member {
  readonly id: string
  /** Empty until the member has started for the first time. */
  readonly name: string
  readonly peerURLs: readonly string[]
}

const nameOf = (address: string): string => `orca-kv-${address}`
const peerOf = (address: string): string => `https://${address}:${String(peerPort)}`

/** The etcd of the manager at this address. */
const kvAt = (address: string, credentials: NodeCredentials): Target => ({
  url: `https://${address}:${String(clientPort)}`,
  ...credentials,
})

const membersOf = async (at: Target): Promise<readonly Member[]> =>
  (await json<{ readonly members: readonly Member[] }>(at, '/v2/members', { timeoutMs: 5000 })).members

/** Asks for something that only a majority can answer. @throws without one */
export async function kvWorks(address: string, credentials: NodeCredentials): Promise<void> {
  await json(kvAt(address, credentials), '/v2/keys/?quorum=true', { timeoutMs: 8000 })
}

/**
 * `ucp-kv`: etcd itself, with the words and ports that `docker inspect` and `docker ps` show of the product's. Where its volume is new, `cluster`
 * says of whom it becomes a member; else etcd does not look at it.
 */
export function kv(image: string, address: string, cluster: string | undefined): ContainerSpec {
  const tls = ['cert-file=cert', 'key-file=key', 'trusted-ca-file=ca'].map(each => each.split('='))
  const own = `${nameOf(address)}=${peerOf(address)}`
  return {
    Image: image,
    Cmd: [
      ...['--data-dir', '/data/datav3', '--name', nameOf(address)],
      ...['--listen-peer-urls', `https://0.0.0.0:${String(peerPort)}`],
      ...['--listen-client-urls', 'https://0.0.0.0:2379'],
      ...['--initial-advertise-peer-urls', peerOf(address)],
      ...['--advertise-client-urls', `https://${address}:${String(clientPort)}`],
      ...['--initial-cluster', cluster ?? own],
      ...['--initial-cluster-state', cluster === undefined ? 'new' : 'existing'],
      // --kv-timeout of the product is 5000 ms
      ...['--heartbeat-interval', '500', '--election-timeout', '5000'],
      ...['--client-cert-auth', '--peer-client-cert-auth'],
      ...['', 'peer-'].flatMap(whose =>
        tls.flatMap(([flag = '', file = '']) => [`--${whose}${flag}`, `/etc/docker/ssl/${file}.pem`]),
      ),
    ],
    ExposedPorts: { '2379/tcp': {}, [`${String(peerPort)}/tcp`]: {} },
    HostConfig: {
      PortBindings: {
        '2379/tcp': [{ HostPort: String(clientPort) }],
        [`${String(peerPort)}/tcp`]: [{ HostPort: String(peerPort) }],
      },
      RestartPolicy: { Name: 'always' },
      Binds: ['ucp-kv:/data', 'ucp-kv-certs:/etc/docker/ssl:ro'],
    },
  }
}

/** Makes a manager without data a member, through one of the others; answers the cluster it belongs to. @throws when that cannot be done now */
export async function joinKv(
  address: string,
  others: readonly string[],
  credentials: NodeCredentials,
): Promise<string> {
  const reasons: string[] = []
  for (const other of others) {
    const through = kvAt(other, credentials)
    try {
      const before = (await membersOf(through)).find(each => each.peerURLs.includes(peerOf(address)))
      // One that has started had data that is no more: it can only come back as another member.
      if (before !== undefined && before.name !== '') await remove(through, before)
      if (before?.name !== '')
        await json(through, '/v2/members', { body: { peerURLs: [peerOf(address)] }, timeoutMs: 15_000 })
      return (await membersOf(through))
        .map(each => `${each.name === '' ? nameOf(address) : each.name}=${each.peerURLs[0] ?? ''}`)
        .join(',')
    } catch (error) {
      reasons.push(`${other}: ${error instanceof Error ? error.message : String(error)}`)
    }
  }
  throw new Error(`no manager's etcd takes this one as a member: ${reasons.join('; ')}`)
}

const remove = (through: Target, { id }: Member): Promise<unknown> =>
  json(through, `/v2/members/${id}`, { method: 'DELETE', timeoutMs: 15_000 })

/** Removes members, asked of the manager at `address`, for which `stays` says no. @throws without a majority */
export async function pruneKv(
  address: string,
  credentials: NodeCredentials,
  stays: (address: string) => boolean,
): Promise<void> {
  const through = kvAt(address, credentials)
  for (const member of await membersOf(through)) {
    if (!stays(new URL(member.peerURLs[0] ?? '').hostname)) await remove(through, member)
  }
}
