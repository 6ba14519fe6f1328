// firewalld applies the rules of a single zone to each packet. It uses the zone that lists the packet's source address, and falls
// back to the zone of the network interface on which the packet arrives.
import { scriptCommand } from '../../os/scriptCall.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import { isSameIp } from '../../plan/ip.ts'
import type { HostName } from '../../plan/step.ts'
import { isAddressInNetwork } from './rules.ts'

const PROBE = `PATH=$PATH:/usr/sbin:/sbin
command -v firewall-cmd >/dev/null && systemctl -q is-active firewalld || { echo none; exit; }
firewall-cmd --get-default-zone && firewall-cmd --get-active-zones && ip -o address && ip route show default`

type Binding = { readonly network: string; readonly zone: string }

export type Zones = {
  /** The firewalld zone of the default route's interface. A `firewall` step changes this zone by default. */
  readonly routeZone: string
  /** The host's own IP addresses, such as `192.0.2.1/24`, each with the firewalld zone of its interface. */
  readonly addresses: readonly Binding[]
  readonly sources: readonly Binding[]
}

export const zonesFact: Fact<Zones> = {
  name: 'os.zones',
  about:
    "firewalld's zones: null unless it runs, else {routeZone, addresses: [{network, zone}], sources: [{network, zone}]}. Used only for warnings and errors.",
  scope: 'host',
  volatile: true,
  probe: () => scriptCommand(PROBE, 'runbook-os-zones', []),
  parse({ code, stdout }) {
    const [defaultZone] = /^\S+(?=\n)/.exec(stdout) ?? []
    if (code !== 0 || defaultZone === undefined) return undefined
    if (stdout === 'none\n') return null
    const active = [...stdout.matchAll(/^(\S+).*\n((?: +(?:interfaces|sources): .*\n)+)/gm)]
    const listBindings = (kind: string) =>
      active.flatMap(([, zone = '', lines = '']) =>
        (new RegExp(`${kind}: (.+)`).exec(lines)?.[1]?.split(' ') ?? []).map(name => [name, zone] as const),
      )
    const zonesByInterface = new Map(listBindings('interfaces'))
    const getZone = (name = ''): string => zonesByInterface.get(name) ?? defaultZone
    return {
      routeZone: getZone(/^default .*\bdev (\S+)/m.exec(stdout)?.[1]),
      addresses: [...stdout.matchAll(/^\d+: (?!lo )([^\s@]+)\S* +inet6? (\S+)/gm)].map(
        ([, name, network = '']) => ({ network, zone: getZone(name) }),
      ),
      sources: listBindings('sources').map(([network, zone]) => ({ network, zone })),
    }
  },
}

export function zonesQuery(host: HostName) {
  return factQuery(zonesFact, host)
}

/**
 * Returns the firewalld zone whose rules apply to a connection from `source` to the host's `address`. Behind NAT, no interface of
 * the host has that address, so the interface of the default route is assumed.
 */
export function findZone({ routeZone, addresses, sources }: Zones, address: string, source?: string): string {
  const bySource = sources.find(
    ({ network }) => source !== undefined && isAddressInNetwork(source, network) === true,
  )
  const byInterface = addresses.find(({ network }) => isSameIp(network.split('/')[0] ?? '', address))
  return (bySource ?? byInterface)?.zone ?? routeZone
}
