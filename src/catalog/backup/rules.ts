import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding } from '../../plan/finding.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getClusterSectionName, getClusterSpec } from '../swarm/clusterSpec.ts'
import { backupPages } from './pages.ts'

export { backupPages as pages } from './pages.ts'

const createFinding = createFindingFactory(backupPages)

export function checkBackupSpec(topology: Topology): readonly Finding[] {
  const { backup, ucp, dtr, storage } = topology
  if (!backup) return []
  const managers = getClusterSpec(topology)?.managers
  const findings: Finding[] = []
  const { images, passphrase, swarmHost, replicaHost } = backup
  if (dtr && images === undefined)
    findings.push(
      createFinding(
        'RB0520',
        ['backup'],
        'the playbook does not say how the images are backed up',
        "add 'images: {copy: true}', or 'snapshot' or 'elsewhere'",
      ),
    )
  if (dtr && images?.kind === 'copy' && !['local', 'nfs', 'path'].includes(storage.kind))
    findings.push(
      createFinding(
        'RB0521',
        ['backup', 'images', 'copy'],
        `images in ${storage.kind} cannot be copied, since they are not on a host's disk`,
        "write 'snapshot' or 'elsewhere'",
      ),
    )
  if (passphrase !== undefined && ucp && !isVersionAtLeast(ucp.version, '3.2.0'))
    findings.push(
      createFinding(
        'RB0522',
        ['backup', 'passphrase'],
        `UCP ${ucp.version} takes a passphrase on its command line only`,
        'delete backup.passphrase and use backup.encrypt',
      ),
    )
  if (backup.store.age === undefined)
    findings.push(
      createFinding(
        'RB0523',
        ['backup'],
        'the backups will contain unencrypted private keys',
        "add 'encrypt: {recipients, identity}'",
      ),
    )
  if (managers && managers.length < 3)
    findings.push(
      createFinding(
        'RB0524',
        ['backup'],
        `with ${String(managers.length)} manager${managers.length === 1 ? '' : 's'} the swarm has no quorum while a manager is backed up`,
        'choose a quiet hour',
      ),
    )
  if (swarmHost !== undefined && managers?.includes(swarmHost) !== true)
    findings.push(
      createFinding(
        'RB0525',
        ['backup', 'swarmHost'],
        `'${swarmHost}' is no manager`,
        `name one of ${getClusterSectionName(topology)}.managers`,
      ),
    )
  if (replicaHost !== undefined && dtr?.replicas.some(replica => replica.host === replicaHost) !== true)
    findings.push(
      createFinding(
        'RB0525',
        ['backup', 'replica'],
        `'${replicaHost}' has no replica`,
        'name a host of dtr.replicas',
      ),
    )
  return findings
}
