import { usedHosts } from '../usedHosts.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { FactRef } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { askStoppedEngine, findFormerHosts } from '../docker/stoppedEngine.ts'
import { askEngine } from '../docker/preflight.ts'
import { clockFact } from '../os/facts.ts'
import { compareVersions } from '../../plan/version.ts'
import { applyAcceptances } from '../accept.ts'
import { findDtrBackup } from '../backup/fresh.ts'
import { isEngineStopped, observeMembership } from './members.ts'
import { checkClockSkew } from './clockFindings.ts'
import { type DtrChanges, computeDtrChanges, STORAGE_DIFFERS } from './changes.ts'
import { askCopyComparison } from './copyComparison.ts'
import { mountOptionsCheck } from './mount.ts'
import { findForbiddenSteps } from './forbiddenSteps.ts'
import { adviseOnHelperContainer } from './facts.ts'
import { dtrFinding } from './find.ts'
import { checkMovedReplicas, checkRegistryOnUnlistedNodes, checkReplicaPorts } from './placementFindings.ts'
import { dtrFindingPages } from './pages.ts'
import { checkLocalImageLoss, checkStorageSettings } from './storageFindings.ts'
import { askStoreKey } from './storeKey.ts'
import { checkDtrUpgrade } from './upgradeFindings.ts'
import { convergeDtr } from './plays/converge.ts'
import { pickPrimaryManager, getRenewedLicenseExpiry } from '../ucp/cluster.ts'
import { hostsWithStoppedEngine } from './selfRecovery.ts'
import { describeVerdict, ADVICE_BY_VERDICT, type Verdict } from './verdict.ts'
import {
  askLoginManager,
  askCluster,
  askHelper,
  askInterruptedRun,
  askPing,
  askReplica,
  askSettings,
  chooseDonorReplica,
  replicaRunState,
  type DtrTopology,
  asDtrTopology,
} from './questions.ts'

/** Lists the facts to gather before planning DTR's steps. */
export function dtrQueries(topology: Topology): readonly FactRef[] {
  const wanted = asDtrTopology(topology)
  if (!wanted) return []
  const { replicas } = wanted.dtr
  // Query every host, because leftovers of old replicas can be anywhere.
  const everywhere = usedHosts(topology)
    .sort()
    .flatMap(host => [askReplica({ host }), askHelper({ host })])
  // A host with a stopped Docker Engine may still hold a replica.
  const engines = topology.docker.hosts.map(host => askEngine(topology, host))
  const former = findFormerHosts(topology).flatMap(host => [
    askEngine(topology, host),
    askStoppedEngine(host),
  ])
  const replicaQueries = replicas.flatMap(replica => [
    askReplica(replica),
    askInterruptedRun(replica),
    askPing(replica),
    askCluster(wanted, replica),
    askSettings(wanted, replica),
  ])
  const asked =
    wanted.ucp.certificates || removesMembers(topology)
      ? replicas.map(replica => askLoginManager(wanted, replica))
      : []
  const isCopyConfirmed = topology.accepts?.some(({ code }) => code === STORAGE_DIFFERS) === true
  const copies = replicas.flatMap(replica =>
    isCopyConfirmed ? (askCopyComparison(topology.storage, replica) ?? []) : [],
  )
  const mounts = replicas.flatMap(replica => mountOptionsCheck(topology.storage, replica) ?? [])
  const keys = replicas.flatMap(replica => askStoreKey(wanted, replica) ?? [])
  const clocks = replicas.length > 1 ? replicas.map(({ host }) => factQuery(clockFact, host)) : []
  return [
    ...everywhere,
    ...engines,
    ...former,
    ...clocks,
    ...replicaQueries,
    ...asked,
    ...copies,
    ...mounts,
    ...keys,
  ]
}

function removesMembers({ prune, absent }: Topology): boolean {
  return prune === true || absent !== undefined
}

