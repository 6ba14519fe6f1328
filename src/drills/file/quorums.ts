import type { Quorum } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { products } from '../../procedures/catalog/products.ts'

/** Further words by which people know a quorum. */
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

/** Returns the quorums that `written` may mean: those whose name or synonyms have all of its words. */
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
