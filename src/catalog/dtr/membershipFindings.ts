import type { Topology } from '../../playbook/topology.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { FactRef } from '../../plan/step.ts'
import { askEngine } from '../docker/preflight.ts'
import { compareVersions } from '../../plan/version.ts'
import { isEngineStopped } from './members.ts'
import { type DtrChanges } from './changes.ts'
import { findForbiddenSteps } from './forbiddenSteps.ts'
import { createDtrFinding } from './find.ts'
import { convergeDtr } from './plays/converge.ts'
import { hostsWithStoppedEngine } from './selfRecovery.ts'
import { describeVerdict, ADVICE_BY_VERDICT, type Verdict } from './verdict.ts'
import { askInterruptedRun, askReplica, getReplicaRunState, type DtrTopology } from './questions.ts'

export function checkMembership(
  dtrTopology: DtrTopology,
  changes: DtrChanges,
  facts: Facts,
): readonly Finding[] {
  const { membership, diagnosis } = changes
  const { replicas } = dtrTopology.dtr
  const path = ['dtr', 'replicas']
  const results: Finding[] = []
  const stopped = replicas.filter(
    replica =>
      getReplicaRunState(replica, facts) === 'stopped' ||
      isEngineStopped(dtrTopology.topology, facts, replica.host),
  )
  if (diagnosis.verdict === 'lost') {
    const canStart = stopped.length > 0
    results.push(
      createDtrFinding(
        canStart ? 'RB0884' : 'RB0891',
        path,
        canStart
          ? `the registry has lost its majority; ${stopped.map(replica => replica.host).join(', ')} can be started, which apply tries first`
          : membership.withVolumesOnly.length > 0
            ? `the containers of the registry are gone, and its data is still in volumes on ${membership.withVolumesOnly.map(({ host }) => host).join(', ')}`
            : 'the registry has lost its majority, and no reachable host has a stopped replica to start',
        membership.withVolumesOnly.length > 0
          ? '`runbook recover dtr-majority-loss` rebuilds the registry from these volumes; remove the volumes dtr-* only if the data is not needed or you will restore a backup'
          : ADVICE_BY_VERDICT.lost,
      ),
    )
  }
  const known = membership.members.some(member => replicas.some(replica => replica.id === member.id))
  const elsewhere = membership.installed.filter(
    candidate => candidate.containers > 0 && !replicas.some(replica => replica.id === candidate.id),
  )
  const anyHere = membership.installed.some(candidate =>
    replicas.some(replica => replica.id === candidate.id),
  )
  if (!known && !anyHere && elsewhere.length > 0) {
    results.push(
      createDtrFinding(
        'RB0888',
        path,
        `a registry is there already (${elsewhere.map(replica => `${replica.id} on ${replica.host}`).join(', ')}) and none of the playbook's replicas belongs to it`,
        'keep at least one existing replica in the playbook, with its id, so that new replicas can join through it. If you changed `name:`, restore it: replica ids are derived from the name',
      ),
    )
  }
  if (membership.database !== 'listed' && (known || anyHere) && elsewhere.length > 0)
    results.push(
      createDtrFinding(
        'RB0893',
        path,
        `the registry does not say who its members are, and ${elsewhere.map(replica => `${replica.id} on ${replica.host}`).join(', ')} may be among them`,
        '`runbook apply FILE` first starts every replica that is stopped, then plans again; if all run, `runbook status FILE` says why the registry does not answer',
      ),
    )
  const untold = membership.database === 'listed' ? [] : hostsWithStoppedEngine(dtrTopology, facts)
  if (removesMembers(dtrTopology.topology) && untold.length > 0)
    results.push(
      createDtrFinding(
        'RB0893',
        path,
        `the registry does not say who its members are, and any of them may be on ${untold.join(', ')}, where the engine is off`,
        '`runbook apply FILE` first starts the engines, then plans again',
      ),
    )
  // Port changes run first and need all replicas on the same version.
  if (membership.hasMixedVersions && changes.moved.length > 0)
    results.push(
      createDtrFinding(
        'RB0894',
        path,
        'an upgrade stopped halfway, and replicas are to listen on other ports',
        'set the current ports in the playbook and apply to finish the upgrade, then change the ports',
      ),
    )
  for (const candidate of changes.unlistedReplicas) {
    const isMember = membership.members.some(member => member.id === candidate.id)
    const where = candidate.host === undefined ? '' : ` on ${candidate.host}`
    if (isMember)
      results.push(
        createDtrFinding(
          'RB0855',
          path,
          `the registry has a member ${candidate.id}${where} that is not in the playbook`,
          `to keep the replica, add its id and host to the playbook; to remove it, list it under 'absent: {replicas: ["${candidate.id}"]}' or use --prune`,
        ),
      )
    else if (!replicas.some(replica => replica.host === candidate.host))
      results.push(
        createDtrFinding(
          'RB0883',
          path,
          `found leftovers of replica ${candidate.id}${where}, which is not a member of the registry`,
          `name it under 'absent: {replicas: ["${candidate.id}"]}' or use --prune to delete its containers and volumes`,
        ),
      )
  }
  replicas.forEach((replica, index) => {
    if (diagnosis.ghosts.includes(replica.id))
      results.push(
        createDtrFinding(
          'RB0856',
          [...path, index],
          `the registry lists replica ${replica.id} as a member, but ${replica.host} has no part of it (a ghost)`,
          'apply removes the id through a healthy replica, then joins it again',
          replica.host,
        ),
      )
    const willBeDestroyed = changes.strays.some(stray => stray.id === replica.id)
    if (
      diagnosis.strays.includes(replica.id) &&
      !willBeDestroyed &&
      getReplicaRunState(replica, facts) !== 'absent' &&
      !lookUpAnswer(askInterruptedRun(replica), facts)?.ours
    )
      results.push(
        createDtrFinding(
          'RB0857',
          [...path, index],
          `replica ${replica.id} exists on ${replica.host}, but the registry does not list it as a member (a stray)`,
          'runbook did not leave this replica behind; use --prune to delete it and join a new replica',
          replica.host,
        ),
      )
  })
  const leaving = [...changes.blockingMembers, ...changes.healthyToRemove]
  if (leaving.length > 0 && replicas.length === 1 && membership.version !== undefined) {
    if (compareVersions(membership.version, '2.6.1') < 0)
      results.push(
        createDtrFinding(
          'RB0890',
          path,
          `DTR ${membership.version} cannot shrink from two replicas to one`,
          'upgrade to 2.6.1 or later first, or keep three',
        ),
      )
  }
  return results
}