/** Returns the errors and warnings about the registry's current state. */
export function dtrFindings(topology: Topology, facts: Facts): readonly Finding[] {
  const wanted = asDtrTopology(topology)
  if (!wanted) return []
  const changes = computeDtrChanges(wanted, facts)
  const clockFindings = checkClockSkew(wanted, changes.census, facts)
  if (clockFindings.length > 0) return clockFindings
  // If the replicas were queried on the wrong ports, all other findings would be guesses.
  const portFindings = checkReplicaPorts(wanted, changes, facts)
  if (portFindings.length > 0) return portFindings
  return applyAcceptances(topology, dtrFindingPages, [
    ...wanted.dtr.replicas.flatMap((replica, i) => checkReplicaHost(changes, replica, i, facts)),
    ...usedHosts(topology)
      .sort()
      .flatMap(host => checkHelperContainer(host, facts)),
    ...checkAdminLogin(wanted, facts),
    ...checkMembership(wanted, changes, facts),
    ...checkDtrUpgrade(wanted, changes, facts),
    ...checkStorageSettings(wanted, changes, facts),
    ...checkLocalImageLoss(wanted, changes, facts),
    ...checkForbiddenSteps(wanted, changes, facts),
    ...checkUcpCaChange(wanted, changes),
    ...checkStaleLicense(wanted, changes, facts),
    ...checkWebCertificateCa(wanted, changes, facts),
    ...checkWantedButAbsent(wanted, changes),
    ...checkMovedReplicas(wanted, changes, facts),
    ...checkLostRegistryBackup(wanted, changes, facts),
    ...checkRegistryOnUnlistedNodes(wanted, changes, facts),
  ])
}

/** Refuses to install an empty registry if a backup of a lost one exists: a restore never overwrites a registry. */
function checkLostRegistryBackup(
  { topology, dtr }: DtrTopology,
  { census }: DtrChanges,
  facts: Facts,
): readonly Finding[] {
  const isGone = dtr.replicas.every(replica => lookUpAnswer(askReplica(replica), facts) !== undefined)
  if (!isGone || census.database !== 'silent' || census.carried.length > 0) return []
  const set = topology.backup && findDtrBackup(topology, facts)
  if (set === undefined) return []
  return [
    dtrFinding(
      'RB0806',
      ['dtr'],
      `no host has the registry that backup set ${set} contains, so apply would install an empty registry`,
      '`runbook restore FILE` brings it back; where an empty one is wanted, accept RB0806',
    ),
  ]
}

/** Warns if only the CA differs from the playbook. DTR can only change its CA together with the certificate. */
function checkWebCertificateCa(
  wanted: DtrTopology,
  { census, changesCertificate }: DtrChanges,
  facts: Facts,
): readonly Finding[] {
  const { certificates } = wanted.dtr
  const current = census.witness && lookUpAnswer(askSettings(wanted, census.witness), facts)?.authority
  if (!certificates || changesCertificate || !current || current === certificates.ca.sha256) return []
  return [
    dtrFinding(
      'RB0879',
      ['dtr', 'certificates', 'ca'],
      `the CA certificate that the registry gives to clients differs from ${certificates.ca.file}`,
      'run the DTR command `reconfigure` by hand with --dtr-ca, --dtr-cert and --dtr-key; see runbook explain RB0879',
    ),
  ]
}

/** Warns about healthy replicas that are listed under both `dtr.replicas` and `absent.replicas`. */
function checkWantedButAbsent({ topology, dtr }: DtrTopology, { census }: DtrChanges): readonly Finding[] {
  return (topology.absent?.replicas ?? []).flatMap((id, i) => {
    const replica = dtr.replicas.find(planned => planned.id === id)
    const isWell = census.members.some(member => member.id === id && member.state === 'healthy')
    if (!replica || !isWell) return []
    const message = `replica ${id} shall be gone, and stays: it is well, and 'dtr.replicas' wants it on ${replica.host}`
    return [dtrFinding('RB0878', ['absent', 'replicas', i], message, 'delete it in one of the two places')]
  })
}

