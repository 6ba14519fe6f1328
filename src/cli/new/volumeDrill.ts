// Generates a drill in which a swarm node is lost, together with an application's data volume on that node.
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { formatInlineYaml } from '../../playbook/inlineYaml.ts'
import type { Topology } from '../../playbook/topology.ts'
import { fitsNode } from '../../procedures/apply/volumes/placement.ts'
import { listPublishedPorts } from '../../products/stacks/allServices.ts'
import { readDeclaredStack } from '../../products/stacks/declared.ts'
import { isBackedUp, listVolumes } from '../../products/volumes/declared.ts'
import { isFolder } from '../../products/volumes/folders.ts'
import {
  formatDrillPhaseToDeclareDisaster,
  formatDrillHead,
  formatDrillPhasesOfFaultAndDetection,
} from './drillParts.ts'

/**
 * Finds a volume suitable for a data loss drill. The volume must be backed up, and its services must be pinned to a single
 * worker. Database volumes are preferred. Also guesses the URL of the application that uses the volume.
 */
export function findVolumeToLose(topology: Topology) {
  const { managers: [manager = ''] = [], workers = [] } = (topology.backup && getClusterSpec(topology)) ?? {}
  // The drill simulates the loss by taking away Docker's own data, which does not affect bind-mounted folders. So skip those.
  const volumes = listVolumes(topology).filter(
    ({ name, decision }) => isBackedUp(decision) && !isFolder(name),
  )
  return volumes
    .toSorted((a, b) => Number(a.decision?.copy === true) - Number(b.decision?.copy === true))
    .flatMap(({ name, stack, users }) => {
      const [host, ...others] = workers.filter(worker => {
        const labels = topology.swarm?.nodes?.[worker]?.labels ?? {}
        return users.every(user => fitsNode(user, { name: worker, role: 'worker', labels }))
      })
      if (host === undefined || others.length > 0) return []
      const [published] = readDeclaredStack(topology, stack).services.flatMap(({ spec }) =>
        listPublishedPorts(spec),
      )
      const url = `http://${topology.hosts[manager]?.address ?? ''}:${Number.parseInt(published?.port ?? '80', 10)}/`
      return { title: `Host ${host} and its volume ${name} are lost`, host, manager, url }
    })[0]
}

export function formatVolumeDrill(
  { title, host, manager, url }: NonNullable<ReturnType<typeof findVolumeToLose>>,
  name: string,
  cluster: string,
): string {
  return `${formatDrillHead(name, formatInlineYaml(title), cluster)}
objectives:
  rto: { url: 30m }
  rpo: { data: 1h }

guards:
  require: [quorums-full, canaries-good]
  maxDuration: 4h

# TODO name an address that answers only if the application has its data
canaries: ${formatInlineYaml({ from: manager, url })}

phases:
  - backup: {}
  # The node's containers and volumes are moved aside on its disk. What is written from the backup until now is only there.
${formatDrillPhasesOfFaultAndDetection({ do: 'lose-data', on: { host } })}
${formatDrillPhaseToDeclareDisaster('Restore the application from its backup?')}
  - recover: { recipe: volume-loss }
  - verify: { within: 20m, soak: 1m }
`
}
