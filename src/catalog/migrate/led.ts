import { answerTo, ask, type Facts } from '../../plan/fact.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { askBalancer, askMembers } from '../loadBalancer/facts.ts'
import { MOVED } from '../loadBalancer/pools.ts'
import { programs } from '../loadBalancer/programs.ts'
import { rendered } from '../loadBalancer/rendered.ts'
import { servedBy } from './registries.ts'

/** DTR's playbook with its clients led to DTR itself, or to others. */
export function leadingTo(topology: Topology, members?: { readonly [name: string]: string }): Topology {
  const { loadBalancer } = topology
  if (!loadBalancer?.dtr) return topology
  const { servedBy: _, ...front } = loadBalancer.dtr
  return {
    ...topology,
    loadBalancer: { ...loadBalancer, dtr: { ...front, ...(members && { servedBy: members }) } },
  }
}

/**
 * Whom the balancers of DTR's playbook lead its clients to now. 'both': they disagree, as after a change that broke off.
 * @returns undefined where one of them could not tell
 */
export function ledNow(
  topology: Topology,
  young: Topology,
  spec: RegistrySpec,
  facts: Facts,
): 'DTR' | 'the open registry' | 'both' | undefined {
  const { loadBalancer } = topology
  if (!loadBalancer?.dtr) return undefined
  const moved = leadingTo(topology, servedBy(young, spec))
  const seen = new Set<boolean | undefined>()
  if (loadBalancer.kind === 'external') {
    const members = answerTo(askMembers(loadBalancer, 'dtr'), facts)
    seen.add(members === undefined ? undefined : spec.hosts.some(host => members?.[host] === true))
  } else
    for (const on of loadBalancer.hosts) {
      const { runtime } = programs[loadBalancer.kind]
      if (runtime) {
        const state = answerTo(ask(runtime.fact, on), facts)
        seen.add(state === undefined ? undefined : state?.servers[MOVED] !== undefined)
      } else {
        const loaded = answerTo(askBalancer(loadBalancer.kind, on), facts)
        seen.add(
          loaded === undefined
            ? undefined
            : loaded?.description === rendered(moved, loadBalancer).description,
        )
      }
    }
  if (seen.has(undefined)) return undefined
  return seen.size === 2 ? 'both' : seen.has(true) ? 'the open registry' : 'DTR'
}

export const pages: readonly RulePage[] = [
  {
    code: 'RB1062',
    severity: 'error',
    title: 'Clients are not where they would be moved from',
    why: "Images are copied from the registry that clients push to. The other way round, older images would replace newer ones. Who that is, the balancers of DTR's playbook say.",
    fix: 'Where clients are led to the open registry already, there is nothing left to copy; `--back` takes them to DTR again. Where a change of the balancers broke off, `runbook resume` finishes it.',
  },
]

/** @param way what is to be done; 'copy': only images, and clients stay with DTR */
export function notThere(
  way: 'copy' | 'cutover' | 'back',
  topology: Topology,
  young: Topology,
  spec: RegistrySpec,
  facts: Facts,
): readonly Finding[] {
  // Without a balancer of ours nobody is led anywhere: copying needs none.
  if (way === 'copy' && !topology.loadBalancer?.dtr) return []
  const now = ledNow(topology, young, spec, facts)
  const wanted = way === 'back' ? 'the open registry' : 'DTR'
  if (now === wanted) return []
  const found = { code: 'RB1062', severity: 'error', path: ['loadBalancer', 'dtr'] } as const
  if (!topology.loadBalancer?.dtr)
    return [
      {
        ...found,
        message: "no balancer of this playbook leads DTR's clients, so nobody can be led elsewhere",
        help: 'make DTR read-only, run `runbook migrate` once more, and point the name in DNS to the open registry',
      },
    ]
  return [
    {
      ...found,
      message:
        now === undefined
          ? "the balancers do not tell whom they lead DTR's clients to"
          : `DTR's clients are led to ${now === 'both' ? 'DTR by one balancer, and to the open registry by another' : now}`,
      help:
        now === undefined
          ? 'see that they run: `runbook status`'
          : now === 'both'
            ? '`runbook resume` finishes what broke off'
            : way === 'back'
              ? 'there is no way back to go'
              : 'there is nothing left to move; `--back` takes them to DTR again, with what was pushed since',
    },
  ]
}