/** Reports the first planned step that is unsafe in the registry's state at that point. */
export function checkForbiddenSteps(
  dtrTopology: DtrTopology,
  changes: DtrChanges,
  facts: Facts,
): readonly Finding[] {
  // Skip steps on unreachable hosts, because those steps never run.
  const isAnswered = (question: FactRef): boolean => lookUpAnswer(question, facts) !== undefined
  const steps = convergeDtr({ topology: dtrTopology.topology, facts, after: [] }).filter(
    ({ host }) => isAnswered(askEngine(dtrTopology.topology, host)) || isAnswered(askReplica({ host })),
  )
  // Report only the first forbidden step, since the later steps would not run.
  return findForbiddenSteps(steps, changes, facts)
    .slice(0, 1)
    .map(({ step, operation, verdict: predicted }) => {
      // Prefer the registry's observed state to the state predicted for after the stopped replicas have started.
      const { verdict: current } = changes.diagnosis
      const verdict = ['lost', 'unknown', 'unwell', 'no-login'].includes(current) ? current : predicted
      return createDtrFinding(
        'RB0885',
        ['dtr'],
        `${step.id} (${operation}) is not allowed while the registry is ${describeVerdict(verdict)}`,
        suggestFixForRegistryState(verdict, changes),
      )
    })
}

/** Returns advice for a state that blocks the plan. Stopped replicas are the usual cause, so they come first. */
function suggestFixForRegistryState(verdict: Verdict, { membership, unlistedReplicas }: DtrChanges): string {
  const stopped = membership.installed.filter(
    replica => replica.containers > 0 && !replica.running && !replica.half,
  )
  if (stopped.length > 0 && ['lost', 'unknown', 'unwell'].includes(verdict))
    return `containers are stopped on ${stopped.map(({ host }) => host).join(', ')}: \`runbook apply FILE\` first starts them, then plans again`
  const unhealthyMember = membership.members.find(
    member => member.state !== 'healthy' && unlistedReplicas.some(({ id }) => id === member.id),
  )
  return unhealthyMember
    ? `member ${unhealthyMember.id} is unhealthy and no longer in the playbook: list it under 'absent: {replicas: ["${unhealthyMember.id}"]}' or use --prune`
    : ADVICE_BY_VERDICT[verdict]
}

export function removesMembers({ prune, absent }: Topology): boolean {
  return prune === true || absent !== undefined
}
