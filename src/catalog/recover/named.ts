import { answerTo, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { HostName } from '../../plan/step.ts'
import { splitKey } from '../../plan/moved.ts'
import type { Topology } from '../../playbook/topology.ts'
import { products } from '../index.ts'
import type { Part } from './under.ts'
import { asItRuns, remaining, restricted } from './narrow.ts'
import { askNodes } from '../docker/swarmFacts.ts'

/** Findings about what a recovery leaves alone: upgrades, settings, and members that left the playbook without being asked for. */
const LEFT_ALONE = [
  ...['RB0822', 'RB0823', 'RB0824', 'RB0830', 'RB0831', 'RB0832', 'RB0833', 'RB0841', 'RB0846', 'RB0849'],
  ...['RB0851', 'RB0855', 'RB0858', 'RB0880', 'RB0881', 'RB0882', 'RB0883', 'RB0886', 'RB0887', 'RB0889'],
  // A node that is locked, in error or on its way back stays as it is, and must not keep a registry from being repaired.
  ...['RB0810', 'RB0811', 'RB0812'],
  // Recipes judge stopped engines themselves (RB0863), and some must leave them off.
  ...['RB1101', 'RB1102'],
  // Who has long shared the storage goes on so; a host without a marker there is still refused by the step that writes one.
  ...['RB0826', 'RB0829', 'RB0872', 'RB0879', 'RB0898', 'RB0899'],
  // A member that is given up is no former member.
  'RB1054',
]

/**
 * What the managers say of their nodes, with those that are given up as down: for a quarter of a minute after a host has died they still
 * call it ready, and a node that is ready would be asked to leave in order.
 */
function givenUp(facts: Facts, lost: readonly HostName[]): Facts {
  if (lost.length === 0) return facts
  return new Map(
    [...facts].map(([key, value]) => {
      const { question, host } = splitKey(key)
      const nodes = question === 'docker.nodes' && answerTo(askNodes(host), facts)
      if (!nodes) return [key, value]
      return [key, nodes.map(node => (lost.includes(node.hostname) ? { ...node, state: 'down' } : node))]
    }),
  )
}

/** What `apply` does of these kinds, and nothing else, on what remains without the lost hosts: a recipe that apply's own plan holds. */
export function asApplyDoes(
  kinds: { readonly [product: string]: readonly string[] },
  lost: readonly HostName[],
  narrow: (topology: Topology, facts: Facts) => Topology = topology => topology,
): readonly Part[] {
  const bare = (topology: Topology): Topology => remaining(topology, lost)
  const seen = (topology: Topology, facts: Facts): Topology => narrow(asItRuns(bare(topology), facts), facts)
  return products.flatMap((product): readonly Part[] => {
    const taken = kinds[product.name]
    if (!taken) return []
    const wants = (topology: Topology): boolean => product.wanted(topology)
    // An engine that is behind is started and not upgraded.
    const play = product.plays['present'] ?? product.plays.converge
    return [
      {
        of: product.name,
        asks: topology => (wants(bare(topology)) ? product.asks(bare(topology)) : []),
        play: context => {
          const topology = seen(context.topology, context.facts)
          const facts = givenUp(context.facts, lost)
          return wants(topology) ? restricted(play({ ...context, topology, facts }), taken) : []
        },
        quorums: (topology, facts) =>
          wants(bare(topology)) ? product.quorums(seen(topology, facts), facts) : [],
        findings: (topology, facts): readonly Finding[] =>
          wants(bare(topology))
            ? product
                .findings(seen(topology, facts), givenUp(facts, lost))
                .filter(({ code }) => !LEFT_ALONE.includes(code))
            : [],
      },
    ]
  })
}

/** Kinds that bring a host of a cluster from nothing to where it can join. */
export const hostKinds = {
  os: [],
  docker: ['docker.install', 'docker.start'],
  images: ['images.pull', 'images.load'],
} as const
/** Kinds that bring a registry back to its members. */
export const registryKinds = [
  'dtr.clear',
  'dtr.start',
  'dtr.login',
  'dtr.remove',
  'dtr.destroy',
  'dtr.join',
  'dtr.whole',
] as const
