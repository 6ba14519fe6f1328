import { answerTo, ask, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import { engine } from '../docker/facts.ts'
import { askSwarm, type MemberNode, members } from '../docker/swarmFacts.ts'
import { ports, replica, settings } from '../dtr/facts.ts'
import { askMachine } from '../os/facts.ts'
import { askStoredLicense } from '../ucp/cluster.ts'
import { askNode, config, front, webNames } from '../ucp/facts.ts'

/** The administrator account for queries that need a login. */
export interface Admin {
  readonly username: string
  readonly password: { readonly secret: string }
}

/** Returns the queries for the manager whose address the user gave. */
export function firstQuestions(host: HostName): readonly FactRef[] {
  return [askMachine(host), askSwarm(host), ask(members, host)]
}

/** Returns the swarm's nodes sorted by hostname; undefined if the host is not a manager or sees no leader. */
export function nodesOf(host: HostName, facts: Facts): readonly MemberNode[] | undefined {
  const nodes = answerTo(ask(members, host), facts)
  return nodes && nodes.length > 0 ? nodes : undefined
}

export function nodeQuestions(hosts: readonly HostName[]): readonly FactRef[] {
  return hosts.flatMap(host => [
    ...[askMachine(host), ask(engine, host), askSwarm(host), askNode(host), ask(front, host)],
    ...[ask(replica, host), ask(ports, host), askStoredLicense(host)],
  ])
}

export interface FoundReplica {
  readonly host: HostName
  readonly id: string
  readonly version: string
  readonly running: boolean
  readonly httpPort: number | null
  readonly httpsPort: number | null
  readonly repository: string
}

export function replicasOf(hosts: readonly HostName[], facts: Facts): readonly FoundReplica[] {
  const unknown = { httpPort: null, httpsPort: null, repository: '' }
  return hosts.flatMap(host => {
    const fronts = answerTo(ask(ports, host), facts)
    return Object.entries(answerTo(ask(replica, host), facts) ?? {})
      .filter(([, { containers }]) => containers > 0)
      .map(([id, { version, running }]) => ({ host, id, version, running, ...(fronts?.[id] ?? unknown) }))
  })
}

/** Returns the UCP controller's port from the first host that reports it. */
export function controllerPort(hosts: readonly HostName[], facts: Facts): number | undefined {
  return hosts.map(host => answerTo(ask(front, host), facts)?.port).find(port => port) ?? undefined
}

/** Returns the queries for UCP's certificate names and, with a login, the pod range and DTR's settings. */
export function productQuestions(
  hosts: readonly HostName[],
  facts: Facts,
  admin: Admin | undefined,
): readonly FactRef[] {
  const port = controllerPort(hosts, facts)
  const managers = hosts.filter(host => answerTo(ask(front, host), facts))
  return [
    ...(port === undefined ? [] : managers.map(host => ask(webNames, host, { port }))),
    ...(port === undefined || admin === undefined
      ? []
      : managers.slice(0, 1).map(host => podsOf(host, port, admin))),
    ...replicasOf(hosts, facts).flatMap(replica =>
      admin === undefined || replica.httpsPort === null
        ? []
        : [settingsOf(replica.host, replica.httpsPort, admin)],
    ),
  ]
}

/** Queries a section of UCP's configuration; the answer includes the pod address range. */
export function podsOf(host: HostName, port: number, { username, password }: Admin) {
  return ask(config, host, { port, username, password: { ...password }, section: 'cluster_config' })
}

export function settingsOf(host: HostName, port: number, { username, password }: Admin) {
  return ask(settings, host, { port, username, password: { ...password } })
}
