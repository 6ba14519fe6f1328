/** A swarm node as listed by `docker node ls`, with states in lower case. */
export type Node = {
  readonly id: string
  /** The swarm node's hostname, or its id if it never reported a hostname (moby#39411). */
  readonly hostname: string
  readonly role: 'manager' | 'worker'
  readonly state: string
  readonly availability: string
  /** Null for workers. */
  readonly reachability: string | null
  readonly leader: boolean
}

/** Classifies a swarm node as up or down. Reachability counts too, because a dead manager's state stays "ready" for 15 s. */
export function classifyNodeState({
  state,
  reachability,
}: Pick<Node, 'state' | 'reachability'>): 'up' | 'down' | 'unknown' {
  if (state === 'down' || state === 'disconnected' || reachability === 'unreachable') return 'down'
  return state === 'ready' && reachability !== 'unknown' ? 'up' : 'unknown'
}

/** Explains to the user why a listed node is not up. Returns undefined if it is up. */
export function explainUnreadyNode(node: Omit<Node, 'hostname'> | null): string | undefined {
  if (node === null || classifyNodeState(node) === 'up') return undefined
  if (node.state === 'unknown') return 'the node is not ready yet'
  if (node.state === 'ready') return 'the other managers cannot reach the node'
  return `the ${node.role} is listed as ${node.state}`
}
