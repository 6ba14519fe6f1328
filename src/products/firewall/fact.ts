import { embedScript } from '../../embed/script.ts'
import type { Fact } from '../../plan/fact.ts'
import { parseIpv4 } from '../../plan/ip.ts'
import { buildDropPredicateFromIptables } from './iptables.ts'
import { parseNftTable } from './nftables.ts'
import type { Packet } from './rules.ts'

const PROBE = embedScript('products/firewall/listRules.sh')

export type FirewallArgs = {
  readonly address: string
  /** The ports that the firewall must leave open, keyed by the address that connects to them. The key `any` stands for all clients. */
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
    "The ports of args {from} that the host's nftables or iptables rules certainly close: {closed: [{port, from, by}]}. Sends no packet. Used only for warnings and errors.",
  scope: 'host',
  volatile: true,
  probe(args) {
    const program = (args as FirewallArgs).address.includes(':') ? 'ip6tables' : 'iptables'
    return { argv: ['sh', '-c', PROBE, 'runbook-os-firewall', program] }
  },
  parse({ code, stdout }, args) {
    if (code !== 0 || !/(^|\n)end\n$/.test(stdout)) return undefined
    try {
      return { closed: findDroppedPorts(stdout, args as FirewallArgs) }
    } catch {
      // nft's JSON output was truncated or malformed, so the state of the firewall is unknown.
      return undefined
    }
  },
}

function findDroppedPorts(output: string, { address, from }: FirewallArgs): readonly ClosedPort[] {
  const lines = output.split('\n')
  const filters = [{ by: detectIptablesFrontend(output), drops: buildDropPredicateFromIptables(output) }]
  for (const { name, drops } of lines.filter(line => line.startsWith('{')).map(parseNftTable))
    filters.push({ by: name === 'firewalld' ? 'firewalld' : 'nftables', drops })
  // Find the network interface that has the host's address from the playbook. There is none for a NAT address or a DNS name.
  const [, ownInterface] =
    lines
      .map(line => line.split(/[\s/@]+/))
      .find(([, , family, ip]) => ip === address && family?.startsWith('inet')) ?? []
  const target = {
    isIpv6: address.includes(':'),
    destination: ownInterface === undefined ? undefined : address,
    interface: ownInterface ?? /^default .*\bdev (\S+)/m.exec(output)?.[1],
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

function detectIptablesFrontend(iptablesSave: string): ClosedPort['by'] {
  if (/^-A INPUT -j INPUT_ZONES$/m.test(iptablesSave)) return 'firewalld'
  return /^-A INPUT -j ufw6?-/m.test(iptablesSave) ? 'ufw' : 'iptables'
}
