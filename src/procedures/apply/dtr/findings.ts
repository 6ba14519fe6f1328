import { usedHosts } from '../../../compile/usedHosts.ts'
import { findNewestDtrBackupOfThisSwarm } from '../../../diagnosis/backupFreshness.ts'
import { isDtrGone } from '../../../diagnosis/dtrMembers.ts'
import { isEngineStopped } from '../../../diagnosis/hosts.ts'
import { pickPrimaryManager } from '../../../diagnosis/primaryManager.ts'
import { listRecordQueries } from '../../../diagnosis/record.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import { clockFact } from '../../../os/facts.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../../plan/fact.ts'
import type { FactRef } from '../../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../../playbook/topology.ts'
import { listQueriesToFindStoppedBalancers } from '../../../products/balancer/managed.ts'
import { listRouteOpenChecks } from '../../../products/balancer/ucpRoute.ts'
import { engineQuery } from '../../../products/docker/engineState.ts'
import {
  stoppedEngineQuery,
  listUnassignedHostsToSearchForDtr,
} from '../../../products/docker/stoppedEngine.ts'
import { queryStorageCopyComparison } from '../../../products/dtr/copyComparison.ts'
import { adviseOnDtrInstallerContainer } from '../../../products/dtr/facts.ts'
import { loginAddressQuery } from '../../../products/dtr/loginAddress.ts'
import { lastWriteQuery } from '../../../products/dtr/lossFacts.ts'
import { mountQuery } from '../../../products/dtr/mount.ts'
import {
  queryUcpManagerUsedForDtrLogins,
  dtrClusterQuery,
  dtrHelperContainerQuery,
  interruptedRunQuery,
  dtrPingQuery,
  dtrReplicaQuery,
  dtrSettingsQuery,
  chooseContactReplica,
  getReplicaRunState,
  type DtrTopology,
  asDtrTopology,
} from '../../../products/dtr/queries.ts'
import { listRegistrationQueries } from '../../../products/dtr/registration.ts'
import { s3AccessKeyQuery } from '../../../products/dtr/storeKey.ts'
import { getPlaybookLicenseExpiryIfLater } from '../../../products/ucp/cluster.ts'
import { ucpPingQuery } from '../../../products/ucp/facts.ts'
import { computeDtrChanges, isImageCopyConfirmed, type ObservedDtr } from './changes.ts'
import { checkClockSkew } from './clockFindings.ts'
import { allowsRemovingMembers, checkMembership, checkForbiddenSteps } from './membershipFindings.ts'
import { checkMovedReplicas, checkRegistryOnUnlistedNodes, checkReplicaPorts } from './placementFindings.ts'
import { checkLocalImageLoss, checkStorageSettings } from './storageFindings.ts'
import { checkDtrUpgrade } from './upgradeFindings.ts'
import { listSwitchBegunChecks } from '../../../diagnosis/lostStorage.ts'

/**
 * Returns the queries that show whether a stopped replica still belongs to DTR's cluster. They read the time of each replica's
 * last database write. If DTR's database is down, they also read the replica list that runbook has saved on the managers.
 */
function listQueriesWhetherStoppedReplicasAreMembers(
  { topology, ucp, dtr: { replicas } }: DtrTopology,
  facts: Facts,
): readonly FactRef[] {
  const hasStoppedEngine = replicas.some(({ host }) => isEngineStopped(facts, host))
  const hasStoppedReplica = replicas.some(replica => getReplicaRunState(replica, facts) === 'stopped')
  const canDtrListMembers = replicas.some(replica => lookUpAnswer(dtrPingQuery(replica), facts)?.database)
  const isMembershipUnclear = hasStoppedEngine || (hasStoppedReplica && !canDtrListMembers)
  const hasMuteReplica = replicas.some(
    replica =>
      getReplicaRunState(replica, facts) === 'running' && !lookUpAnswer(dtrPingQuery(replica), facts),
  )
  if (!isMembershipUnclear && !hasMuteReplica) return []
  const lastDatabaseWriteTimes = isMembershipUnclear ? replicas.map(lastWriteQuery) : []
  const membersRecordedOnManagers = canDtrListMembers ? [] : listRecordQueries(topology.name, ucp.managers)
  return [...lastDatabaseWriteTimes, ...membersRecordedOnManagers]
}

