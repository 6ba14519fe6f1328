import {
  type Action,
  allMatch,
  anyMatches,
  isAlwaysDropped,
  type Match,
  matchInterface,
  matchNetwork,
  negateIf,
  type Packet,
  type Rule,
} from './rules.ts'

/** Returns a test for the INPUT chain in the output of `iptables-save` for the table `filter`. */
export function readIptables(text: string): (packet: Packet) => boolean {
  const chains = new Map<string, string[]>()
  for (const [, name = ''] of text.matchAll(/^:(\S+)/gm)) chains.set(name, [])
  for (const [, name = '', rule = ''] of text.matchAll(/^-A (\S+)(.*)$/gm)) chains.get(name)?.push(rule)
  const policy = /^:INPUT DROP/m.test(text) ? 'drop' : 'accept'
  return packet =>
    isAlwaysDropped(name => chains.get(name)?.flatMap(rule => testRule(rule, packet)), 'INPUT', policy)
}

/** Targets after which the packet goes on to the next rule [iptables-extensions(8)]. */
const CONTINUING_TARGETS = /^(LOG|NFLOG|AUDIT|MARK|CONNMARK|SET|TCPMSS|TRACE)$/
const TARGETS: ReadonlyMap<string, Action> = new Map([
  ['ACCEPT', 'accept'],
  ['DROP', 'drop'],
  ['REJECT', 'drop'],
  ['RETURN', 'return'],
])

function testRule(rule: string, packet: Packet): readonly Rule[] {
  // Quoted texts are comments and log prefixes, which may look like options.
  const [, tests = '', how, target] =
    /^(.*) -([jg]) (\S+)/.exec(rule.replaceAll(/"(\\.|[^"\\])*"/g, 'text')) ?? []
  if (target === undefined || CONTINUING_TARGETS.test(target)) return []
  const options = [...tests.matchAll(/ (! )?(--?[a-z][\w-]*)((?: [^-! ]\S*)*)/g)]
  const matches = options.map(([, not, option = '', value = '']) =>
    negateIf(not !== undefined, testOption(option, value.trim(), packet)),
  )
  return [
    { matches: allMatch(matches), action: TARGETS.get(target) ?? { chain: target, isGoto: how === 'g' } },
  ]
}

function testOption(option: string, value: string, packet: Packet): Match {
  const values = value.split(',')
  switch (option) {
    case '-m':
      // These modules test nothing without an option. Others, such as `socket`, do.
      return /^(tcp|udp|multiport|comment|state|conntrack|addrtype)$/.test(value) ? true : undefined
    case '--comment':
      return true
    case '-p':
      return value === packet.protocol || (value === '112' && packet.protocol === 'vrrp')
    case '-i':
      return matchInterface(packet, value)
    case '-s':
      return matchNetwork(packet.source, value)
    case '-d':
      return matchNetwork(packet.destination, value)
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
