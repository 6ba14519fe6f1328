import { execOp } from '../../os/steps.ts'
import { parseJson, requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import { markerAbsentCheck, SET_MARKER_FOLDER } from '../../plan/markers.ts'
import type { Check, Command, HostName, Op } from '../../plan/step.ts'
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
 * Wraps `docker`, so that it repeats a command for up to two minutes while the engine says that it is no manager.
 * An engine says so, and does nothing, while it restarts its swarm node after an error (moby, daemon/cluster/noderunner.go).
 * The pause before each restart doubles, up to 30 s.
 */
const PATIENT_DOCKER_FUNCTION = `docker() {
  repeats=0
  until { refusal=$(command docker "$@" 2>&1 >&3); } 3>&1; do
    docker_code=$? repeats=$((repeats+1))
    case $refusal in *'not a swarm manager'*) [ "$repeats" -gt 120 ] || { sleep 1; continue; } ;; esac
    printf '%s\\n' "$refusal" >&2; return "$docker_code"
  done
}`

/**
 * Shell code that must follow every `--force-new-cluster`: it waits for the leader, then forces a Raft snapshot.
 * The last snapshot still names the old managers. A restart would bring them back, and a manager that joins
 * would ignore a leader that is not among them, which costs the quorum.
 */
export const FORCE_RAFT_SNAPSHOT = `i=0
until docker node ls >/dev/null 2>&1 && old=$(docker info --format '{{.Swarm.Cluster.Spec.Raft.SnapshotInterval}}'); do
  i=$((i+1)); [ "$i" -lt 120 ] || { echo 'no leader two minutes after --force-new-cluster' >&2; exit 1; }; sleep 1
done
${PATIENT_DOCKER_FUNCTION}
[ "$old" -gt 1 ] 2>/dev/null || old=10000
docker swarm update --snapshot-interval 1 >/dev/null || exit
docker network rm runbook-temporary >/dev/null 2>&1
docker network create --driver overlay runbook-temporary >/dev/null && docker network rm runbook-temporary >/dev/null
made=$?
docker swarm update --snapshot-interval "$old" >/dev/null || exit
[ "$made" = 0 ] || exit "$made"`

/** Marks the Raft snapshot as pending. Between the election and the snapshot, Docker's own answers do not show that. */
const SNAPSHOT_MARKER = 'raft-snapshot'

/**
 * Defines the shell function `is_alone`, which succeeds if this manager knows of others and none accepts a connection.
 * curl also exits with 28 if a manager accepts and stays silent, but only after the 15 s that an election gets.
 */
const IS_ALONE_FUNCTION = `is_alone() {
  peers=$(docker info --format '{{$own := .Swarm.NodeID}}{{range .Swarm.RemoteManagers}}{{if ne .NodeID $own}}{{.Addr}} {{end}}{{end}}') &&
    [ -n "$peers" ] && [ -z "$(set -f; for peer in $peers; do
      { curl -q -sg --noproxy '*' --connect-timeout 2 --max-time 15 -o /dev/null "http://$peer"
        case $? in (7 | 28) ;; (*) echo "$peer" ;; esac; } &
    done)" ]
}`

/**
 * Runs `docker swarm init --force-new-cluster`, unless the swarm gets a leader within 15 s. Arguments: ADDRESS RUN-ID.
 * A manager that reaches no other does not wait, because no election can be under way.
 * The output is discarded, because it contains the join token.
 */
export const FORCE_NEW_CLUSTER_SCRIPT = `set -u
leads() { docker node ls >/dev/null 2>&1; }
${IS_ALONE_FUNCTION}
i=0
leads || is_alone || until leads; do i=$((i+1)); [ "$i" -lt 4 ] || break; sleep 5; done
${SET_MARKER_FOLDER}
pending=$runbook_owed/${SNAPSHOT_MARKER}
if ! leads; then
  (umask 077 && mkdir -p "$pending" && echo "$2" >"$pending/refound") || exit
  docker swarm init --force-new-cluster --advertise-addr "$1:2377" >/dev/null || exit
fi
${FORCE_RAFT_SNAPSHOT}
rm -rf -- "$pending"`

/** Stops Docker and its socket unit, which would otherwise restart Docker on the next request. */
export const STOP_ENGINE_SCRIPT = `systemctl stop docker.socket 2>/dev/null
exec systemctl stop docker`

/** Makes a host leave its old swarm once that swarm has no leader. Waits up to 60 s for Docker to notice the lost leader. */
export const LEAVE_STALE_SWARM_SCRIPT = `state=$(docker info --format '{{.Swarm.LocalNodeState}}') || exit
i=0
while docker node ls >/dev/null 2>&1; do
  i=$((i+1))
  [ "$i" -lt 13 ] || { echo 'this host is a manager of a swarm that has a leader: nothing is cleared'; exit 0; }
  sleep 5
done
[ "$state" = inactive ] || docker swarm leave --force || exit`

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

export function buildForceNewClusterCommand(address: string): Command {
  return { argv: ['sh', '-c', FORCE_NEW_CLUSTER_SCRIPT, 'runbook-docker-refound', address, { run: 'id' }] }
}

export function buildSnapshotTakenChecks(manager: HostName): readonly Check[] {
  return [
    { fact: raftSnapshotFact.name, host: manager, is: { eager: false } },
    markerAbsentCheck(manager, SNAPSHOT_MARKER),
  ]
}

const SWARM_STATE = "a host's swarm state"

export function buildLeaveStaleSwarmCommand(): Command {
  return { argv: ['sh', '-c', LEAVE_STALE_SWARM_SCRIPT, 'runbook-docker-leave-old'], deletes: SWARM_STATE }
}

export function buildLeaveSwarmOp(...flags: readonly '--force'[]): Op {
  return { exec: { argv: ['docker', 'swarm', 'leave', ...flags], deletes: SWARM_STATE }, timeoutSeconds: 120 }
}

export function buildStopEngineOp(host: HostName): Op {
  return execOp(['sh', '-c', STOP_ENGINE_SCRIPT, 'runbook-docker-halt'], 180, host)
}

export function buildRemoveDeadNodesOp(manager: HostName, hostname: HostName): Op {
  return execOp(['sh', '-c', REMOVE_DEAD_NODES_SCRIPT, 'runbook-docker-forget', hostname], 120, manager)
}
