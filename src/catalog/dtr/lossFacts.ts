import { ask, type Fact } from '../../plan/fact.ts'
import type { ReplicaSpec } from '../../playbook/topology.ts'
import { fieldsOf, isMissing, textArg } from '../os/text.ts'
import { cluster, ping } from './facts.ts'
import { admin, type Wanted } from './questions.ts'
import { dataScript } from './scripts.ts'

/** A running database writes constantly, so write times are rounded down to the minute. */
const MINUTE_SECONDS = 60

/** Whether the database accepts writes. A server error counts as "no", and a rejected login as unknown. */
export const works: Fact<{ readonly works: boolean }> = {
  name: 'dtr.works',
  about:
    'Whether the registry works, as a replica reports it, args {port, username, password}: {works}. It works if it names its members and every table accepts writes. It does not if nothing listens or the server reports an error; a refused login gives no answer.',
  scope: 'cluster',
  probe: args => cluster.probe(args),
  parse(exit, args) {
    const parsed = cluster.parse(exit, args)
    if (parsed === undefined) return undefined
    if (parsed?.code !== undefined) return parsed.code >= 500 ? { works: false } : undefined
    // Check writes instead of health: during a storage outage all members are unhealthy, but the database works.
    return { works: parsed?.writable === true }
  },
}

/** Whether a replica sees a database majority. Reuses the command of `dtr.ping`, so it costs no extra request. */
export const majority: Fact<{ readonly seen: boolean }> = {
  name: 'dtr.majority',
  subject: (_, host) => `the majority of the DTR database as seen from ${host}`,
  about:
    'Whether the replica on this host reaches a majority of the database, by GET /_ping, which needs no login, args {port}: {seen}. False if nothing listens.',
  scope: 'cluster',
  probe: args => ping.probe(args),
  parse(exit, args) {
    const answer = ping.parse(exit, args)
    return answer === undefined ? undefined : { seen: answer?.database === true }
  },
}

export const data: Fact<{ readonly writtenSeconds: number }> = {
  name: 'dtr.data',
  about:
    "When a replica's database was last written on its host, args {id}: null without one, else {writtenSeconds} since 1970 by the host's clock, to the minute.",
  scope: 'cluster',
  volatile: true,
  probe: args => ({ argv: ['sh', '-c', dataScript, 'runbook-dtr-data', textArg(args, 'id')] }),
  parse(exit) {
    if (isMissing(exit, 'docker')) return null
    const parsed = fieldsOf(exit.stdout)
    if (exit.code !== 0 || parsed.get('end') !== '1') return undefined
    if (parsed.get('none') === '1') return null
    const written = Number(parsed.get('written'))
    return Number.isInteger(written) && written > 0
      ? { writtenSeconds: Math.floor(written / MINUTE_SECONDS) * MINUTE_SECONDS }
      : undefined
  },
}

export function askWorks(wanted: Wanted, replica: ReplicaSpec) {
  return ask(works, replica.host, admin(wanted, replica))
}

export function askData({ host, id }: ReplicaSpec) {
  return ask(data, host, { id })
}

export function askMajority({ host, httpsPort }: ReplicaSpec) {
  return ask(majority, host, { port: httpsPort })
}
