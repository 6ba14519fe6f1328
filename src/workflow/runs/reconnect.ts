import { dirname } from 'node:path'
import type { Io } from '../../adapters/terminal/io.ts'
import { mapValues } from '../../plan/collections.ts'
import type { Facts } from '../../plan/fact.ts'
import { listPlanQueries } from '../../plan/refs.ts'
import type { FactRef, Plan, HostName } from '../../plan/step.ts'
import { products } from '../../procedures/catalog/products.ts'
import type { Sessions, Runtime } from '../../run/runtime.ts'
import { indexFactDefinitions } from '../observe/connect.ts'
import { openHostSessions } from '../observe/hostSessions.ts'
import type { RunOrigin } from './runFolder.ts'

export interface RunConnection {
  readonly runtime: Runtime
  readonly sessions: Sessions
  /** Answers to use without sending the run's queries. Set for a downloaded run, whose queries are untrusted. */
  readonly knownFacts?: Facts
}

/**
 * Returns the SSH settings for a run's hosts.
 * A run that was downloaded from a host could be forged, so it gets only the hosts and settings of the local playbook.
 */
function chooseTrustedLogins(origin: RunOrigin, plan: Plan, without: readonly HostName[] = []) {
  const { ssh, fetched } = origin
  const wasPlanMadeOnThisMachine = !fetched
  if (wasPlanMadeOnThisMachine) return { hosts: plan.hosts, ssh, without }
  const { hosts: hostsOfLocalPlaybook } = fetched
  const unknownHosts = Object.keys(plan.hosts).filter(name => !Object.hasOwn(hostsOfLocalPlaybook, name))
  const hosts = { ...erasePossiblyForgedLogins(plan.hosts), ...hostsOfLocalPlaybook }
  return { hosts, ssh, without: [...without, ...unknownHosts] }
}

function erasePossiblyForgedLogins(hosts: Plan['hosts']) {
  const blankLogin = { address: '', port: 0, user: '', roles: [], sudo: 'no' } as const
  return mapValues(hosts, (_, name) => ({ name, ...blankLogin }))
}

export function connectToRunHosts(origin: RunOrigin, plan: Plan, io: Io) {
  return openHostSessions(chooseTrustedLogins(origin, plan), dirname(origin.playbook), io)
}

/**
 * Connects to the hosts for a resume or rollback. Reads all secrets that the plan needs, and returns the plan's queries.
 * @param readOnly if set, opens read-only sessions, does not read the steps' secrets, and skips the unreachable `silentHosts`
 */
export async function connectToContinueRun(
  origin: RunOrigin,
  plan: Plan,
  io: Io,
  readOnly?: { readonly silentHosts: readonly HostName[] },
): Promise<RunConnection & AsyncDisposable & { readonly refs: readonly FactRef[] }> {
  const without = [...(plan.without?.hosts ?? []), ...(readOnly?.silentHosts ?? [])]
  // A query can contain a command or refer to a secret.
  // The queries of a run that was downloaded from a host are untrusted until the user has reviewed them, so do not send them yet.
  const areQueriesUnreviewed = readOnly && origin.fetched
  const queries = areQueriesUnreviewed ? [] : listPlanQueries(plan).filter(ref => !without.includes(ref.host))
  const mayNameSecrets = [readOnly ? queries : plan.steps, listCommandsOfQueries(queries)]
  const logins = chooseTrustedLogins(origin, plan, without)
  const access = readOnly ? 'look' : 'change'
  const connection = await openHostSessions(logins, dirname(origin.playbook), io, mayNameSecrets, access)
  return { refs: queries, ...connection }
}

function listCommandsOfQueries(queries: readonly FactRef[]) {
  const definitions = indexFactDefinitions(products)
  return queries.map(({ fact, args }) => definitions.get(fact)?.probe(args))
}
