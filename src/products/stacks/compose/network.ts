// The settings with which the Docker CLI creates a stack's network. The CLI never changes an existing network.
import type { Declared } from './convert.ts'
import { toTexts } from './service.ts'
import { isSameJson, STACK_LABEL, type Texts } from './spec.ts'

/** A network as the Engine API has it. */
export interface ApiNetwork {
  readonly Driver?: string
  readonly Internal?: boolean
  readonly Attachable?: boolean
  readonly Options?: Texts | null
  readonly Labels?: Texts | null
  readonly IPAM?: { readonly Config?: readonly { readonly Subnet?: string }[] | null }
}

/** An option that the swarm adds to every overlay network. */
const VXLAN_IDS = 'com.docker.network.driver.overlay.vxlanid_list'

export function convertNetwork(declared: Declared, stack: string): ApiNetwork {
  const { driver, internal = false, attachable = false, driver_opts, labels, ipam } = declared
  return {
    Driver: driver || 'overlay',
    Internal: internal,
    Attachable: attachable,
    Options: toTexts(driver_opts),
    Labels: { ...toTexts(labels), [STACK_LABEL]: stack },
    IPAM: { Config: (ipam?.config ?? []).map(({ subnet = '' }) => ({ Subnet: subnet })) },
  }
}

export type NetworkSettings = ReturnType<typeof readNetworkSettings>

/** Returns a network's settings by their keys in a Compose file. */
export function readNetworkSettings({ Driver, Internal, Attachable, Options, Labels, IPAM }: ApiNetwork) {
  const { [VXLAN_IDS]: _, ...options } = Options ?? {}
  return {
    driver: Driver ?? '',
    internal: Internal === true,
    attachable: Attachable === true,
    driver_opts: options,
    labels: Labels ?? {},
    ipam: (IPAM?.Config ?? []).flatMap(({ Subnet }) => Subnet || []).sort(),
  }
}

/** Names the keys in which a network differs from its declaration. The swarm chooses a subnet if none is declared. */
export function listNetworkDifferences(live: NetworkSettings, wanted: NetworkSettings): readonly string[] {
  const expected = wanted.ipam.length === 0 ? { ...wanted, ipam: live.ipam } : wanted
  const keys = Object.keys(expected) as (keyof NetworkSettings)[]
  return keys.filter(key => !isSameJson(live[key], expected[key]))
}
