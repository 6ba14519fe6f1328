import { ask, type Fact } from '../../plan/fact.ts'
import type { ReplicaSpec } from '../../playbook/topology.ts'
import { fieldsOf, isMissing, textArg } from '../os/text.ts'
import { cluster, ping } from './facts.ts'
import { admin, type Wanted } from './questions.ts'
import { dataScript } from './scripts.ts'

/** Files of a database that runs are written all the time, so what counts is the minute. */
const MINUTE_SECONDS = 60

/**
 * Whether the registry works as this replica tells it. It works while it names its members and every table takes writes. It does not when
 * nobody listens, or when it answers with a server's error, as every replica does once the majority is lost. A refused login says nothing of it.
 */
export const works: Fact<{ readonly works: boolean }> = {
  name: 'dtr.works',
  about:
    'Whether the registry works, as a replica reports it, args {port, username, password}: {works}. It works if it names its members and every table accepts writes. It does not if nothing listens or the server reports an error; a refused login gives no answer.',
  scope: 'cluster',
  probe: args => cluster.probe(args),
  parse(exit, args) {
    const seen = cluster.parse(exit, args)
    if (seen === undefined) return undefined
    if (seen?.code !== undefined) return seen.code >= 500 ? { works: false } : undefined
    // Where storage is away every member calls itself unwell, and the database works all the same.
    return { works: seen?.writable === true }
  },
}

/** Asks with the same command as `dtr.ping`, so it costs nothing beside it. */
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
    const seen = fieldsOf(exit.stdout)
    if (exit.code !== 0 || seen.get('end') !== '1') return undefined
    if (seen.get('none') === '1') return null
    const written = Number(seen.get('written'))
    return Number.isInteger(written) && written > 0
      ? { writtenSeconds: Math.floor(written / MINUTE_SECONDS) * MINUTE_SECONDS }
      : undefined
  },
}

/** `dtr.works` as one replica tells it. */
export function askWorks(wanted: Wanted, replica: ReplicaSpec) {
  return ask(works, replica.host, admin(wanted, replica))
}

/** `dtr.data` of one replica on its host. */
export function askData({ host, id }: ReplicaSpec) {
  return ask(data, host, { id })
}

/** `dtr.majority` as one replica sees it. */
export function askMajority({ host, httpsPort }: ReplicaSpec) {
  return ask(majority, host, { port: httpsPort })
}
