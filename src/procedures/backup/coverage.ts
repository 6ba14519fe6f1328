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
  const help = `add '${key}: { ${decision} }' under stacks.${stack.name}.volumes; alternatively, write ${others}'disposable: true'`
  return createFinding('RB0526', getVolumePlaybookPath(volume), `no backup has volume ${name}`, help)
}

/**
 * Reports the services under `services:` that do not say how their data is backed up. This looks at which keys are present and
 * not at their values, because the code that interprets the values may not be loaded yet.
 */
function checkServices(topology: Topology): readonly Finding[] {
  const undecided = (topology.services ?? []).filter(
    ({ data }) => !data?.disposable && (data?.copy ?? data?.dump ?? data?.elsewhere) === undefined,
  )
  return undecided.map(({ name }) => {
    const help = `under services.${name}.data, write 'copy: FOLDER', 'dump' and 'load', 'elsewhere: WHERE', or 'disposable: true'`
    return createFinding('RB0526', ['services', name], `no backup has the data of service ${name}`, help)
  })
}

/**
 * Reports that the backup would omit the images in an object store.
 * A playbook without a swarm needs no such check, because `runbook backup create` then fails anyway.
 */
function checkImagesBesideSwarm(topology: Topology): readonly Finding[] {
  const { registry, storage, backup } = topology
  const hasOwnImages = registry !== undefined && !registry.mirrorOf
  const isCovered = backup?.images !== undefined || getStorageFolder(storage) !== undefined
  if (!hasOwnImages || isCovered || !getClusterSpec(topology)) return []
  const help = "write 'snapshot' or 'elsewhere' under backup.images"
  return [createFinding('RB0526', ['backup'], `no backup has the images in ${storage.kind}`, help)]
}
