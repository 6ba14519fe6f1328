import { getClusterSectionName, getClusterSpec } from '../../compile/clusterSpec.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { ENCRYPT_SETTING } from '../../products/backupSets/key.ts'
import { getStorageFolder } from '../../products/registry/config.ts'
import { getVolumePlaybookPath, listVolumes, type Volume } from '../../products/volumes/declared.ts'

const ENCRYPT_HELP = `run \`runbook new key\` in the playbook's folder, and add '${ENCRYPT_SETTING}' under 'backup'`
const QUORUM_HELP = "choose a quiet hour, or add 'stopEngine: false' under 'backup', which omits the raft log"

export function warnOfQuorumLoss(managerCount: number, help = QUORUM_HELP): readonly Finding[] {
  if (managerCount === 0 || managerCount >= 3) return []
  const message = `with ${managerCount} manager${managerCount === 1 ? '' : 's'} the swarm has no quorum while a manager is backed up`
  return [createFinding('RB0524', ['backup'], message, help)]
}

export function checkBackupSpec(topology: Topology): readonly Finding[] {
  const { backup, ucp, dtr, storage } = topology
  if (!backup) return []
  const managers = getClusterSpec(topology)?.managers
  const findings = [...checkDataIsCovered(topology)]
  const { images, passphrase, swarmHost, replicaHost } = backup
  if (dtr && images === undefined) {
    const message = 'the playbook does not say how the images are backed up'
    const help = "add 'images: {copy: true}', or 'snapshot' or 'elsewhere'"
    findings.push(createFinding('RB0520', ['backup'], message, help))
  }
  if (dtr && images?.kind === 'copy' && !['local', 'nfs', 'path'].includes(storage.kind)) {
    const message = `images in ${storage.kind} cannot be copied, since they are not on a host's disk`
    const help = "write 'snapshot' or 'elsewhere'"
    findings.push(createFinding('RB0521', ['backup', 'images', 'copy'], message, help))
  }
  if (passphrase !== undefined && ucp && !isVersionAtLeast(ucp.version, '3.2.0')) {
    const message = `UCP ${ucp.version} takes a passphrase on its command line only`
    const help = 'delete backup.passphrase and use backup.encrypt'
    findings.push(createFinding('RB0522', ['backup', 'passphrase'], message, help))
  }
  if (backup.store.age === undefined) {
    const message = `the backups will contain unencrypted ${describeSensitiveContent(topology)}`
    findings.push(createFinding('RB0523', ['backup'], message, ENCRYPT_HELP))
  }
  if (!backup.omitsRaftLog) findings.push(...warnOfQuorumLoss(managers?.length ?? 0))
  if (swarmHost !== undefined && managers?.includes(swarmHost) !== true) {
    const message = `'${swarmHost}' is no manager`
    const help = `name one of ${getClusterSectionName(topology)}.managers`
    findings.push(createFinding('RB0525', ['backup', 'swarmHost'], message, help))
  }
  if (replicaHost !== undefined && dtr?.replicas.some(replica => replica.host === replicaHost) !== true) {
    const message = `'${replicaHost}' has no replica`
    findings.push(createFinding('RB0525', ['backup', 'replica'], message, 'name a host of dtr.replicas'))
  }
  return findings
}

function describeSensitiveContent(topology: Topology): string {
  const hasSecretVariables = topology.stacks?.some(stack => Object.keys(stack.secretVariables).length > 0)
  if (hasSecretVariables) return "private keys, and the values of the stacks' secretVariables"
  return (getClusterSpec(topology) ?? topology.registry) ? 'private keys' : 'data'
}

/** Finds the data that a playbook with `backup` neither backs up nor declares to be kept elsewhere or disposable. */
function checkDataIsCovered(topology: Topology): readonly Finding[] {
  const volumes = listVolumes(topology).filter(({ decision }) => decision === undefined)
  return [...volumes.map(reportVolume), ...checkServices(topology), ...checkImagesBesideSwarm(topology)]
}

function reportVolume(volume: Volume): Finding {
  const { name, key, stack, whyNotLocal } = volume
  const decision = whyNotLocal ? 'elsewhere: WHERE' : 'copy: true'
  const others = whyNotLocal ? '' : "'database: KIND' for a database, 'elsewhere: WHERE', or "
  const help = `add '${key}: { ${decision} }' under stacks.${stack.name}.volumes; instead of that decision, you can write ${others}'disposable: true'`
  return createFinding('RB0526', getVolumePlaybookPath(volume), `no backup has volume ${name}`, help)
}

/** Looks only at which keys are written, because the interpreter for their values may not be loaded yet. */
function checkServices(topology: Topology): readonly Finding[] {
  const undecided = (topology.services ?? []).filter(
    ({ data }) => !data?.disposable && (data?.copy ?? data?.dump ?? data?.elsewhere) === undefined,
  )
  return undecided.map(({ name }) => {
    const help = `under services.${name}.data, write 'copy: FOLDER', 'dump' and 'load', 'elsewhere: WHERE', or 'disposable: true'`
    return createFinding('RB0526', ['services', name], `no backup has the data of service ${name}`, help)
  })
}

/** Without a swarm there is nothing else to back up, and `backup create` refuses such a registry. */
function checkImagesBesideSwarm(topology: Topology): readonly Finding[] {
  const { registry, storage, backup } = topology
  const hasOwnImages = registry !== undefined && !registry.mirrorOf
  const isCovered = backup?.images !== undefined || getStorageFolder(storage) !== undefined
  if (!hasOwnImages || isCovered || !getClusterSpec(topology)) return []
  const help = "write 'snapshot' or 'elsewhere' under backup.images"
  return [createFinding('RB0526', ['backup'], `no backup has the images in ${storage.kind}`, help)]
}
