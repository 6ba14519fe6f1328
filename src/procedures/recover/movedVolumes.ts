import type { Context } from '../../compile/product.ts'
import type { Step } from '../../plan/step.ts'
import { buildRetargetServicesOp, listServicesToStop, pauseServices } from '../../products/volumes/ops.ts'
import { chainSteps } from '../../plan/dependencies.ts'
import { fitsNode } from '../apply/volumes/placement.ts'
import { getHostRecordOwner } from '../../products/volumes/declared.ts'
import { locateVolumes } from '../../diagnosis/volumes.ts'
import { pickStackManager } from '../apply/stacks/observation.ts'
import { stackStepDefaults } from '../../products/stacks/wait.ts'
import { volumeUsageQuery } from '../../products/volumes/facts.ts'

/**
 * Pins each service to the node that now has its volume, while other nodes rejoin. A swarm that was rebuilt from an outdated
 * manager does not know that a volume has moved. It would start the service on the stale copy once the old node is back.
 */
export function withServicesLedToMovedVolumes(
  { topology, facts }: Context,
  joins: readonly Step[],
): readonly Step[] {
  const manager = pickStackManager(topology, facts)
  const moved = locateVolumes(topology, facts).flatMap(located => {
    if (!('copy' in located) || !located.copy || located.record?.host === located.host) return []
    const { volume, host, copy, record } = located
    const isFormerHostJoining = joins.some(join => join.host === record?.host)
    const canFollow = volume.users.every(user => fitsNode(user, { name: host }))
    return isFormerHostJoining && canFollow ? { volume, host, born: copy.born } : []
  })
  if (moved.length === 0) return joins
  const records = moved.map(({ volume, host, born }): Step => {
    const line = `${volume.name} ${getHostRecordOwner(volume)} ${host} ${born} filled\n`
    return {
      ...stackStepDefaults,
      id: `volume.record@${manager}:${volume.name}`,
      kind: 'volume.record',
      title: `Keep the newer copy of volume ${volume.name} on ${host}`,
      host: manager,
      run: [buildRetargetServicesOp(manager, listServicesToStop([{ volume, host }]), line)],
      goal: [
        { ...volumeUsageQuery(topology, manager), is: { volumes: { [volume.name]: { home: { host } } } } },
      ],
      takes: { p50Seconds: 5, p90Seconds: 60 },
    }
  })
  const pause = { manager, section: stackStepDefaults.section, name: 'rejoin', group: undefined }
  const steps = pauseServices(topology, {
    ...pause,
    services: listServicesToStop(moved),
    steps: [...records, ...joins],
  })
  return chainSteps(joins[0]?.needs ?? [], steps)
}
