import type { FlagSpecs } from '../common/flags.ts'
import { parseFlags } from '../common/flags.ts'
import { Fatal, info, log, logForm } from '../common/log.ts'
import type { StoreStatus } from '../common/replicated.ts'
import type { Target } from '../common/wire.ts'
import { json } from '../common/wire.ts'
import { authStoreAt, authStoreStatus, changeMembers, mountedCredentials } from './authStore.ts'

const before: FlagSpecs = {
  'db-addr': { kind: 'text' },
  debug: { kind: 'switch' },
  jsonlog: { kind: 'switch' },
}
const after: FlagSpecs = { 'num-replicas': { kind: 'text' }, 'emergency-repair': { kind: 'switch' } }
const commands = ['db-status', 'reconfigure-db']

/** Program of image `ucp-auth`: looks at the auth store and says how many replicas it has. */
export async function enzi(words: readonly string[]): Promise<void> {
  const at = words.findIndex(word => commands.includes(word))
  if (at < 0) throw new Fatal(`not part of this stand-in: expected ${commands.join(' or ')}`)
  const general = parseFlags(words.slice(0, at), before, {})
  const own = parseFlags(words.slice(at + 1), after, {})
  logForm({ json: general.on('jsonlog'), debug: general.on('debug') })
  const address = general.text('db-addr') ?? '127.0.0.1:12383'
  log('debug', 'Connecting to db ...')
  log('debug', `connecting to DB Addrs: [${address}]`)
  const store = authStoreAt(address, mountedCredentials())
  const status = await authStoreStatus(store).catch((error: unknown) => {
    const output = error instanceof Error ? error.message : String(error)
    throw new Fatal(`unable to connect to database cluster: rethinkdb: ${output}`)
  })
  if (words[at] === 'db-status') process.stdout.write(`${JSON.stringify(status, undefined, 2)}\n`)
  else await reconfigure(store, status, Number(own.text('num-replicas')), own.on('emergency-repair'))
}

async function reconfigure(
  store: Target,
  status: StoreStatus,
  wanted: number,
  repair: boolean,
): Promise<void> {
  const connected = status.members.filter(each => each.connected).map(each => each.id)
  // Our own first: without a majority its copy is the one that is kept.
  const servers = [status.id, ...connected.filter(id => id !== status.id)]
  if (!Number.isInteger(wanted) || wanted < 1)
    throw new Fatal('--num-replicas: a positive number is required')
  if (wanted > servers.length)
    throw new Fatal(
      `unable to reconfigure: ${String(wanted)} replicas wanted, ${String(servers.length)} servers connected`,
    )
  if (!status.quorum && !repair)
    throw new Fatal('unable to reconfigure: the majority of replicas cannot be reached')
  const kept = servers.slice(0, wanted)
  if (status.quorum) {
    for (const { id } of status.members) if (!kept.includes(id)) await changeMembers(store, { remove: id })
  } else {
    await json(store, '/force', { body: {} })
    for (const id of kept.slice(1)) await changeMembers(store, { add: id })
  }
  info(`reconfigured the database for ${String(wanted)} replicas`)
}
