import type { StepPlanner } from '../../compile/product.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { NO_UNDO, stepDefaults } from '../../os/steps.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listOwnServices } from '../../products/ownServices/declared.ts'
import { buildHealthyCheck } from '../../products/ownServices/facts.ts'
import { expandSteps } from '../ownSteps/expand.ts'
import { isLeftStopped } from '../ownSteps/outages.ts'
import { describeMembers, describeUntold } from './members.ts'

/** Own steps install a service. All that is left to plan is a wait for each member that they do not stop on purpose. */
export const awaitServiceMembers: StepPlanner = ({ topology, facts, after }) => {
  const { selectedEntries } = expandSteps(topology, facts)
  return listOwnServices(topology).flatMap(service => {
    const stopped = describeMembers(service, facts).filter(member => isLeftStopped(selectedEntries, member))
    const awaited = service.members.filter(({ host }) => !stopped.some(member => member.host === host))
    return awaited.map((member): Step => {
      const goal = [buildHealthyCheck(service, member)]
      return {
        ...stepDefaults,
        id: `service.wait@${member.host}:${service.name}`,
        kind: 'service.wait',
        title: `Wait until ${service.name} is healthy on ${member.host}`,
        section: 'Services',
        host: member.host,
        needs: after,
        goal,
        run: [{ await: goal, withinSeconds: service.withinSeconds }],
        withinSeconds: 10,
        takes: { p50Seconds: 2, p90Seconds: 30 },
        undo: NO_UNDO,
      }
    })
  })
}

export function reportUntoldMembers(topology: Topology, facts: Facts): readonly Finding[] {
  return listOwnServices(topology).flatMap(service =>
    service.members.flatMap(member => {
      const untold = describeUntold(service, member, facts)
      const help = `try the command on ${member.host}, and correct it`
      return untold === undefined
        ? []
        : createFinding('RB1422', service.path, `${service.name} ${untold}`, help, member.host)
    }),
  )
}
