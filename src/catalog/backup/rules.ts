import { finder } from '../../plan/finder.ts'
import type { Finding } from '../../plan/finding.ts'
import { atLeast } from '../../plan/version.ts'
import type { Topology } from '../../playbook/topology.ts'
import { sectionOf, swarmIn } from '../swarm/swarmIn.ts'
import { pages } from './pages.ts'

export { pages } from './pages.ts'

const find = finder(pages)

export function rules(topology: Topology): readonly Finding[] {
  const { backup, ucp, dtr, storage } = topology
  if (!backup) return []
  const managers = swarmIn(topology)?.managers
  const findings: Finding[] = []
  const { images, passphrase, swarmHost, replicaHost } = backup
  if (dtr && images === undefined)
    findings.push(
      find(
        'RB0520',
        ['backup'],
        'nothing says what becomes of the images',
        "add 'images: {copy: true}', or 'snapshot' or 'elsewhere'",
      ),
    )
  if (dtr && images?.kind === 'copy' && !['local', 'nfs', 'path'].includes(storage.kind))
    findings.push(
      find(
        'RB0521',
        ['backup', 'images', 'copy'],
        `images in ${storage.kind} cannot be copied, since they are not on a host's disk`,
        "write 'snapshot' or 'elsewhere'",
      ),
    )
  if (passphrase !== undefined && ucp && !atLeast(ucp.version, '3.2.0'))
    findings.push(
      find(
        'RB0522',
        ['backup', 'passphrase'],
        `UCP ${ucp.version} takes a passphrase on its command line only`,
        'delete backup.passphrase and use backup.encrypt',
      ),
    )
  if (backup.store.age === undefined)
    findings.push(
      find(
        'RB0523',
        ['backup'],
        'private keys will lie there in the clear',
        "add 'encrypt: {recipients, identity}'",
      ),
    )
  if (managers && managers.length < 3)
    findings.push(
      find(
        'RB0524',
        ['backup'],
        `with ${String(managers.length)} manager${managers.length === 1 ? '' : 's'} nothing can be changed while one is archived`,
        'choose a quiet hour',
      ),
    )
  if (swarmHost !== undefined && managers?.includes(swarmHost) !== true)
    findings.push(
      find(
        'RB0525',
        ['backup', 'swarmHost'],
        `'${swarmHost}' is no manager`,
        `name one of ${sectionOf(topology)}.managers`,
      ),
    )
  if (replicaHost !== undefined && dtr?.replicas.some(replica => replica.host === replicaHost) !== true)
    findings.push(
      find('RB0525', ['backup', 'replica'], `'${replicaHost}' has no replica`, 'name a host of dtr.replicas'),
    )
  return findings
}
