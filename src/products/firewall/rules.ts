import { parseCidr, parseIpv4, rangeContains } from '../../plan/ip.ts'

/** The first packet of an incoming connection, to be tested against firewall rules. An undefined field may have any value. */
export interface Packet {
  readonly protocol: 'tcp' | 'udp' | 'vrrp'
  readonly port: number | undefined
  readonly isIpv6: boolean
  readonly source: string | undefined
  readonly destination: string | undefined
  readonly interface: string | undefined
}

/** Whether a firewall rule matches a packet. Undefined if that cannot be predicted, as with a rate limit. */
export type Match = boolean | undefined

/** What a firewall rule does with a matching packet. 'unknown' covers actions that might accept it, such as NFQUEUE. */
export type Action =
  | 'accept'
  | 'drop'
  | 'return'
  | 'unknown'
  | { readonly chain: string; readonly isGoto: boolean }

/** A firewall rule after it was evaluated for one packet: whether it matches, and what it would do. */
export interface Rule {
  readonly matches: Match
  readonly action: Action
}

export type ChainReader = (name: string) => readonly Rule[] | undefined

export function allMatch(matches: readonly Match[]): Match {
  if (matches.includes(false)) return false
  return matches.includes(undefined) ? undefined : true
}

export function anyMatches(matches: readonly Match[]): Match {
  if (matches.includes(true)) return true
  return matches.includes(undefined) ? undefined : false
}

export function negateIf(isNegated: boolean, match: Match): Match {
  return match === undefined ? undefined : match !== isNegated
}

/** Tests whether an address is in a network, given as an IPv4 address or CIDR range. Returns undefined (unknown) for IPv6. */
export function isAddressInNetwork(address: string | undefined, network: string): Match {
  const ip = parseIpv4(address ?? '')
  const range = parseCidr(network.includes('/') ? network : `${network}/32`)
  if (range?.bits === 0) return true
  return ip === undefined || range === undefined ? undefined : rangeContains(range, ip)
}

/** Tests the packet's network interface against a firewall rule's pattern. A trailing asterisk or plus sign is a wildcard. */
export function matchInterface({ interface: name }: Packet, pattern: string): Match {
  if (name === undefined) return pattern === 'lo' ? false : undefined
  return /[*+]$/.test(pattern) ? name.startsWith(pattern.slice(0, -1)) : name === pattern
}

type Outcome = 'accept' | 'drop' | 'return'

/** True if the firewall certainly drops the packet. Where a rule may or may not match, both outcomes are followed. */
export function isAlwaysDropped(readChain: ChainReader, start: string, policy: 'accept' | 'drop'): boolean {
  const outcomesByChain = new Map<string, readonly Outcome[]>()
  const followChain = (name: string): readonly Outcome[] => {
    const cached = outcomesByChain.get(name)
    if (cached !== undefined) return cached
    // Guard against endless recursion if chains jump to each other, although the kernel normally rejects such loops.
    outcomesByChain.set(name, ['accept'])
    const outcomes = followRules(readChain(name) ?? [{ matches: true, action: 'unknown' }])
    outcomesByChain.set(name, outcomes)
    return outcomes
  }
  const followRules = (rules: readonly Rule[]): readonly Outcome[] => {
    const outcomes = new Set<Outcome>()
    for (const { matches, action } of rules) {
      if (matches === false) continue
      const isJump = typeof action === 'object' && !action.isGoto
      const results: readonly Outcome[] =
        typeof action === 'object' ? followChain(action.chain) : [action === 'unknown' ? 'accept' : action]
      for (const result of results) if (!isJump || result !== 'return') outcomes.add(result)
      if (matches === true && !(isJump && results.includes('return'))) return [...outcomes]
    }
    return [...outcomes, 'return']
  }
  return followChain(start).every(outcome => (outcome === 'return' ? policy : outcome) === 'drop')
}
