import { createHash } from 'node:crypto'
import type { Check, HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { needsStickyClients } from '../storage/lookupCache.ts'
import { haproxyStatusFrontend } from './address/checks.ts'
import { askBalancer } from './facts.ts'
import { haproxyConfig, haproxyPaths } from './haproxyConfig.ts'
import { isName, nginxConfig, nginxPaths } from './nginxConfig.ts'
import { nameFiles } from './nginxNames.ts'
import { type ManagedSpec, type Pool, pools } from './pools.ts'
import { serviceRuns } from '../os/steps.ts'

/** A balancer's configuration file, with the paths and the command needed to install it. */
export interface Rendered {
  readonly service: 'haproxy' | 'nginx'
  readonly text: string
  readonly description: string
  readonly config: string
  readonly candidate: string
  /** Command that tests the candidate file. */
  readonly test: readonly string[]
  /** Additional files that the configuration needs. */
  readonly files?: readonly { readonly path: string; readonly text: string; readonly mode: string }[]
}

/**
 * Renders the configuration of the playbook's balancer.
 * @param down hosts to mark as down, for programs that cannot drain servers at run time
 * @param allPools replaces the playbook's pools during a rolling change
 */
export function rendered(
  topology: Topology,
  spec: ManagedSpec,
  down: readonly HostName[] = [],
  allPools: readonly Pool[] = pools(topology),
): Rendered {
  const sticky = needsStickyClients(topology)
  const balanced = allPools.map(pool => ({ ...pool, isSticky: sticky && pool.product !== 'ucp' }))
  if (spec.kind === 'haproxy') {
    const { config, candidate } = haproxyPaths
    const test = ['haproxy', '-c', '-f', candidate]
    const alive = spec.address && haproxyStatusFrontend(allPools)
    return {
      service: 'haproxy',
      ...haproxyConfig(topology.name, balanced, alive),
      config,
      candidate,
      test,
    }
  }
  const { config, candidate } = nginxPaths
  const test = ['nginx', '-t', '-c', candidate]
  const files = allPools.some(pool => pool.servers.some(one => isName(one.address))) ? nameFiles : []
  return { service: 'nginx', ...nginxConfig(topology.name, balanced, down), config, candidate, test, files }
}

/** Returns checks that the file is in place, the service is running and enabled, and the process has loaded this configuration. */
export function activeChecks(host: HostName, spec: ManagedSpec, rendering: Rendered): readonly Check[] {
  const sha256 = createHash('sha256').update(rendering.text).digest('hex')
  return [
    { fact: 'os.file', host, args: { path: rendering.config }, is: { kind: 'file', sha256 } },
    serviceRuns(host, rendering.service),
    { ...askBalancer(spec.kind, host), is: { description: rendering.description } },
  ]
}