export function listDtrQueries(topology: Topology, facts?: Facts): readonly FactRef[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  const { replicas } = dtrTopology.dtr
  // Query every host, because leftovers of old DTR replicas can be anywhere.
  const containers = usedHosts(topology)
    .sort()
    .flatMap(host => [dtrReplicaQuery({ host }), dtrHelperContainerQuery({ host })])
  // A host with a stopped Docker Engine may still hold a replica.
  const engines = topology.docker.hosts.map(host => engineQuery(topology, host))
  const stoppedEngines = listUnassignedHostsToSearchForDtr(topology).flatMap(host => [
    engineQuery(topology, host),
    stoppedEngineQuery(host),
  ])
  const replicaQueries = replicas.flatMap(replica => [
    dtrReplicaQuery(replica),
    interruptedRunQuery(replica),
    dtrPingQuery(replica),
    dtrClusterQuery(dtrTopology, replica),
    dtrSettingsQuery(dtrTopology, replica),
    loginAddressQuery(dtrTopology, replica),
  ])
  const loginManagers =
    dtrTopology.ucp.certificates || allowsRemovingMembers(topology)
      ? replicas.map(replica => queryUcpManagerUsedForDtrLogins(dtrTopology, replica))
      : []
  const copies = replicas.flatMap(replica =>
    isImageCopyConfirmed(topology) ? (queryStorageCopyComparison(topology.storage, replica) ?? []) : [],
  )
  const mounts = topology.storage.kind === 'nfs' ? replicas.map(mountQuery) : []
  const keys = replicas.flatMap(replica => s3AccessKeyQuery(dtrTopology, replica) ?? [])
  const clocks = replicas.length > 1 ? replicas.map(({ host }) => factQuery(clockFact, host)) : []
  return [
    ...containers,
    ...(facts ? listQueriesWhetherStoppedReplicasAreMembers(dtrTopology, facts) : []),
    ...(facts ? listSwitchBegunChecks(dtrTopology, facts) : []),
    ...engines,
    ...stoppedEngines,
    ...clocks,
    ...replicaQueries,
    ...dtrTopology.ucp.managers.map(host => ucpPingQuery(dtrTopology.ucp, host)),
    ...loginManagers,
    ...listRegistrationQueries(dtrTopology),
    ...listRouteOpenChecks(topology),
    ...(topology.loadBalancer?.ucp ? listQueriesToFindStoppedBalancers(topology) : []),
    ...copies,
    ...mounts,
    ...keys,
  ]
}

export function listDtrFindings(topology: Topology, facts: Facts): readonly Finding[] {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return []
  const changes = computeDtrChanges(dtrTopology, facts)
  const clockFindings = checkClockSkew(dtrTopology, changes.membership, facts)
  if (clockFindings.length > 0) return clockFindings
  // If no DTR replica listens on the port that the playbook gives, DTR's state is unknown. Report the ports and stop here.
  const portFindings = checkReplicaPorts(dtrTopology, changes, facts)
  if (portFindings.length > 0) return portFindings
  const observed = { ...dtrTopology, changes, facts }
  return [
    ...dtrTopology.dtr.replicas.flatMap((replica, i) => checkReplicaHost(observed, replica, i)),
    ...usedHosts(topology)
      .sort()
      .flatMap(host => checkHelperContainer(host, facts)),
    ...checkAdminLogin(observed),
    ...checkMembership(observed),
    ...checkReportsAreDated(observed),
    ...checkDtrUpgrade(observed),
    ...checkStorageSettings(observed),
    ...checkLocalImageLoss(changes),
    ...checkForbiddenSteps(observed),
    ...checkUcpCaChange(observed),
    ...warnIfDtrKeepsOldLicense(observed),
    ...checkWebCertificateCa(observed),
    ...checkReplicasBothWantedAndAbsent(observed),
    ...checkMovedReplicas(observed),
    ...checkLostRegistryBackup(observed),
    ...checkRegistryOnUnlistedNodes(observed),
  ]
}

/**
 * Reports an error if DTR is gone from all hosts but a backup of it exists.
 * Applying the playbook would install an empty DTR, and the backup cannot be restored over an installed DTR.
 */
function checkLostRegistryBackup({ topology, changes, facts }: ObservedDtr): readonly Finding[] {
  if (!isDtrGone(changes.membership, facts)) return []
  const backupSet = topology.backup && findNewestDtrBackupOfThisSwarm(topology, facts)
  if (backupSet === undefined) return []
  const message = `no host has the registry that backup ${backupSet} contains, so apply would install an empty registry`
  const help =
    'run `runbook restore FILE` to restore the registry; to start with an empty one instead, accept RB0806'
  return [createFinding('RB0806', ['dtr'], message, help)]
}

/** Warns if DTR's web certificate matches the playbook but its CA does not. DTR cannot change the CA without the certificate. */
function checkWebCertificateCa({ dtr: { certificates }, changes }: ObservedDtr): readonly Finding[] {
  const { settings, changesCertificate: willReplaceCa } = changes
  const currentCaSha256 = settings?.authority
  if (!certificates || willReplaceCa || !currentCaSha256 || currentCaSha256 === certificates.ca.sha256)
    return []
  const message = `the CA certificate that the registry gives to clients differs from ${certificates.ca.file}`
  const help =
    'run the DTR command `reconfigure` by hand with --dtr-ca, --dtr-cert and --dtr-key; see runbook explain RB0879'
  return [createFinding('RB0879', ['dtr', 'certificates', 'ca'], message, help)]
}