/** Warns that DTR keeps its old licence. DTR copies UCP's licence at installation and has no API to update it. */
function checkStaleLicense({ ucp }: DtrTopology, { census }: DtrChanges, facts: Facts): readonly Finding[] {
  const until = getRenewedLicenseExpiry(ucp, facts, pickPrimaryManager(ucp, facts))
  if (until === undefined || census.version === undefined) return []
  return [
    dtrFinding(
      'RB0898',
      ['ucp', 'license'],
      `UCP gets the licence that ends ${until.slice(0, 10)}; the registry keeps the one of its installation`,
      'upload the same licence file on the settings page of the DTR web interface',
    ),
  ]
}

/** Reports a change of UCP's certificate authority that DTR cannot follow automatically. */
function checkUcpCaChange({ ucp }: DtrTopology, { renewal }: DtrChanges): readonly Finding[] {
  if (!renewal || !('why' in renewal)) return []
  return [
    dtrFinding(
      'RB0833',
      ['ucp', 'certificates'],
      `UCP has a certificate of another authority than ${ucp.certificates?.ca.file ?? 'the playbook'}, DTR trusts that one, and ${renewal.why}`,
      "replace UCP's certificate and reconfigure DTR with the new CA by hand; see runbook explain RB0833",
    ),
  ]
}

function checkReplicaHost(
  changes: DtrChanges,
  replica: ReplicaSpec,
  index: number,
  facts: Facts,
): readonly Finding[] {
  const { host, id } = replica
  const path = ['dtr', 'replicas', index]
  const answer = lookUpAnswer(askReplica(replica), facts)
  const going = [...changes.broken, ...changes.blockingMembers, ...changes.strays].map(stray => stray.id)
  const results: Finding[] = []
  for (const other of Object.keys(answer ?? {}).filter(candidate => candidate !== id)) {
    if (going.includes(other)) continue
    results.push(
      dtrFinding(
        'RB0850',
        path,
        `${host} carries parts of replica ${other}, but the playbook expects replica ${id} on that host`,
        `to keep replica ${other}, write 'id: "${other}"'; to remove it, list it under 'absent: {replicas: […]}' or use --prune`,
        host,
      ),
    )
  }
  if (answer === null && lookUpAnswer(askPing(replica), facts)) {
    results.push(
      dtrFinding(
        'RB0853',
        path,
        `a program other than DTR is listening on port ${replica.httpsPort} of ${host}`,
        'stop that program, or set another httpPort and httpsPort for the replica',
        host,
      ),
    )
  }
  return results
}

/** Reports a running or leftover helper container of DTR's installer. */
function checkHelperContainer(host: string, facts: Facts): readonly Finding[] {
  const answer = lookUpAnswer(askHelper({ host }), facts)
  if (answer?.running)
    return [
      dtrFinding(
        'RB0892',
        ['dtr'],
        `the DTR installer is already running on ${host}`,
        `wait until the installer has finished. ${adviseOnHelperContainer(answer, host) ?? ''}`,
        host,
      ),
    ]
  if (!answer?.left) return []
  return [
    dtrFinding(
      'RB0852',
      ['dtr'],
      `an interrupted DTR installer left its container dtr-phase2 on ${host}`,
      '`runbook apply` prints the end of the log and removes the container',
      host,
    ),
  ]
}

/** Reports that the registry rejects the administrator's login. */
function checkAdminLogin(wanted: DtrTopology, facts: Facts): readonly Finding[] {
  if (observeMembership(wanted, facts).database !== 'refused') return []
  const donor = chooseDonorReplica(wanted, facts)
  const answer = [donor, ...wanted.dtr.replicas].map(replica => ({
    host: replica.host,
    code: lookUpAnswer(askCluster(wanted, replica), facts)?.code,
  }))
  const refused = answer.find(({ code }) => code === 401 || code === 403)
  if (!refused) return []
  return [
    dtrFinding(
      'RB0854',
      ['ucp', 'adminPassword'],
      `the registry on ${refused.host} answers ${String(refused.code)} to its administrator`,
      'check adminUsername and adminPassword',
      refused.host,
    ),
  ]
}

