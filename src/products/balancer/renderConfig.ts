import { serviceRunningCheck } from '../../os/steps.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import type { Check, HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { storageNeedsStickySessions } from '../storage/lookupCache.ts'
import { balancerQuery } from './facts.ts'
import type { Pool } from './pool.ts'
import { type ManagedSpec, listPools } from './pools.ts'
import type { ConfigText } from './program.ts'
import { type ProgramName, balancerPrograms } from './programs.ts'

/** A balancer's configuration file, with the paths and the command needed to install it. */
export interface RenderedConfig extends ConfigText {
  readonly service: ProgramName
  readonly config: string
  readonly candidate: string
  /** Command that validates the load balancer's new configuration file. */
  readonly test: readonly string[]
}

/**
 * Renders the configuration file of HAProxy or NGINX.
 * @param down hosts to mark as down in the file. This is how NGINX drains a server, since it has no runtime API.
 * @param allPools pools to use instead of those in the playbook, such as the intermediate state of a rolling change
 */
export function renderBalancerConfig(
  topology: Topology,
  spec: ManagedSpec,
  down: readonly HostName[] = [],
  allPools: readonly Pool[] = listPools(topology),
): RenderedConfig {
  const sticky = storageNeedsStickySessions(topology)
  const balanced = allPools.map(pool => ({ ...pool, isSticky: sticky && pool.product !== 'ucp' }))
  const program = balancerPrograms[spec.kind]
  const { config, candidate } = program.paths
  const hasSharedAddress = spec.address !== undefined
  return {
    service: spec.kind,
    ...program.renderConfig({ cluster: topology.name, pools: balanced, down, hasSharedAddress }),
    config,
    candidate,
    test: [...program.testCommand, candidate],
  }
}

export function configLoadedChecks(host: HostName, rendered: RenderedConfig): readonly Check[] {
  const sha256 = sha256Hex(rendered.text)
  return [
    { fact: 'os.file', host, args: { path: rendered.config }, is: { kind: 'file', sha256 } },
    serviceRunningCheck(host, rendered.service),
    { ...balancerQuery(rendered.service, host), is: { description: rendered.description } },
  ]
}