function checkReplicasBothWantedAndAbsent({ topology, dtr, changes }: ObservedDtr): readonly Finding[] {
  const { members } = changes.membership
  return (topology.absent?.replicas ?? []).flatMap((id, i) => {
    const replica = dtr.replicas.find(planned => planned.id === id)
    const isHealthy = members.some(member => member.id === id && member.state === 'healthy')
    if (!replica || !isHealthy) return []
    const message = `replica ${id} is listed as absent, but is kept: it is healthy, and 'dtr.replicas' lists it on ${replica.host}`
    const help = 'remove the replica from either `absent.replicas` or `dtr.replicas`'
    return [createFinding('RB0878', ['absent', 'replicas', i], message, help)]
  })
}

/** Warns that DTR keeps its old licence. DTR copies UCP's licence at installation and has no API to update it. */
function warnIfDtrKeepsOldLicense({ ucp, changes, facts }: ObservedDtr): readonly Finding[] {
  const newExpiry = getPlaybookLicenseExpiryIfLater(ucp, facts, pickPrimaryManager(ucp, facts))
  if (newExpiry === undefined || changes.membership.version === undefined) return []
  const message = `UCP gets a new licence that expires on ${newExpiry.slice(0, 10)}, but the registry keeps the licence that it was installed with`
  const help = 'upload the same licence file on the settings page of the DTR web interface'
  return [createFinding('RB0898', ['ucp', 'license'], message, help)]
}

function checkReportsAreDated(observed: ObservedDtr): readonly Finding[] {
  const query = dtrClusterQuery(observed, chooseContactReplica(observed, observed.facts))
  if (!lookUpAnswer(query, observed.facts)?.undated) return []
  const message = `DTR's health reports have no readable timestamp (${query.fact}), so a report counts as current while its database server is connected`
  const help = '`runbook inspect FILE --save-answers answers.json` writes a file for a bug report'
  return [
    { ...createFinding('RB1153', ['dtr'], message, help), data: { query: query.fact, host: query.host } },
  ]
}

function checkUcpCaChange({ ucp, changes: { caRotation } }: ObservedDtr): readonly Finding[] {
  if (!caRotation || !('why' in caRotation)) return []
  const message = `DTR trusts UCP's current CA, and cannot be switched safely to the CA in ${ucp.certificates?.ca.file ?? 'the playbook'}: ${caRotation.why}`
  const help =
    "replace UCP's certificate and reconfigure DTR with the new CA by hand; see runbook explain RB0833"
  return [createFinding('RB0833', ['ucp', 'certificates'], message, help)]
}

function checkReplicaHost(
  { changes, facts }: ObservedDtr,
  replica: ReplicaSpec,
  index: number,
): readonly Finding[] {
  const { host, id } = replica
  const path = ['dtr', 'replicas', index]
  const replicasOnHost = lookUpAnswer(dtrReplicaQuery(replica), facts)
  if (replicasOnHost === null && lookUpAnswer(dtrPingQuery(replica), facts)) {
    const message = `a program other than DTR is listening on port ${replica.httpsPort} of ${host}`
    const help = 'stop that program, or set another httpPort and httpsPort for the replica'
    return [createFinding('RB0853', path, message, help, host)]
  }
  const toBeRemoved = [
    ...changes.unhealthyToRemove,
    ...changes.blockingMembers,
    ...changes.leftoversToDestroy,
  ]
  return Object.keys(replicasOnHost ?? {})
    .filter(otherId => otherId !== id && !toBeRemoved.some(removed => removed.id === otherId))
    .map(otherId => {
      const message = `${host} has parts of replica ${otherId}, but the playbook expects replica ${id} on that host`
      const help = `to keep replica ${otherId}, write 'id: "${otherId}"'; to remove it, list it under 'absent: {replicas: […]}' or use --prune`
      return createFinding('RB0850', path, message, help, host)
    })
}

function checkHelperContainer(host: string, facts: Facts): readonly Finding[] {
  const helper = lookUpAnswer(dtrHelperContainerQuery({ host }), facts)
  if (helper?.running)
    return [
      createFinding(
        'RB0892',
        ['dtr'],
        `the DTR installer is already running on ${host}`,
        `wait until the installer has finished. ${adviseOnDtrInstallerContainer(helper, host) ?? ''}`,
        host,
      ),
    ]
  if (!helper?.left) return []
  const message = `an interrupted DTR installer left its container dtr-phase2 on ${host}`
  const help = '`runbook apply` prints the end of the log and removes the container'
  return [createFinding('RB0852', ['dtr'], message, help, host)]
}

function checkAdminLogin(observed: ObservedDtr): readonly Finding[] {
  const { dtr, changes, facts } = observed
  if (changes.membership.database !== 'refused') return []
  const responses = [chooseContactReplica(observed, facts), ...dtr.replicas].map(replica => ({
    host: replica.host,
    code: lookUpAnswer(dtrClusterQuery(observed, replica), facts)?.code,
  }))
  const refused = responses.find(({ code }) => code === 401 || code === 403)
  if (!refused) return []
  const message = `the registry on ${refused.host} answers its administrator's login with HTTP ${String(refused.code)}`
  const help = 'check adminUsername and adminPassword'
  return [createFinding('RB0854', ['ucp', 'adminPassword'], message, help, refused.host)]
}
