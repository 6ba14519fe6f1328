import { askListener } from '../os/listener.ts'
import type { Product } from '../product.ts'
import { account, askAccount } from './account.ts'
import { client, clientQuestions } from './client.ts'
import { asksEngines, enginePages, missingEngines } from './containerRules.ts'
import { askMember, facts } from './facts.ts'
import { findings, pages } from './findings.ts'
import { askBelongs, belongs, formerPages, hostsToPrune, unprunedMembers } from './former.ts'
import { kinds } from './kinds.ts'
import { askUpstream, mirrorModel, upstream, upstreamFindings, upstreamPages } from './mirror.ts'
import { model } from './model.ts'
import { converge } from './plays/converge.ts'
import { pages as rulePages, rules } from './rules.ts'
import { askRunning, running } from './running.ts'
import { health, status } from './status.ts'

/** The open registry (CNCF Distribution): identical members that share one storage. */
export const registry: Product = {
  name: 'registry',
  wanted: topology => topology.registry !== undefined,
  facts: [...facts, running, account, belongs, client, upstream],
  asks: topology => {
    const { registry: spec } = topology
    if (!spec) return []
    return [
      ...spec.hosts.flatMap(host => [
        askMember(spec, host),
        askRunning(spec, host),
        askListener(host, spec.port),
        askAccount(host, spec.uid),
      ]),
      ...hostsToPrune(topology).map(host => askBelongs(topology, host)),
      ...asksEngines(topology),
      ...askUpstream(topology),
    ]
  },
  plays: { converge },
  quorums: () => [],
  alike: ({ registry: spec }) =>
    spec === undefined
      ? []
      : [
          {
            name: 'registry members',
            voters: spec.hosts.map(host => ({
              name: host,
              member: { ...askMember(spec, host), is: {} },
              up: { ...askMember(spec, host), is: { serves: true } },
            })),
          },
        ],
  healthy: ({ registry: spec }) =>
    spec?.hosts.map(host => ({
      ...askMember(spec, host),
      is: { loaded: true, serves: true, readOnly: false },
    })) ?? [],
  status,
  health,
  reports: clientQuestions,
  rules,
  findings: (topology, observed) => [
    ...findings(topology, observed),
    ...unprunedMembers(topology, observed),
    ...missingEngines(topology, observed),
    ...upstreamFindings(topology, observed),
  ],
  pages: [...rulePages, ...pages, ...formerPages, ...enginePages, ...upstreamPages],
  kinds,
  model: (...call) => mirrorModel(...call) ?? model(...call),
}
