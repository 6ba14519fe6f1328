/** A swarm node as listed by `docker node ls`, with states in lower case. */
export type Node = {
  readonly id: string
  /** Falls back to the node id if the node never reported a hostname [moby/moby#39411]. */
  readonly hostname: string
  readonly role: 'manager' | 'worker'
  readonly state: string
  readonly availability: string
  /** Null for workers. */
  readonly reachability: string | null
  readonly leader: boolean
}

/** Checks both fields, because `docker node ls` shows a dead manager as unreachable at once, but as ready for another 15 s. */
export function classifyNodeState({
  state,
  reachability,
}: Pick<Node, 'state' | 'reachability'>): 'up' | 'down' | 'unknown' {
  if (state === 'down' || state === 'disconnected' || reachability === 'unreachable') return 'down'
  return state === 'ready' && reachability !== 'unknown' ? 'up' : 'unknown'
}
