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

/** Everything that differs between the two balancers we configure. */
export interface Rendered {
  readonly service: 'haproxy' | 'nginx'
  readonly text: string
  readonly description: string
  readonly config: string
  readonly candidate: string
  /** Tests the candidate with the balancer's own reader. */
  readonly test: readonly string[]
  /** More files that the configuration needs. */
  readonly files?: readonly { readonly path: string; readonly text: string; readonly mode: string }[]
}

/**
 * The configuration as the playbook means it.
 * @param down hosts to take out; for NGINX only, which cannot do so at run time
 * @param all other pools than the playbook's, while members change one at a time
 */
export function rendered(
  topology: Topology,
  spec: ManagedSpec,
  down: readonly HostName[] = [],
  all: readonly Pool[] = pools(topology),
): Rendered {
  const sticky = needsStickyClients(topology)
  const balanced = all.map(pool => ({ ...pool, isSticky: sticky && pool.product !== 'ucp' }))
  if (spec.kind === 'haproxy') {
    const { config, candidate } = haproxyPaths
    const test = ['haproxy', '-c', '-f', candidate]
    const alive = spec.address && haproxyStatusFrontend(all)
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
  const files = all.some(pool => pool.servers.some(one => isName(one.address))) ? nameFiles : []
  return { service: 'nginx', ...nginxConfig(topology.name, balanced, down), config, candidate, test, files }
}

/** The file is in place, the service runs and starts at boot, and the running process has read this very configuration. */
export function activeChecks(host: HostName, spec: ManagedSpec, made: Rendered): readonly Check[] {
  const sha256 = createHash('sha256').update(made.text).digest('hex')
  return [
    { fact: 'os.file', host, args: { path: made.config }, is: { kind: 'file', sha256 } },
    serviceRuns(host, made.service),
    { ...askBalancer(spec.kind, host), is: { description: made.description } },
  ]
}
