import { answerTo, type Facts } from '../../plan/fact.ts'
import { finder } from '../../plan/finder.ts'
import type { Finding } from '../../plan/finding.ts'
import type { HostName } from '../../plan/step.ts'
import type { BackupSpec, RegistrySpec, Topology } from '../../playbook/topology.ts'
import { folderOf } from '../registry/config.ts'
import { askMember } from '../registry/facts.ts'
import { swarmIn } from '../swarm/swarmIn.ts'
import { pages, restorePages } from './pages.ts'
import type { BackupSet } from './set.ts'

const find = finder([...pages, ...restorePages])

/** The open registry's share of a backup, and the member from which it is read. */
export interface OpenPart {
  readonly spec: RegistrySpec
  readonly host: HostName
  readonly images: NonNullable<BackupSpec['images']>
  /** The registry's description in `set.json`. */
  readonly told: NonNullable<BackupSet['registry']>
}

/** Returns how images are backed up. Storage in a folder is copied by default. */
function imagesOf({ storage, backup }: Topology): BackupSpec['images'] {
  return backup?.images ?? (folderOf(storage) === undefined ? undefined : { kind: 'copy' })
}

/** Returns undefined without a registry, for a mirror, or beside a swarm if `backup.images` is not set. */
export function openPartOf(topology: Topology, facts: Facts): OpenPart | undefined {
  const { registry: spec, storage, backup } = topology
  const images = imagesOf(topology)
  if (!spec || spec.mirrorOf || !images) return undefined
  if (swarmIn(topology) && backup?.images === undefined) return undefined
  const stateOf = (host: HostName) => answerTo(askMember(spec, host), facts)
  const host =
    spec.hosts.find(member => stateOf(member)?.serves && !stateOf(member)?.readOnly) ?? spec.hosts[0] ?? ''
  return {
    spec,
    host,
    images,
    told: {
      host,
      externalUrl: spec.externalUrl,
      storage: storage.kind === 'nfs' ? storage.url : storage.kind === 'path' ? storage.path : storage.kind,
      version: stateOf(host)?.version ?? '',
    },
  }
}

/** Returns the reachable members, each of which records the backup sets. */
export function rememberingMembers({ spec }: OpenPart, facts: Facts): readonly HostName[] {
  return spec.hosts.filter(host => facts.size === 0 || answerTo(askMember(spec, host), facts) !== undefined)
}

/** Checks that the registry exists, and that the playbook says how to back up images in object storage. */
export function openFindings(topology: Topology, facts: Facts): readonly Finding[] {
  const { registry, storage, backup } = topology
  if (!registry || registry.mirrorOf) return []
  if (!swarmIn(topology) && registry.hosts.every(host => answerTo(askMember(registry, host), facts) === null))
    return [
      find(
        'RB0537',
        ['backup'],
        `there is no registry on ${registry.hosts.join(', ')}`,
        'run `runbook apply` to install the registry, or `runbook restore` to recover a lost registry',
      ),
    ]
  if (folderOf(storage) !== undefined) return []
  const kind = backup?.images?.kind
  const help = "write 'snapshot' or 'elsewhere' under 'backup.images'"
  if (kind === 'copy')
    return [
      find(
        'RB0521',
        ['backup', 'images', 'copy'],
        `images in ${storage.kind} cannot be copied, since they are not on a host's disk`,
        help,
      ),
    ]
  return kind === undefined && !swarmIn(topology)
    ? [find('RB0520', ['backup'], `nothing says what becomes of the images in ${storage.kind}`, help)]
    : []
}
