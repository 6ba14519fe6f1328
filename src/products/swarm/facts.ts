import { getProperty, parseJson, stringOrEmpty } from '../../os/text.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import type { HostName, Json } from '../../plan/step.ts'
import { swarmStateFact } from '../docker/swarmFacts.ts'

/** Default network settings of `docker swarm init`. They are also assumed for old Docker Engines that do not report them. */
export const SWARM_DEFAULTS = { pools: ['10.0.0.0/8'], subnetSize: 24, dataPathPort: 4789 } as const

export const swarmSettingsFact: Fact<{
  /** Address ranges from which overlay networks are allocated. */
  readonly pools: readonly string[]
  /** Prefix length of each overlay network. */
  readonly subnetSize: number
  readonly dataPathPort: number
  /** True if managers need the unlock key after an engine restart. */
  readonly autolock: boolean
}> = {
  name: 'swarm.settings',
  subject: (_, host) => `the swarm's settings on ${host}`,
  about:
    "The swarm's settings: {pools, subnetSize, dataPathPort, autolock}. Null unless the host is a manager that sees a leader.",
  scope: 'cluster',
  isSettled: answer => answer !== null,
  probe: () => swarmStateFact.probe(undefined),
  parse(exit) {
    const state = swarmStateFact.parse(exit, undefined)
    if (state === undefined) return undefined
    if (!state?.manager || !state.quorum) return null
    const cluster = getProperty(parseJson(exit.stdout), 'Cluster')
    const pools = getProperty(cluster, 'DefaultAddrPool')
    const readNumber = (name: string, fallback: number): number => {
      const value = getProperty(cluster, name)
      return typeof value === 'number' && value > 0 ? value : fallback
    }
    return {
      pools:
        Array.isArray(pools) && pools.length > 0
          ? (pools as readonly Json[]).map(stringOrEmpty)
          : SWARM_DEFAULTS.pools,
      subnetSize: readNumber('SubnetSize', SWARM_DEFAULTS.subnetSize),
      dataPathPort: readNumber('DataPathPort', SWARM_DEFAULTS.dataPathPort),
      autolock: state.autolock === true,
    }
  },
}

export function swarmSettingsQuery(host: HostName) {
  return factQuery(swarmSettingsFact, host)
}
