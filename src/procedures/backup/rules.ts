import { getClusterSectionName, getClusterSpec } from '../../compile/clusterSpec.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { ENCRYPT_SETTING } from '../../products/backupSets/key.ts'
import { checkDataIsCovered } from './coverage.ts'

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
    const message = `UCP ${ucp.version} accepts a passphrase only on its command line`
    const help = 'delete backup.passphrase and use backup.encrypt'
    findings.push(createFinding('RB0522', ['backup', 'passphrase'], message, help))
  }
  if (backup.store.age === undefined) {
    const message = `the backups will contain unencrypted ${describeSensitiveContent(topology)}`
    findings.push(createFinding('RB0523', ['backup'], message, ENCRYPT_HELP))
  }
  if (!backup.omitsRaftLog) findings.push(...warnOfQuorumLoss(managers?.length ?? 0))
  if (swarmHost !== undefined && managers?.includes(swarmHost) !== true) {
    const message = `'${swarmHost}' is not a manager`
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