function checkMembership(wanted: DtrTopology, changes: DtrChanges, facts: Facts): readonly Finding[] {
  const { census, diagnosis } = changes
  const { replicas } = wanted.dtr
  const path = ['dtr', 'replicas']
  const results: Finding[] = []
  const stopped = replicas.filter(
    replica =>
      replicaRunState(replica, facts) === 'stopped' || isEngineStopped(wanted.topology, facts, replica.host),
  )
  if (diagnosis.verdict === 'lost') {
    const canStart = stopped.length > 0
    results.push(
      dtrFinding(
        canStart ? 'RB0884' : 'RB0891',
        path,
        canStart
          ? `the registry has lost its majority; ${stopped.map(replica => replica.host).join(', ')} can be started, which apply tries first`
          : census.kept.length > 0
            ? `the containers of the registry are gone, and its data is still in volumes on ${census.kept.map(({ host }) => host).join(', ')}`
            : 'the registry has lost its majority, and no reachable host has a stopped replica to start',
        census.kept.length > 0
          ? '`runbook recover dtr-majority-loss` rebuilds the registry from these volumes; remove the volumes dtr-* only if the data is not needed or you will restore a backup'
          : ADVICE_BY_VERDICT.lost,
      ),
    )
  }
  const known = census.members.some(member => replicas.some(replica => replica.id === member.id))
  const elsewhere = census.carried.filter(
    candidate => candidate.containers > 0 && !replicas.some(replica => replica.id === candidate.id),
  )
  const anyHere = census.carried.some(candidate => replicas.some(replica => replica.id === candidate.id))
  if (!known && !anyHere && elsewhere.length > 0) {
    results.push(
      dtrFinding(
        'RB0888',
        path,
        `a registry is there already (${elsewhere.map(replica => `${replica.id} on ${replica.host}`).join(', ')}) and none of the playbook's replicas belongs to it`,
        'keep at least one existing replica in the playbook, with its id, so that new replicas can join through it. If you changed `name:`, restore it: replica ids are derived from the name',
      ),
    )
  }
  if (census.database !== 'told' && (known || anyHere) && elsewhere.length > 0)
    results.push(
      dtrFinding(
        'RB0893',
        path,
        `the registry does not say who its members are, and ${elsewhere.map(replica => `${replica.id} on ${replica.host}`).join(', ')} may be among them`,
        '`runbook apply FILE` first starts every replica that is stopped, then plans again; if all run, `runbook status FILE` says why the registry does not answer',
      ),
    )
  const untold = census.database === 'told' ? [] : hostsWithStoppedEngine(wanted, facts)
  if (removesMembers(wanted.topology) && untold.length > 0)
    results.push(
      dtrFinding(
        'RB0893',
        path,
        `the registry does not say who its members are, and any of them may be on ${untold.join(', ')}, where the engine is off`,
        '`runbook apply FILE` first starts the engines, then plans again',
      ),
    )
  // Port changes run first and need all replicas on the same version.
  if (census.mixed && changes.moved.length > 0)
    results.push(
      dtrFinding(
        'RB0894',
        path,
        'an upgrade stopped halfway, and replicas are to listen on other ports',
        'set the current ports in the playbook and apply to finish the upgrade, then change the ports',
      ),
    )
  for (const candidate of changes.unlistedReplicas) {
    const isMember = census.members.some(member => member.id === candidate.id)
    const where = candidate.host === undefined ? '' : ` on ${candidate.host}`
    if (isMember)
      results.push(
        dtrFinding(
          'RB0855',
          path,
          `the registry has a member ${candidate.id}${where} that is not in the playbook`,
          `to keep the replica, add its id and host to the playbook; to remove it, list it under 'absent: {replicas: ["${candidate.id}"]}' or use --prune`,
        ),
      )
    else if (!replicas.some(replica => replica.host === candidate.host))
      results.push(
        dtrFinding(
          'RB0883',
          path,
          `parts of replica ${candidate.id}${where}, which the registry does not know`,
          `name it under 'absent: {replicas: ["${candidate.id}"]}' or use --prune to delete its containers and volumes`,
        ),
      )
  }
  replicas.forEach((replica, index) => {
    if (diagnosis.ghosts.includes(replica.id))
      results.push(
        dtrFinding(
          'RB0856',
          [...path, index],
          `replica ${replica.id} is a member of the registry and nothing of it is on ${replica.host}: a ghost`,
          'apply removes the id through a healthy replica, then joins it again',
          replica.host,
        ),
      )
    const willBeDestroyed = changes.strays.some(stray => stray.id === replica.id)
    if (
      diagnosis.strays.includes(replica.id) &&
      !willBeDestroyed &&
      replicaRunState(replica, facts) !== 'absent' &&
      !lookUpAnswer(askInterruptedRun(replica), facts)?.ours
    )
      results.push(
        dtrFinding(
          'RB0857',
          [...path, index],
          `replica ${replica.id} is on ${replica.host} and the registry does not know it: a stray`,
          'runbook did not leave this replica behind; use --prune to delete it and join a new replica',
          replica.host,
        ),
      )
  })
  const leaving = [...changes.blockingMembers, ...changes.leavers]
  if (leaving.length > 0 && replicas.length === 1 && census.version !== undefined) {
    if (compareVersions(census.version, '2.6.1') < 0)
      results.push(
        dtrFinding(
          'RB0890',
          path,
          `DTR ${census.version} cannot shrink from two replicas to one`,
          'upgrade to 2.6.1 or later first, or keep three',
        ),
      )
  }
  return results
}

