import type { Quorum } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { products } from '../../procedures/catalog/products.ts'

/** Alternative words that a drill file may use to name each quorum, separated by spaces. */
const synonyms: { readonly [quorum: string]: string } = {
  'swarm raft': 'docker managers',
  'UCP etcd': 'kv',
  'DTR database': 'rethinkdb rethink db replicas registry',
}

export function listQuorumsToMonitor(topology: Topology): readonly Quorum[] {
  const declared = products.filter(product => product.wanted(topology))
  return [
    ...declared.flatMap(product => product.quorums(topology, new Map())),
    ...declared.flatMap(product => product.listRedundantGroups?.(topology) ?? []),
  ]
}

/**
 * Finds the quorums that a user's wording may refer to. For example, "managers" matches 'swarm raft'. Every word of `written`
 * must occur in the quorum's name or synonyms.
 */
export function matchQuorumNames(written: string, names: readonly string[]): readonly string[] {
  const words = splitWords(written)
  return names.filter(name => {
    const known = splitWords(`${name} ${synonyms[name] ?? ''}`)
    return words.length > 0 && words.every(word => known.includes(word))
  })
}

/** Splits a name into words, in lower case and without a plural's s. */
function splitWords(name: string): readonly string[] {
  return (name.toLowerCase().match(/[^\s_-]+/g) ?? []).map(word => word.replace(/s$/, ''))
}
