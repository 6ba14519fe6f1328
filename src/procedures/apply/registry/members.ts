import type { SystemDependencies, Member } from '../../../compile/member.ts'
import type { Facts } from '../../../plan/fact.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { buildInServiceChecks } from '../../../products/balancer/drain.ts'
import { registryMemberQuery } from '../../../products/registry/facts.ts'
import { REGISTRY_UNIT } from '../../../products/registry/paths.ts'
import { ENGINE } from '../docker/members.ts'

/** Lists what each registry host depends on: its unit, and either its package or the engine that runs its container. */
export function listRegistryMembers(topology: Topology, facts: Facts): readonly Member[] {
  const { registry: spec } = topology
  if (!spec) return []
  const foundations: readonly SystemDependencies[] =
    spec.image === undefined
      ? [{ unit: REGISTRY_UNIT, packages: [REGISTRY_UNIT] }]
      : [{ unit: REGISTRY_UNIT, packages: [] }, ENGINE]
  return spec.hosts.flatMap(host =>
    foundations.map(livesOn => ({
      host,
      group: { name: 'the registry hosts' },
      livesOn,
      running: { ...registryMemberQuery(spec, host), is: { serves: true } },
      inService: buildInServiceChecks(topology, facts, host, ['registry']),
    })),
  )
}
