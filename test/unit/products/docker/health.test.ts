import { expect, it } from 'vitest'
import { assessSwarm } from '../../../../src/diagnosis/swarmHealth.ts'
import { swarmNodesQuery } from '../../../../src/products/docker/swarmFacts.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { loadValidPlaybook } from '../../../../src/workflow/observe/load.ts'
import { createSimulatedHosts, planAgainstSimulatedHosts } from '../../../../src/workflow/plans/rehearsal.ts'
import { findPackageRoot } from '../../../../src/adapters/terminal/package.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'

it('judges a swarm without the nameless nodes that retried joins leave behind', async () => {
  const playbook = await loadValidPlaybook('playbooks/minimal.yml', captureIo(findPackageRoot()).io)
  const { facts } = await planAgainstSimulatedHosts(
    playbook,
    (await createSimulatedHosts(playbook, playbook)).simulation,
  )
  const key = factKey(swarmNodesQuery('m1'))
  const assessWith = (hostname: string): string => {
    const node = { id: 'g41jdtdu75x06', hostname, role: 'worker', state: 'unknown', reachability: null }
    const nodes = [...(facts.get(key) as readonly Json[]), node]
    return assessSwarm(playbook.topology, new Map(facts).set(key, nodes)).state
  }
  expect(assessWith('g41jdtdu75x06')).toBe('healthy')
  expect(assessWith('w9')).toBe('unknown')
})
