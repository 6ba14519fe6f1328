import type { Fact } from '../../../plan/fact.ts'
import { parseIpv4 } from '../../cidr.ts'
import { readIptables } from './iptables.ts'
import { readNftTable } from './nftables.ts'
import type { Packet } from './rules.ts'

/**
 * Prints the host's addresses, its default route, the filter table of iptables, and the tables of nftables, without those that
 * iptables uses for NAT, which can be very large. Argument: `iptables` or `ip6tables`.
 */
const PROBE = `PATH=$PATH:/usr/sbin:/sbin
ip -o address 2>/dev/null; ip route show default 2>/dev/null
if command -v "$1-save" >/dev/null; then
  saved=$("$1-save") || exit
  printf '%s\\n' "$saved" | sed -n '/^[*]filter/,/^COMMIT/p'
fi
nft list tables 2>/dev/null | while read -r word family name; do
  case $family:$name in ip*:nat | ip*:mangle | ip*:raw) ;; *) nft -j list table "$family" "$name"; echo ;; esac
done
echo end`

export type FirewallArgs = {
  readonly address: string
  /** Ports as `443/tcp`, or `vrrp`, by the address that they must be open for. `any` stands for clients. */
  readonly from: { readonly [source: string]: readonly string[] }
}

export type ClosedPort = {
  readonly port: string
  readonly from: string
  readonly by: 'firewalld' | 'ufw' | 'nftables' | 'iptables'
}

export const firewallFact: Fact<{ readonly closed: readonly ClosedPort[] }> = {
  name: 'os.firewall',
  about:
    "The ports of args {from} that the host's nftables or iptables rules certainly close: {closed: [{port, from, by}]}. Sends no packet. Used only for findings.",
  scope: 'host',
  volatile: true,
  probe: args => ({
    argv: [
      'sh',
      '-c',
      PROBE,
      'runbook-os-firewall',
      (args as FirewallArgs).address.includes(':') ? 'ip6tables' : 'iptables',
    ],
  }),
  parse({ code, stdout }, args) {
    if (code !== 0 || !/(^|\n)end\n$/.test(stdout)) return undefined
    try {
      return { closed: testPorts(stdout, args as FirewallArgs) }
    } catch {
      // A table was cut short, or has a shape that nft does not print.
      return undefined
    }
  },
}

function testPorts(output: string, { address, from }: FirewallArgs): readonly ClosedPort[] {
  const lines = output.split('\n')
  const filters = [
    { by: nameIptablesOwner(output), drops: readIptables(output) },
    ...lines
      .filter(line => line.startsWith('{'))
      .map(readNftTable)
      .map(({ name, drops }) => ({
        by: name === 'firewalld' ? ('firewalld' as const) : ('nftables' as const),
        drops,
      })),
  ]
  // Behind NAT, or with a DNS name, the playbook's address is on no interface.
  const own = lines
    .map(line => line.split(/[\s/@]+/))
    .find(words => words[3] === address && words[2]?.startsWith('inet'))
  const target = {
    isIpv6: address.includes(':'),
    destination: own && address,
    interface: own?.[1] ?? /^default .*\bdev (\S+)/m.exec(output)?.[1],
  }
  return Object.entries(from).flatMap(([source, ports]) =>
    ports.flatMap(port => {
      const [number, protocol = 'vrrp'] = port.split('/')
      const packet: Packet = {
        ...target,
        protocol: protocol as Packet['protocol'],
        port: protocol === 'vrrp' ? undefined : Number(number),
        source: parseIpv4(source) === undefined ? undefined : source,
      }
      const by = filters.find(({ drops }) => drops(packet))?.by
      return by === undefined ? [] : [{ port, from: source, by }]
    }),
  )
}

function nameIptablesOwner(saved: string): ClosedPort['by'] {
  if (/^-A INPUT -j INPUT_ZONES$/m.test(saved)) return 'firewalld'
  return /^-A INPUT -j ufw6?-/m.test(saved) ? 'ufw' : 'iptables'
}
