import { expect, it } from 'vitest'
import { machineQuery } from '../../../../src/os/facts.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { checkEngines } from '../../../../src/procedures/apply/docker/findings.ts'
import { engineQuery } from '../../../../src/products/docker/engineState.ts'
import { example } from '../dtr/onSimulator.ts'

it.each([
  ['13', '20.10', ["set docker.version to '26.1'"]],
  ['12', '26.1', ["set docker.version to '20.10'"]],
  ['13', '26.1.5', []],
  ['14', '29', []],
])('the plan for Debian %s and engine %s advises %j', (release, version, advice) => {
  const shipped = example('swarm-ha')
  const topology = { ...shipped, docker: { ...shipped.docker, version } }
  const facts = new Map<string, Json>([
    [factKey(machineQuery('m1')), { distribution: 'debian', release }],
    [factKey(engineQuery(topology, 'm1')), null],
  ])
  expect(checkEngines(topology, facts).map(({ help }) => help)).toEqual(advice)
})
