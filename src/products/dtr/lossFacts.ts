import { parseKeyValueLines, isProgramMissing, requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import type { ReplicaSpec } from '../../playbook/topology.ts'
import { clusterFact, pingFact } from './facts.ts'
import { adminQueryArgs, type DtrTopology } from './queries.ts'
import { lastWriteScript } from './scripts.ts'

/** The time of DTR's last database write is rounded down to this many seconds, so that it does not change with every query. */
export const LAST_WRITE_PRECISION_SECONDS = 60

/** Whether DTR's database accepts writes. A server error counts as "no", and a rejected login as unknown. */
export const databaseWorksFact: Fact<{ readonly works: boolean }> = {
  name: 'dtr.works',
  about:
    'Whether DTR works, according to one replica, args {port, username, password}: {works}. True if DTR lists its replicas and every table accepts writes. False if nothing listens or the server reports an error. If the login is refused, the result is unknown.',
  scope: 'cluster',
  probe: args => clusterFact.probe(args),
  parse(exit, args) {
    const parsed = clusterFact.parse(exit, args)
    if (parsed === undefined) return undefined
    if (parsed?.code !== undefined) return parsed.code >= 500 ? { works: false } : undefined
    // Judge DTR's database by whether it accepts writes, not by the health of the replicas.
    // A storage outage makes all replicas unhealthy even though the database still works.
    return { works: parsed?.writable === true }
  },
}

const CURL_TIMED_OUT = 28

/**
 * Whether a login to DTR succeeds before the timeout. A login hangs if the UCP manager that verifies it does not respond, so a
 * timeout does not mean that DTR's database is broken.
 */
export const loginWorksFact: Fact<{ readonly works: boolean }> = {
  name: 'dtr.loginWorks',
  subject: (_, host) => `the login to DTR on ${host}`,
  reason: answer => (answer?.works ? undefined : 'the login fails, or the database is not writable'),
  about:
    'Whether a replica accepts the login in time and every table accepts writes, args {port, username, password}: {works}.',
  scope: 'cluster',
  probe: args => clusterFact.probe(args),
  parse(exit, args) {
    if (exit.code === CURL_TIMED_OUT) return { works: false }
    const parsed = clusterFact.parse(exit, args)
    return parsed === undefined ? undefined : { works: parsed?.writable === true }
  },
}

/** Whether a DTR replica can reach a majority of the database servers, according to its health check. */
export const majorityFact: Fact<{ readonly seen: boolean }> = {
  name: 'dtr.majority',
  subject: () => "the quorum of DTR's database",
  reason: (answer, host) => (answer?.seen ? undefined : `${host} cannot reach a majority of the replicas`),
  about:
    'Whether the replica on this host reaches a majority of the database, by GET /_ping, which needs no login, args {port}: {seen}. False if nothing listens.',
  scope: 'cluster',
  probe: args => pingFact.probe(args),
  parse(exit, args) {
    const answer = pingFact.parse(exit, args)
    return answer === undefined ? undefined : { seen: answer?.database === true }
  },
}

export const lastWriteFact: Fact<{ readonly writtenSeconds: number }> = {
  name: 'dtr.data',
  about:
    "When a replica's database was last written on its host, args {id}: null without one, else {writtenSeconds} since 1970 by the host's clock, to the minute.",
  scope: 'cluster',
  volatile: true,
  probe: args => ({ argv: ['sh', '-c', lastWriteScript, 'runbook-dtr-data', requireStringArg(args, 'id')] }),
  parse(exit) {
    if (isProgramMissing(exit, 'docker')) return null
    const parsed = parseKeyValueLines(exit.stdout)
    if (exit.code !== 0 || parsed.get('end') !== '1') return undefined
    if (parsed.get('none') === '1') return null
    const written = Number(parsed.get('written'))
    return Number.isInteger(written) && written > 0
      ? { writtenSeconds: Math.floor(written / LAST_WRITE_PRECISION_SECONDS) * LAST_WRITE_PRECISION_SECONDS }
      : undefined
  },
}

export function databaseWorksQuery(dtrTopology: DtrTopology, replica: ReplicaSpec) {
  return factQuery(databaseWorksFact, replica.host, adminQueryArgs(dtrTopology, replica))
}

export function loginWorksQuery(dtrTopology: DtrTopology, replica: ReplicaSpec) {
  return factQuery(loginWorksFact, replica.host, adminQueryArgs(dtrTopology, replica))
}

export function lastWriteQuery({ host, id }: ReplicaSpec) {
  return factQuery(lastWriteFact, host, { id })
}

export function dtrMajorityQuery({ host, httpsPort }: ReplicaSpec) {
  return factQuery(majorityFact, host, { port: httpsPort })
}
