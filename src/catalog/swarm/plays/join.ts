import type { Facts } from '../../../plan/fact.ts'
import type { Change, Check, HostName, Op, Step, StepId } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { enginePost, jsonBody } from '../../docker/api.ts'
import { engineRuns } from '../../docker/engine.ts'
import { haltedAs, leading } from '../../docker/preflight.ts'
import { forget } from '../../docker/refound.ts'
import { nodeIdOf, tokenFrom } from '../../docker/swarmFacts.ts'
import { plain } from '../../os/steps.ts'
import { isAddress } from '../../ucp/address.ts'
import { nodeIs } from '../../ucp/cluster.ts'
import { dataInterface } from '../../ucp/networkRules.ts'
import { type ClusterSpec, sectionOf } from '../swarmIn.ts'

export const LISTEN = '0.0.0.0:2377'

type Role = 'manager' | 'worker'

/**
 * Returns the spec without locked, failed or pending nodes. Returns undefined if such managers exist and no leader is
 * visible, because initialising a swarm then would create a second swarm.
 */
export function takingPart<Spec extends ClusterSpec>(spec: Spec, facts: Facts): Spec | undefined {
  const isAvailable = (host: HostName): boolean => haltedAs(facts, host) === undefined
  if (leading(spec.managers, facts).length === 0 && !spec.managers.every(isAvailable)) return undefined
  return { ...spec, managers: spec.managers.filter(isAvailable), workers: spec.workers.filter(isAvailable) }
}

export function isJoin({ kind }: Pick<Step, 'kind'>): boolean {
  return /^(ucp|swarm)\.join(Manager|Worker)$/.test(kind)
}

/** Returns the node's address and availability fields for a swarm init or join request. */
export function entryOf(
  { hosts, ucp, swarm }: Topology,
  host: HostName,
): {
  readonly AdvertiseAddr?: string
  readonly DataPathAddr?: string
  readonly Availability?: string
} {
  const address = hosts[host]?.address ?? ''
  const advertised = swarm?.advertiseAddr ?? (isAddress(address) ? address : undefined)
  const availability = swarm?.nodes?.[host]?.availability
  const dataPath = ucp ? dataInterface(ucp) : swarm?.dataPathAddr
  return {
    ...(advertised !== undefined && { AdvertiseAddr: advertised }),
    ...(dataPath !== undefined && { DataPathAddr: dataPath }),
    ...(availability !== undefined && { Availability: availability }),
  }
}

/** Joins through the engine API, which keeps the join token out of process arguments. */
export function joinOp(topology: Topology, host: HostName, primary: HostName, role: Role): Op {
  const manager = { fact: { fact: 'docker.swarm', host: primary }, pick: 'nodeAddr' } as const
  const isIpv6 = topology.hosts[primary]?.address.includes(':') === true
  const body = jsonBody({
    ListenAddr: LISTEN,
    ...entryOf(topology, host),
    RemoteAddrs: [{ join: isIpv6 ? ['[', manager, ']:2377'] : [manager, ':2377'] }],
    JoinToken: tokenFrom(primary, role),
  })
  // The join timeout message is not a failure: the engine keeps joining in the background.
  const failsOn = String.raw`"message"\s*:\s*"(?!Timeout was reached before node joined)`
  return enginePost('/swarm/join', body, { timeoutSeconds: 60, failsOn })
}

function joinRequires(topology: Topology, host: HostName, primary: HostName): readonly Check[] {
  return [
    engineRuns(topology.docker, host),
    { fact: 'docker.swarm', host, is: { state: 'inactive' } },
    { fact: 'docker.swarm', host: primary, is: { state: 'active', manager: true, quorum: true } },
  ]
}

/** Builds a step that joins a host to the swarm. The caller supplies title, goal and timing. */
export function joinStep(
  topology: Topology,
  [host, role]: readonly [HostName, Role],
  primary: HostName,
  needs: readonly StepId[],
  details: Pick<Step, 'title' | 'section' | 'goal' | 'withinSeconds' | 'takes'>,
): Step {
  const section = sectionOf(topology)
  const isManager = role === 'manager'
  return {
    ...plain,
    kind: isManager ? `${section}.joinManager` : `${section}.joinWorker`,
    ...details,
    undo: leaves(host, primary, isManager ? demoted(host, primary) : []),
    id: `${section}.join@${host}`,
    host,
    needs,
    requires: joinRequires(topology, host, primary),
    run: [joinOp(topology, host, primary, role)],
  }
}

function demoted(host: HostName, primary: HostName): readonly Op[] {
  return [
    { exec: { argv: ['docker', 'node', 'demote', nodeIdOf(host)] }, on: primary, timeoutSeconds: 60 },
    { await: [nodeIs(primary, host, { role: 'worker' })], withinSeconds: 120 },
  ]
}

/** Undoes a join: the host leaves the swarm, and its node is deleted once the managers list it as down. */
function leaves(host: HostName, primary: HostName, before: readonly Op[]): Change {
  return {
    goal: [
      { fact: 'docker.swarm', host, is: { state: 'inactive' } },
      { fact: 'docker.node', host: primary, args: { name: host }, is: null },
    ],
    run: [
      ...before,
      { exec: { argv: ['docker', 'swarm', 'leave'] }, timeoutSeconds: 120 },
      { await: [nodeIs(primary, host, { state: 'down' })], withinSeconds: 120 },
      forget(primary, host),
    ],
    withinSeconds: 30,
  }
}

/** Cancels a join that never completed. Refuses if the host has a node certificate from any swarm. */
export const GIVE_UP_JOIN = `root=$(docker info --format '{{.DockerRootDir}}') || exit
case $(docker info --format '{{.Swarm.LocalNodeState}}|{{.Swarm.NodeID}}') in
'pending|' | 'error|')
  [ ! -e "$root/swarm/certificates/swarm-node.crt" ] ||
    { echo 'runbook: this host was let into a swarm before: see whose it is' >&2; exit 3; }
  exec docker swarm leave --force ;;
esac`

/** Makes a join step cancel the host's timed-out join first, since the engine refuses a second join. */
export function anew(step: Step): Step {
  if (!isJoin(step)) return step
  const leave: Op = {
    exec: { argv: ['sh', '-c', GIVE_UP_JOIN, 'runbook-docker-give-up-join'] },
    timeoutSeconds: 120,
  }
  return {
    ...step,
    title: `${step.title}, after ending its last attempt, which never came through`,
    requires: step.requires.map(check =>
      check.fact === 'docker.swarm' && check.host === step.host ? { ...check, is: { nodeId: null } } : check,
    ),
    run: [leave, ...step.run],
  }
}
