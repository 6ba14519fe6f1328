// Finds the data that a playbook with `backup` neither backs up nor declares to be kept elsewhere or disposable.
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getStorageFolder } from '../../products/registry/config.ts'
import { getVolumePlaybookPath, listVolumes, type Volume } from '../../products/volumes/declared.ts'

export function checkDataIsCovered(topology: Topology): readonly Finding[] {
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
