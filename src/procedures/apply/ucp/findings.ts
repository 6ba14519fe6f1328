import { listDroppedNodeQueries } from '../../../diagnosis/droppedNodes.ts'
import { findHostsToRemove } from '../../../diagnosis/nodesToRemove.ts'
import { pickPrimaryManager } from '../../../diagnosis/primaryManager.ts'
import {
  findManagerWithUnrepairedUcp,
  listQueriesAboutUnrepairedUcp,
} from '../../../diagnosis/survivingManager.ts'
import { getUcpVersion, getOldestUcpVersion, planUcpUpgradePath } from '../../../diagnosis/ucpNodes.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../../plan/fact.ts'
import { isIpAddress } from '../../../plan/ip.ts'
import type { FactRef, HostName } from '../../../plan/step.ts'
import { compareVersions } from '../../../plan/version.ts'
import type { Topology, UcpSpec } from '../../../playbook/topology.ts'
import { backupNamesFact } from '../../../products/backupSets/facts.ts'
import {
  swarmNodesQuery,
  nodeLabelsQuery,
  swarmQuery,
  swarmMembersFact,
} from '../../../products/docker/swarmFacts.ts'
import { storedLicenseQuery } from '../../../products/ucp/cluster.ts'
import { bootstrapperQuery } from '../../../products/ucp/commands.ts'
import {
  ucpConfigQuery,
  licenseQuery,
  ucpNodeQuery,
  ucpWebCertificateQuery,
} from '../../../products/ucp/facts.ts'
import { parseLicenseExpiryMs } from '../../../products/ucp/license.ts'
import { customCertificateQuery } from '../../../products/ucp/customCertificate.ts'
import { willEnforceContentTrust } from '../../../products/ucp/trust.ts'
import { wouldDowngradeEtcd } from '../../../products/ucp/upgradePath.ts'
import { listBackupQueries, adjustFindingToBackupState } from '../../backup/backupRequired.ts'
import { checkUpgrades } from '../../upgrade/findings.ts'
import { checkForeignSwarms } from '../swarm/foreign.ts'
import { checkJoinKeepsQuorum } from '../swarm/joinQuorum.ts'
import {
  checkDrainedNodes,
  checkSwarmOutages,
  checkOneManagerRemains,
  checkQuorumCanReturn,
} from '../swarm/nodeFindings.ts'
import { listPodRangeQueries, dtrContainersQuery, dtrNetworkQuery, checkUcpDrift } from './drift.ts'
import { checkHostResources } from './minimums.ts'

/** Lists the extra host queries needed to plan UCP, beyond the queries that its steps already contain. */
export function listUcpPreflightQueries(topology: Topology, facts?: Facts): readonly FactRef[] {
  const { ucp } = topology
  if (!ucp) return []
  const leaving = findHostsToRemove(topology, ucp)
  return [
    ...(ucp.certificates
      ? ucp.managers.flatMap(host => [{ fact: 'ucp.certificates', host }, customCertificateQuery(ucp, host)])
      : []),
    ...ucp.managers.flatMap(host => [ucpWebCertificateQuery(ucp, host), nodeLabelsQuery(host)]),
    ...leaving.flatMap(host => [swarmQuery(host), ...(topology.dtr ? [] : [dtrContainersQuery(host)])]),
    ...ucp.managers.map(dtrNetworkQuery),
    ...listBackupQueries(topology),
    ...(topology.backup ? ucp.managers.map(host => factQuery(backupNamesFact, host)) : []),
    ...listPodRangeQueries(topology),
    ...listQueriesAboutUnrepairedUcp(topology, facts),
    ...listDroppedNodeQueries(topology, facts),
    ...ucp.managers.flatMap(host => [
      swarmNodesQuery(host),
      factQuery(swarmMembersFact, host),
      ucpNodeQuery(host),
      ...(ucp.license ? [storedLicenseQuery(host)] : []),
      ...(parseLicenseExpiryMs(ucp.license?.signed ?? '') === undefined ? [] : [licenseQuery(host)]),
      bootstrapperQuery(host),
    ]),
  ]
}

function checkDatabasesAreRepaired(topology: Topology, facts: Facts): readonly Finding[] {
  const host = findManagerWithUnrepairedUcp(topology, facts)
  if (host === undefined) return []
  const message = `UCP's databases on ${host} still list lost managers as members, so UCP cannot become healthy`
  const help = `remove nothing on ${host}, and run \`runbook repair FILE\``
  return [{ ...createFinding('RB0809', ['ucp', 'managers'], message, help), severity: 'warning' }]
}

export function checkUcp(topology: Topology, facts: Facts): readonly Finding[] {
  const { ucp } = topology
  if (!ucp) return []
  const primary = pickPrimaryManager(ucp, facts)
  return [
    ...checkSwarmOutages(topology, facts),
    ...checkQuorumCanReturn(topology, ucp, facts),
    ...checkDatabasesAreRepaired(topology, facts),
    ...checkForeignSwarms(topology, ucp, primary, facts),
    ...checkUcpDrift(topology, ucp, primary, facts),
    ...checkVersionChange(topology, ucp, primary, facts),
    ...checkUpgrades(topology, facts),
    ...checkLeftoverInstaller(ucp, facts),
    ...checkHostResources(topology, ucp, facts),
    ...checkAdminLogin(topology, ucp, primary, facts),
    ...checkInstallAddress(topology, primary),
    ...checkDrainedNodes(topology, facts),
    ...checkOneManagerRemains(topology, ucp, facts),
    ...checkJoinKeepsQuorum(topology, ucp, facts),
  ]
}

