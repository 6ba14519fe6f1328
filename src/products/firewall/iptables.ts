import {
  type Action,
  allMatch,
  anyMatches,
  isAlwaysDropped,
  type Match,
  matchInterface,
  isAddressInNetwork,
  negateIf,
  type Packet,
  type Rule,
} from './rules.ts'

/** Parses the output of `iptables-save` into a function that tells whether the INPUT chain always drops a packet. */
export function buildDropPredicateFromIptables(iptablesSave: string): (packet: Packet) => boolean {
  const rulesByChain = new Map<string, string[]>()
  for (const [, chain = ''] of iptablesSave.matchAll(/^:(\S+)/gm)) rulesByChain.set(chain, [])
  for (const [, chain = '', rule = ''] of iptablesSave.matchAll(/^-A (\S+)(.*)$/gm))
    rulesByChain.get(chain)?.push(rule)
  const policy = /^:INPUT DROP/m.test(iptablesSave) ? 'drop' : 'accept'
  return packet => {
    const readChain = (chain: string) =>
      rulesByChain.get(chain)?.flatMap(rule => parseIptablesRuleForPacket(rule, packet))
    return isAlwaysDropped(readChain, 'INPUT', policy)
  }
}

/** iptables targets that let the packet continue to the next rule. Source: iptables-extensions(8). */
const CONTINUING_TARGETS = /^(LOG|NFLOG|AUDIT|MARK|CONNMARK|SET|TCPMSS|TRACE)$/
const TARGETS: ReadonlyMap<string, Action> = new Map([
  ['ACCEPT', 'accept'],
  ['DROP', 'drop'],
  ['REJECT', 'drop'],
  ['RETURN', 'return'],
])

const OPTION_WITH_VALUE = / (! )?(--?[a-z][\w-]*)((?: [^-! ]\S*)*)/g

function parseIptablesRuleForPacket(iptablesRule: string, packet: Packet): readonly Rule[] {
  // Blank out quoted text first, because an iptables comment or log prefix may look like an option.
  const withoutQuotes = iptablesRule.replaceAll(/"(\\.|[^"\\])*"/g, 'text')
  const [, conditions = '', jumpFlag, target] = /^(.*) (-[jg]) (\S+)/.exec(withoutQuotes) ?? []
  if (target === undefined || CONTINUING_TARGETS.test(target)) return []
  const matches = [...conditions.matchAll(OPTION_WITH_VALUE)].map(([, negation, option = '', value = '']) =>
    negateIf(negation !== undefined, testOption(option, value.trim(), packet)),
  )
  const action = TARGETS.get(target) ?? { chain: target, isGoto: jumpFlag === '-g' }
  return [{ matches: allMatch(matches), action }]
}

function testOption(option: string, value: string, packet: Packet): Match {
  const values = value.split(',')
  switch (option) {
    case '-m':
      // Loading one of these iptables modules (`-m NAME`) filters nothing by itself. The effect of other modules is unknown.
      return /^(tcp|udp|multiport|comment|state|conntrack|addrtype)$/.test(value) ? true : undefined
    case '--comment':
      return true
    case '-p':
      return value === packet.protocol || (value === '112' && packet.protocol === 'vrrp')
    case '-i':
      return matchInterface(packet, value)
    case '-s':
      return isAddressInNetwork(packet.source, value)
    case '-d':
      return isAddressInNetwork(packet.destination, value)
    case '--dport':
    case '--dports':
      return anyMatches(values.map(range => isPortInRange(packet.port, range)))
    case '--state':
    case '--ctstate':
      return values.includes('NEW')
    case '--dst-type':
      return values.includes('LOCAL')
    default:
      return undefined
  }
}

function isPortInRange(port: number | undefined, range: string): boolean {
  const [first, last = first] = range.split(':')
  return port !== undefined && port >= Number(first) && port <= Number(last)
}
