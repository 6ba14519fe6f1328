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

/** The subset of nftables' JSON format that runbook understands [libnftables-json(5)]. */
type Value = string | number | readonly Value[] | Expression
interface Expression {
  readonly meta?: { readonly key: string }
  readonly ct?: { readonly key: string }
  readonly payload?: { readonly protocol?: string; readonly field?: string }
  readonly set?: readonly Value[]
  readonly range?: readonly [Value, Value]
  readonly prefix?: { readonly addr: string; readonly len: number }
  readonly elem?: { readonly val: Value }
}
interface Statement {
  readonly match?: { readonly op: string; readonly left: Expression; readonly right: Value }
  readonly vmap?: {
    readonly key: Expression
    readonly data: string | { readonly set: readonly (readonly [Value, Statement])[] }
  }
  readonly jump?: { readonly target: string }
  readonly goto?: { readonly target: string }
}
interface Entry {
  readonly table?: {
    readonly family: string
    readonly name: string
    readonly flags?: string | readonly string[]
  }
  readonly chain?: { readonly name: string; readonly hook?: string; readonly policy?: 'accept' | 'drop' }
  readonly rule?: { readonly chain: string; readonly expr: readonly Statement[] }
  readonly set?: { readonly name: string; readonly elem?: readonly Value[] }
}

export interface Table {
  readonly name: string
  readonly drops: (packet: Packet) => boolean
}

/** Parses the output of `nft -j list table`. Throws a SyntaxError for invalid JSON. */
export function parseNftTable(json: string): Table {
  const entries = (JSON.parse(json) as { readonly nftables: readonly Entry[] }).nftables
  const { family = '', name = '', flags = [] } = entries.find(entry => entry.table)?.table ?? {}
  const rulesByChain = new Map<string, (readonly Statement[])[]>()
  for (const { chain } of entries) if (chain) rulesByChain.set(chain.name, [])
  for (const { rule } of entries) if (rule) rulesByChain.get(rule.chain)?.push(rule.expr)
  const sets = new Map(entries.flatMap(({ set }) => (set ? [[`@${set.name}`, set.elem ?? []]] : [])))
  const inputChains = entries.flatMap(({ chain }) => (chain?.hook === 'input' ? [chain] : []))
  const drops = (packet: Packet): boolean => {
    if (flags.includes('dormant') || !['inet', packet.isIpv6 ? 'ip6' : 'ip'].includes(family)) return false
    const readChain = (chain: string) =>
      rulesByChain.get(chain)?.flatMap(rule => parseNftRuleForPacket(rule, { packet, sets }))
    // Any input chain can drop the packet, even if another chain has accepted it.
    return inputChains.some(chain => isAlwaysDropped(readChain, chain.name, chain.policy ?? 'accept'))
  }
  return { name, drops }
}

interface MatchContext {
  readonly packet: Packet
  readonly sets: ReadonlyMap<string, readonly Value[]>
}

function parseNftRuleForPacket(statements: readonly Statement[], context: MatchContext): readonly Rule[] {
  const tests: Match[] = []
  const rules: Rule[] = []
  for (const statement of statements) {
    const { match, vmap } = statement
    const action = parseNftStatementAction(statement)
    if (action !== undefined) return [...rules, { matches: allMatch(tests), action }]
    if (match) tests.push(packetMatchesNftExpression(match, context))
    else if (typeof vmap?.data === 'object')
      for (const [right, verdict] of vmap.data.set) {
        const matchesKey = packetMatchesNftExpression({ op: '==', left: vmap.key, right }, context)
        const matches = allMatch([...tests, matchesKey])
        if (!('continue' in verdict))
          rules.push({ matches, action: parseNftStatementAction(verdict) ?? 'unknown' })
      }
    else if ('limit' in statement || 'quota' in statement || 'meter' in statement) tests.push(undefined)
    // An unknown nftables statement could match or accept the packet, so treat the result as unknown.
    else if (!('counter' in statement || 'log' in statement || 'mangle' in statement))
      return [...rules, { matches: allMatch([...tests, undefined]), action: 'unknown' }]
  }
  return rules
}

function parseNftStatementAction(statement: Statement): Action | undefined {
  if ('accept' in statement) return 'accept'
  if ('drop' in statement || 'reject' in statement) return 'drop'
  if ('return' in statement) return 'return'
  const target = statement.jump ?? statement.goto
  return target && { chain: target.target, isGoto: statement.goto !== undefined }
}

function packetMatchesNftExpression(
  { op, left, right }: NonNullable<Statement['match']>,
  context: MatchContext,
): Match {
  const { packet } = context
  const { protocol, field } = left.payload ?? {}
  // A match on a header field, such as `tcp dport`, only applies to packets of that protocol, even if the match is negated.
  const packetHeaders = [packet.protocol, packet.isIpv6 ? 'ip6' : 'ip', 'th', 'ether', undefined]
  if (!packetHeaders.includes(protocol)) return false
  if (!['==', '!=', 'in'].includes(op)) return undefined
  const testedField = left.ct ? `ct ${left.ct.key}` : (left.meta?.key ?? field)
  const elements = expandNftSetElements(right, context)
  const isInSet = elements && anyMatches(elements.map(element => testElement(testedField, element, packet)))
  return negateIf(op === '!=', isInSet)
}

function expandNftSetElements(
  operand: Value,
  { sets: namedSets }: MatchContext,
): readonly Value[] | undefined {
  if (typeof operand === 'string' && operand.startsWith('@')) return namedSets.get(operand)
  if (Array.isArray(operand)) return operand as readonly Value[]
  return (typeof operand === 'object' && (operand as Expression).set) || [operand]
}

const PROTOCOL_NUMBERS = { tcp: 6, udp: 17, vrrp: 112 }

function testElement(key: string | undefined, element: Value, packet: Packet): Match {
  const { range, prefix, elem }: Expression = typeof element === 'object' ? (element as Expression) : {}
  if (elem) return testElement(key, elem.val, packet)
  const text = prefix ? `${prefix.addr}/${prefix.len}` : typeof element === 'string' ? element : undefined
  switch (key) {
    case 'dport': {
      const [first, last] = range ?? [element, element]
      if (typeof first !== 'number' || typeof last !== 'number' || packet.port === undefined) return undefined
      return packet.port >= first && packet.port <= last
    }
    case 'l4proto':
    case 'protocol':
    case 'nexthdr':
      // In nftables, `protocol` can mean the network protocol (ip) or the transport protocol (tcp), so accept either.
      return [packet.protocol, PROTOCOL_NUMBERS[packet.protocol], packet.isIpv6 ? 'ip6' : 'ip'].some(
        name => name === element,
      )
    case 'nfproto':
      return element === (packet.isIpv6 ? 'ipv6' : 'ipv4')
    case 'iif':
    case 'iifname':
      return text === undefined ? undefined : matchInterface(packet, text)
    case 'saddr':
    case 'daddr':
      return isAddressInNetwork(key === 'saddr' ? packet.source : packet.destination, text ?? '')
    case 'ct state':
      return element === 'new'
    case 'ct status':
      return false
    default:
      return undefined
  }
}
