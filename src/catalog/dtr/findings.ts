import { usedHosts } from '../usedHosts.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { FactRef } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { askStoppedEngine, findFormerHosts } from '../docker/stoppedEngine.ts'
import { askEngine } from '../docker/preflight.ts'
import { clockFact } from '../os/facts.ts'
import { applyAcceptances } from '../accept.ts'
import { findDtrBackup } from '../backup/fresh.ts'
import { observeMembership } from './members.ts'
import { checkClockSkew } from './clockFindings.ts'
import { type DtrChanges, computeDtrChanges, STORAGE_DIFFERS } from './changes.ts'
import { askCopyComparison } from './copyComparison.ts'
import { mountOptionsCheck } from './mount.ts'
import { adviseOnHelperContainer } from './facts.ts'
import { dtrFinding } from './find.ts'
import { checkMovedReplicas, checkRegistryOnUnlistedNodes, checkReplicaPorts } from './placementFindings.ts'
import { dtrFindingPages } from './pages.ts'
import { checkLocalImageLoss, checkStorageSettings } from './storageFindings.ts'
import { askStoreKey } from './storeKey.ts'
import { checkDtrUpgrade } from './upgradeFindings.ts'
import { pickPrimaryManager, getRenewedLicenseExpiry } from '../ucp/cluster.ts'
import {
  askLoginManager,
  askCluster,
  askHelper,
  askInterruptedRun,
  askPing,
  askReplica,
  askSettings,
  chooseDonorReplica,
  type DtrTopology,
  asDtrTopology,
} from './questions.ts'
import { removesMembers, checkMembership, checkForbiddenSteps } from './membershipFindings.ts'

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
      'run `runbook restore FILE` to restore the registry; to start with an empty one instead, accept RB0806',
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
    const message = `replica ${id} is listed as absent, but is kept: it is healthy, and 'dtr.replicas' lists it on ${replica.host}`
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
      `UCP gets a new licence that expires on ${until.slice(0, 10)}, but the registry keeps the licence that it was installed with`,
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
