// Detects renamed volumes. Docker cannot rename a volume, so the service would get a new, empty one.
import { locateVolume } from '../../../diagnosis/volumes.ts'
import { createFinding, type Finding } from '../../../findings/finding.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { Topology } from '../../../playbook/topology.ts'
import type { ServiceSpec } from '../../../products/stacks/compose/spec.ts'
import { getVolumePlaybookPath, listVolumes, type Volume } from '../../../products/volumes/declared.ts'
import { readConstraintsAndMounts } from '../../../products/volumes/facts.ts'
import { isFolder } from '../../../products/volumes/folders.ts'
import { observeStacks } from '../stacks/observation.ts'
import { isNewVolume } from './placement.ts'

const listMounts = (spec: ServiceSpec) => Object.entries(readConstraintsAndMounts(spec).mounts)

/** Reports an error if a deployment would replace a service's volume with a new, empty volume at the same mount path. */
export function checkRenamedVolumes(topology: Topology, facts: Facts): readonly Finding[] {
  const stacks = observeStacks(topology, facts)
  const deployed = stacks.flatMap(({ live }) => Object.values(live?.services ?? {}).map(({ spec }) => spec))
  const isMounted = ({ name }: Volume): boolean =>
    deployed.some(spec => listMounts(spec).some(([, mounted]) => mounted === name))
  const isNew = (volume: Volume): boolean => {
    if (volume.isTracked) return isNewVolume(locateVolume(topology, facts, volume))
    // We have not queried the nodes for this volume, so infer whether it is new. Docker creates missing volumes empty.
    // It does not do so for external volumes or volumes with a driver.
    return volume.isCreatedEmpty && !volume.decision?.disposable && !isMounted(volume)
  }
  const replacements = stacks.flatMap(({ services }) =>
    services.flatMap(({ name: key, before, declaredSpec }) => {
      const oldByPath = new Map(before ? listMounts(before.spec) : [])
      return listMounts(declaredSpec).flatMap(([path, name]) => {
        const old = oldByPath.get(path) ?? name
        return old === name ? [] : { key, path, name, old }
      })
    }),
  )
  return listVolumes(topology).flatMap(volume => {
    const replacement = replacements.find(({ name }) => name === volume.name)
    if (!replacement || !isNew(volume)) return []
    const { key, path, name, old } = replacement
    const message = `service ${key} would get the empty volume ${name} at ${path}, in place of ${old}`
    const help =
      isFolder(name) || isFolder(old)
        ? `copy the data to ${name} first, while no client writes`
        : `to keep the data, write \`name: ${old}\` under volumes.${volume.key} in the Compose file`
    return createFinding('RB1448', getVolumePlaybookPath(volume), message, help)
  })
}
