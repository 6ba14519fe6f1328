import { embedScript } from '../../embed/script.ts'
import { execOp } from '../../os/steps.ts'
import { parseJson, requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import { markerAbsentCheck, SET_MARKER_FOLDER } from '../../plan/markers.ts'
import type { Check, Command, HostName, Op, Value } from '../../plan/step.ts'
import { getNestedField } from './engineApi.ts'
import { isNotSwarmManager } from '../dockerMessages.ts'
import { nodeListFact, swarmStateFact } from './swarmFacts.ts'

/** Docker commands used to recover from quorum loss, with sources. A test compares the scripts with this list. */
export const quorumRecoveryCommands = [
  {
    name: 'force-new-cluster',
    form: 'docker swarm init --force-new-cluster --advertise-addr ADDRESS:2377',
    source: 'docker/docs engine/swarm/admin_guide.md, ee/admin/disaster-recovery.md',
    versions: 'all engines with swarm mode',
  },
  {
    name: 'snapshot',
    form: 'docker swarm update --snapshot-interval 1; docker network create --driver overlay NAME; docker network rm NAME; docker swarm update --snapshot-interval OLD',
    source:
      'dockerpac/dr, 6: "force a new Swarm snapshot to happen"; in no manual. The log that still has the old managers is thereby left behind',
    versions: 'seen with engines of UCP 3.2 and 3.3',
  },
  {
    name: 'node rm',
    form: 'docker node rm --force NODE, of nodes that are not ready',
    source: 'docker/docs ee/admin/disaster-recovery.md, dockerpac/dr, 6',
    versions: 'all engines with swarm mode',
  },
] as const

/**
 * After electing a leader, a quorum recovery must force a Raft snapshot. Docker does not show whether that is still to be done,
 * so runbook leaves a marker with this name on the host until the snapshot is written.
 */
const SNAPSHOT_MARKER = 'raft-snapshot'

export const FORCE_NEW_CLUSTER_SCRIPT = embedScript('products/docker/forceNewCluster.sh', {
  SET_MARKER_FOLDER,
  SNAPSHOT_MARKER,
})

/** Stops Docker and its socket unit, which would otherwise restart Docker on the next request. */
export const STOP_ENGINE_SCRIPT = `systemctl stop docker.socket 2>/dev/null
exec systemctl stop docker`

const FREE_GOSSIP_PORT_SCRIPT = embedScript('products/docker/freeGossipPort.sh')

/** Makes a host leave its old swarm once that swarm has no leader. Waits up to 60 s for Docker to notice the lost leader. */
export const LEAVE_STALE_SWARM_SCRIPT = `state=$(docker info --format '{{.Swarm.LocalNodeState}}') || exit
i=0
while docker node ls >/dev/null 2>&1; do
  i=$((i+1))
  [ "$i" -lt 13 ] || { echo 'this host is a manager of a swarm that has a leader, so its swarm state is kept'; exit 0; }
  sleep 5
done
[ "$state" = inactive ] || docker swarm leave --force || exit
${FREE_GOSSIP_PORT_SCRIPT}`

const LEAVE_ANY_SWARM_SCRIPT = `[ "$(docker info --format '{{.Swarm.LocalNodeState}}')" = inactive ] || exec docker swarm leave`

/** Removes every node with hostname $1 that is not ready. Runs on a manager. */
export const REMOVE_DEAD_NODES_SCRIPT = `list=$(docker node ls --format '{{.ID}} {{.Hostname}} {{.Status}}') || exit
printf '%s\\n' "$list" | while read -r id name state; do
  [ "$name" = "$1" ] || continue
  [ "$state" != Ready ] || continue
  docker node rm --force "$id" || exit
done`

/**
 * Detects an interrupted quorum recovery.
 * The recovery briefly sets the swarm's Raft snapshot interval to 1, so a value that is still 1 means that it did not finish.
 */
export const raftSnapshotFact: Fact<{ readonly eager: boolean }> = {
  name: 'docker.raft',
  about:
    'Whether managers write a snapshot after every change: null on a host that is not a manager or sees no leader, else {eager}.',
  scope: 'cluster',
  probe: () => swarmStateFact.probe(undefined),
  parse(exit) {
    const swarm = swarmStateFact.parse(exit, undefined)
    if (swarm === undefined) return undefined
    if (!swarm?.manager || !swarm.quorum) return null
    const interval = getNestedField(parseJson(exit.stdout), 'Cluster.Spec.Raft.SnapshotInterval')
    return typeof interval === 'number' ? { eager: interval <= 1 } : undefined
  },
}

export const nodeCountFact: Fact<{ readonly count: number }> = {
  name: 'docker.listed',
  about:
    'How many nodes a manager lists whose hostnames match args {pattern}, a regular expression: null on a host that is not a manager, else {count}.',
  scope: 'cluster',
  probe: () => nodeListFact.probe(undefined),
  parse(exit, args) {
    const nodes = nodeListFact.parse(exit, undefined)
    const hostnamePattern = new RegExp(requireStringArg(args, 'pattern'))
    return nodes && { count: nodes.filter(node => hostnamePattern.test(node.hostname)).length }
  },
}

const LIST_OBJECTS_SCRIPT = `for kind in service config secret; do docker "$kind" ls --format "$kind {{.Name}}" || exit; done
docker network ls --filter scope=swarm --format 'network {{.Name}}'`

export const swarmObjectsFact: Fact<readonly string[]> = {
  name: 'docker.objects',
  about:
    "The swarm's services, configs, secrets and networks except UCP's own, each as 'KIND NAME', read on a manager; null on a host that is not a manager.",
  scope: 'cluster',
  probe: () => ({ argv: ['sh', '-c', LIST_OBJECTS_SCRIPT, 'runbook-docker-objects'] }),
  parse(exit) {
    if (isNotSwarmManager(exit)) return null
    if (exit.code !== 0) return undefined
    return exit.stdout
      .split('\n')
      .filter(line => /^\w+ (?!ucp-|com\.docker\.)/.test(line))
      .sort()
  },
}

export function swarmObjectsQuery(host: HostName) {
  return factQuery(swarmObjectsFact, host)
}

export function buildNodesRemovedCheck(manager: HostName, names: readonly HostName[]): Check {
  const pattern = `^(${names.map(name => name.replaceAll('.', String.raw`\.`)).join('|')})$`
  return { fact: nodeCountFact.name, host: manager, args: { pattern }, is: { count: 0 } }
}

export function buildForceNewClusterCommand(address: string, mayRestart: boolean, nodeKey?: Value): Command {
  const currentRunId = { run: 'id' } as const
  const mayRestartFlag = mayRestart ? ['yes'] : []
  const script = ['sh', '-c', FORCE_NEW_CLUSTER_SCRIPT, 'runbook-docker-refound']
  const secretKeptOutOfArgv = nodeKey !== undefined && { stdin: nodeKey }
  return { argv: [...script, address, currentRunId, ...mayRestartFlag], ...secretKeptOutOfArgv }
}

export function buildForcedRaftSnapshotFinishedChecks(manager: HostName): readonly Check[] {
  const snapshotIntervalIsBackToNormal = { ...factQuery(raftSnapshotFact, manager), is: { eager: false } }
  const noSnapshotIsPending = markerAbsentCheck(manager, SNAPSHOT_MARKER)
  return [snapshotIntervalIsBackToNormal, noSnapshotIsPending]
}

const SWARM_STATE = "a host's swarm state"

export function buildLeaveStaleSwarmCommand(): Command {
  return { argv: ['sh', '-c', LEAVE_STALE_SWARM_SCRIPT, 'runbook-docker-leave-old'], deletes: SWARM_STATE }
}

export function buildLeaveSwarmOp(...flags: readonly '--force'[]): Op {
  return { exec: { argv: ['docker', 'swarm', 'leave', ...flags], deletes: SWARM_STATE }, timeoutSeconds: 120 }
}

/**
 * After leaving a swarm, Docker sometimes keeps its gossip port (7946) open, which breaks overlay networks in its next swarm.
 * This operation restarts Docker in that case.
 */
export function buildFreeGossipPortOp(): Op {
  return execOp(['sh', '-c', FREE_GOSSIP_PORT_SCRIPT, 'runbook-docker-free-port'], 300)
}

/**
 * Builds an operation that makes a worker leave its swarm. It also succeeds if the host has already left, so it can be retried.
 * It does not use `--force`, so Docker refuses if the host is a manager.
 */
export function buildLeaveLostSwarmOp(): Op {
  const argv = [
    'sh',
    '-c',
    `(${LEAVE_ANY_SWARM_SCRIPT}) || exit\n${FREE_GOSSIP_PORT_SCRIPT}`,
    'runbook-docker-leave-any',
  ]
  return { exec: { argv, deletes: SWARM_STATE }, timeoutSeconds: 300 }
}

export function buildStopEngineOp(host: HostName): Op {
  return execOp(['sh', '-c', STOP_ENGINE_SCRIPT, 'runbook-docker-halt'], 180, host)
}

export function buildRemoveDeadNodesOp(manager: HostName, hostname: HostName): Op {
  return execOp(['sh', '-c', REMOVE_DEAD_NODES_SCRIPT, 'runbook-docker-forget', hostname], 120, manager)
}
