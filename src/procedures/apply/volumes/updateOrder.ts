import { createFinding, type Finding } from '../../../findings/finding.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { isDumped } from '../../../products/volumes/databases.ts'
import {
  findDumpingService,
  getVolumePlaybookPath,
  listTrackedVolumes,
  type Volume,
  type VolumeUser,
} from '../../../products/volumes/declared.ts'
import { nameMount } from '../../../products/volumes/folders.ts'
import { observeStacks } from '../stacks/observation.ts'

/** Reports each service whose old and new task would write to one volume at the same time. */
export function checkUpdateOrders(topology: Topology, facts: Facts): readonly Finding[] {
  return listTrackedVolumes(topology).flatMap(volume =>
    volume.users.flatMap(user => {
      const { TaskTemplate, UpdateConfig, RollbackConfig } = user.spec
      const mounts = TaskTemplate.ContainerSpec.Mounts ?? []
      const isWriter = mounts.some(mount => nameMount(mount) === volume.name && !mount.ReadOnly)
      const settings = Object.entries({ update_config: UpdateConfig, rollback_config: RollbackConfig })
      const startingFirst = settings
        .filter(([, config]) => config?.Order === 'start-first')
        .map(([key]) => key)
      if (!isWriter || startingFirst.length === 0) return []
      // Change the wording if this plan restarts the service.
      // Pull request reviews show only new warnings, and this one must be seen.
      const update = wouldRestart(topology, facts, user) ? 'this update' : 'the next update'
      const message = `with start-first, ${update} of service ${user.key} may run two tasks that write to volume ${volume.name}, which corrupts a database`
      const help = `write \`order: stop-first\` in its ${startingFirst.join(' and ')}`
      const finding = createFinding('RB1454', getVolumePlaybookPath(volume), message, help)
      // Just warn if a saved release is being deployed. The unsafe setting in the Compose files is not used then.
      const isDeployedDatabase = isDatabase(volume, user) && user.stack.release === undefined
      return isDeployedDatabase ? finding : { ...finding, severity: 'warning' as const }
    }),
  )
}

/**
 * True if the service is the database server for this volume.
 * SQLite does not count: it locks its files, so two processes can safely share them.
 */
const isDatabase = (volume: Volume, user: VolumeUser): boolean =>
  isDumped(volume.decision) && findDumpingService(volume) === user

function wouldRestart(topology: Topology, facts: Facts, { stack, key }: VolumeUser): boolean {
  const observation = observeStacks(topology, facts).find(({ spec }) => spec.name === stack.name)
  return observation?.services.find(({ name }) => name === key)?.difference?.restarts === true
}