/** Code of the error "UCP would be upgraded without a backup". The user accepts this code to confirm that a backup exists. */
const BACKUP_FINDING_CODE = 'RB0830'

function checkVersionChange(
  topology: Topology,
  ucp: UcpSpec,
  primaryManager: HostName,
  facts: Facts,
): readonly Finding[] {
  const from = getOldestUcpVersion(ucp, facts)
  const path = ['ucp', 'version']
  const downgrades = [...ucp.managers, ...ucp.workers].flatMap((host): readonly Finding[] => {
    const version = getUcpVersion(host, facts)
    if (version === undefined || compareVersions(version, ucp.version) <= 0) return []
    const message = `${host} runs UCP ${version}, the playbook wants ${ucp.version}`
    const help = `UCP cannot be downgraded. Your checkout may be out of date: run \`git pull\`, or write ${version}`
    return [createFinding('RB0841', path, message, help, host)]
  })
  const route = planUcpUpgradePath(ucp, facts)
  if (downgrades.length > 0 || from === undefined || route === undefined) return downgrades
  if (route.kind === 'no-station') {
    const message = `upgrading UCP from ${from} to ${ucp.version} must go through version ${route.line}, but runbook knows no release of that version`
    const help = `upgrade in two stages: first set ucp.version to a ${route.line} release and run apply, then set it to ${ucp.version}`
    return [createFinding('RB0849', path, message, help)]
  }
  if (route.kind !== 'hops' || route.versions.length === 0) return []
  if (wouldDowngradeEtcd(from, ucp.version)) {
    const message = `UCP ${from} cannot be upgraded to ${ucp.version}, which has an older etcd`
    return [createFinding('RB1290', path, message, 'set ucp.version to 3.5.6 or later')]
  }
  const needsUcpBackup = route.versions.some(version => compareVersions(version, '3.3.0') >= 0)
  const ucpChecksForBackup = needsUcpBackup && ucp.upgrade?.forceRecentBackup !== true
  const message = `UCP will be upgraded from ${[from, ...route.versions].join(' to ')}, which can only be undone by restoring a backup`
  const help = `back up the swarm and UCP, and verify both backups. Then accept ${BACKUP_FINDING_CODE} in the playbook, with the backups' location as the reason${ucpChecksForBackup ? '. UCP 3.3 and later also checks for a recent backup itself: see ucp.upgrade.forceRecentBackup' : ''}`
  return [
    ...checkContentTrust(ucp, primaryManager, facts),
    adjustFindingToBackupState(createFinding(BACKUP_FINDING_CODE, path, message, help), topology, facts),
  ]
}

function checkContentTrust(ucp: UcpSpec, manager: HostName, facts: Facts): readonly Finding[] {
  if (!willEnforceContentTrust(ucp, manager, facts)) return []
  const message =
    'UCP cannot be upgraded while it enforces content trust, because it would reject the images of the new version'
  const help =
    'turn content trust off in the playbook with ucp.config: {trust_configuration: {require_content_trust: false}}. runbook applies this setting before the upgrade'
  return [createFinding('RB0832', ['ucp'], message, help)]
}

function checkLeftoverInstaller(ucp: UcpSpec, facts: Facts): readonly Finding[] {
  return ucp.managers.flatMap((host): readonly Finding[] => {
    const state = lookUpAnswer(bootstrapperQuery(host), facts)?.state
    if (state === undefined) return []
    const running = state === 'running'
    const message = running
      ? `the UCP installer is running on ${host}`
      : `a container 'ucp' is left over on ${host} (${state})`
    const help = running
      ? 'wait for the installer, or read its log with: docker logs ucp'
      : 'read its log with docker logs ucp, then remove it: docker rm ucp'
    return [createFinding('RB0842', ['ucp'], message, help, host)]
  })
}

function checkAdminLogin(topology: Topology, ucp: UcpSpec, host: HostName, facts: Facts): readonly Finding[] {
  if (!topology.dtr) return []
  if (lookUpAnswer(ucpConfigQuery(ucp, host, 'scheduling_configuration'), facts)?.login !== 'refused')
    return []
  const message = `UCP on ${host} refuses the password of '${ucp.adminUsername}'`
  const help = `check the password in ${ucp.adminPassword.secret} by logging in to UCP with it in a browser`
  return [createFinding('RB0845', ['ucp', 'adminPassword'], message, help, host)]
}

function checkInstallAddress(topology: Topology, host: HostName): readonly Finding[] {
  const address = topology.hosts[host]?.address ?? ''
  if (isIpAddress(address)) return []
  const message = `the UCP installer needs an IP address for ${host}, but the playbook gives the DNS name '${address}'`
  const help = "set the host's address to the IP address at which the other hosts reach it"
  return [createFinding('RB0847', ['hosts', host, 'address'], message, help, host)]
}
