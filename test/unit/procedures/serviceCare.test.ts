import { expect, it } from 'vitest'
import type { Step } from '../../../src/plan/step.ts'
import {
  type ServiceEvacuation,
  withTasksMovedFirst,
} from '../../../src/procedures/apply/stacks/serviceCare.ts'
import { placeServicesStep } from '../../../src/procedures/customSteps/swarmServices.ts'

it('a restart and its rollback begin once the tasks have left, and pins go once all tasks run', () => {
  const care = {
    manager: 'm1',
    args: { stacks: ['shop'] },
    moving: [],
    served: [],
  } as unknown as ServiceEvacuation
  const step = {
    host: 'w1',
    run: [{ ask: 'restart' }],
    undo: { run: [{ ask: 'restart' }] },
  } as unknown as Step
  const { run, undo } = withTasksMovedFirst(step, care, true)
  const listActions = (ops: unknown) =>
    JSON.stringify(ops)
      .match(/(?<="(change|ask)":"|"is":\{")\w+/g)
      ?.join(' ')
  expect(listActions(run)).toBe('note vacate leaving unstick restart')
  expect(listActions(undo?.run)).toBe('note vacate leaving unstick restart starting revive short free')
})

it('the services are back before the next node is prepared for its reboot, and before a deployment', () => {
  const ids = ['step.reboot@w1', 'step.command@w2', 'step.reboot@w2', 'stack.deploy@m1']
  const steps = ids.map((id, i) => {
    const [kind, host] = id.split('@')
    return { id, kind, host, needs: ids.slice(0, i) } as unknown as Step
  })
  expect(placeServicesStep(steps[0] as Step, steps[2], steps).precedes).toEqual(steps.slice(1))
})
