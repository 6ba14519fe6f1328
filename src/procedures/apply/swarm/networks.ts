// Creates the overlay networks that the playbook declares under `swarm.networks`, so that several stacks can share them.
import { createFinding, type Finding } from '../../../findings/finding.ts'
import { execOp, NO_UNDO, stepDefaults } from '../../../os/steps.ts'
import { getOwn } from '../../../plan/collections.ts'
import { type Facts, lookUpAnswer } from '../../../plan/fact.ts'
import type { HostName, Step, StepId } from '../../../plan/step.ts'
import type { SwarmSpec } from '../../../playbook/topology.ts'
import { buildHasQuorumCheck } from '../../../products/docker/swarmChecks.ts'
import { networksQuery } from '../../../products/stacks/allServices.ts'
import { listNetworkDifferences } from '../../../products/stacks/compose/network.ts'

export function buildNetworkSteps(
  { networks = {} }: SwarmSpec,
  manager: HostName,
  needs: readonly StepId[],
): readonly Step[] {
  return Object.entries(networks).map(([name, { attachable, internal, subnet, options = {} }]) => {
    const flags = [
      ...(attachable ? ['--attachable'] : []),
      ...(internal ? ['--internal'] : []),
      ...(subnet ? [`--subnet=${subnet}`] : []),
      ...Object.entries(options).map(([option, value]) => `--opt=${option}=${value}`),
    ]
    return {
      ...stepDefaults,
      id: `swarm.network@${manager}:${name}`,
      kind: 'swarm.network',
      title: `Create network ${name}`,
      section: 'Swarm settings',
      host: manager,
      needs,
      requires: [buildHasQuorumCheck(manager)],
      goal: [{ ...networksQuery(manager), is: { [name]: {} } }],
      run: [execOp(['docker', 'network', 'create', '--driver=overlay', ...flags, name], 60)],
      undo: NO_UNDO,
      withinSeconds: 30,
      takes: { p50Seconds: 1, p90Seconds: 5 },
    }
  })
}

export function checkNetworkSettings(
  { networks = {} }: SwarmSpec,
  manager: HostName,
  facts: Facts,
): readonly Finding[] {
  const liveNetworks = lookUpAnswer(networksQuery(manager), facts) ?? {}
  return Object.entries(networks).flatMap(
    ([name, { attachable = false, internal = false, subnet, options = {} }]) => {
      const live = getOwn(liveNetworks, name)
      if (!live) return []
      const wanted = { ...live, attachable, internal, driver_opts: options, ipam: subnet ? [subnet] : [] }
      const keys = listNetworkDifferences(live, wanted)
        .join(', ')
        .replace('driver_opts', 'options')
        .replace('ipam', 'subnet')
      const message = `network ${name} differs from the playbook in ${keys}, but Docker cannot change an existing network`
      const help = 'declare a network with a new name, and use that in the Compose files'
      return keys === '' ? [] : createFinding('RB1324', ['swarm', 'networks', name], message, help)
    },
  )
}