/** Reports the first planned step that is unsafe in the registry's state at that point. */
function checkForbiddenSteps(wanted: DtrTopology, changes: DtrChanges, facts: Facts): readonly Finding[] {
  // Skip steps on unreachable hosts, because those steps never run.
  const isAnswered = (question: FactRef): boolean => lookUpAnswer(question, facts) !== undefined
  const steps = convergeDtr({ topology: wanted.topology, facts, after: [] }).filter(
    ({ host }) => isAnswered(askEngine(wanted.topology, host)) || isAnswered(askReplica({ host })),
  )
  // Report only the first forbidden step, since the later steps would not run.
  return findForbiddenSteps(steps, changes, facts)
    .slice(0, 1)
    .map(({ step, operation, verdict: predicted }) => {
      // Prefer the observed state to the state predicted after the starts.
      const { verdict: current } = changes.diagnosis
      const verdict = ['lost', 'unknown', 'unwell', 'no-login'].includes(current) ? current : predicted
      return dtrFinding(
        'RB0885',
        ['dtr'],
        `${step.id} (${operation}) is not allowed while the registry is ${describeVerdict(verdict)}`,
        adviseOnVerdict(verdict, changes),
      )
    })
}

/** Returns advice for a state that blocks the plan. Stopped replicas are the usual cause, so they come first. */
function adviseOnVerdict(verdict: Verdict, { census, unlistedReplicas }: DtrChanges): string {
  const stopped = census.carried.filter(
    replica => replica.containers > 0 && !replica.running && !replica.half,
  )
  if (stopped.length > 0 && ['lost', 'unknown', 'unwell'].includes(verdict))
    return `containers are stopped on ${stopped.map(({ host }) => host).join(', ')}: \`runbook apply FILE\` first starts them, then plans again`
  const unwell = census.members.find(
    member => member.state !== 'healthy' && unlistedReplicas.some(({ id }) => id === member.id),
  )
  return unwell
    ? `member ${unwell.id} is unhealthy and no longer in the playbook: list it under 'absent: {replicas: ["${unwell.id}"]}' or use --prune`
    : ADVICE_BY_VERDICT[verdict]
}
