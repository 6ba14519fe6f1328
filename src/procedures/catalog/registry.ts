import type { Product } from '../../compile/product.ts'
import { listenerQuery } from '../../os/listener.ts'
import { accountFact, accountQuery } from '../../products/registry/account.ts'
import { clientFact, listPushPullTestQueries } from '../../products/registry/client.ts'
import {
  listQueriesForPreinstalledEngines,
  reportHostsWithoutEngine,
} from '../../products/registry/containerRules.ts'
import { registryMemberQuery, registryFacts } from '../../products/registry/facts.ts'
import {
  hasPlaybookRegistryQuery,
  belongsFact,
  listFormerRegistryQueries,
  listHostsToRemoveRegistryFrom,
  reportFormerRegistryHostsLeftRunning,
} from '../../products/registry/formerMembers.ts'
import { garbageFact } from '../../products/registry/garbage.ts'
import { registryStepKinds } from '../../products/registry/kinds.ts'
import { listUpstreamQueries, upstreamFact, listUpstreamFindings } from '../../products/registry/mirror.ts'
import { listStaleMountQueries, staleMountFact } from '../../products/registry/mount.ts'
import { checkRegistrySpec } from '../../products/registry/rules.ts'
import { runningQuery, runningFact } from '../../products/registry/running.ts'
import { comparisonFact } from '../../products/registry/storageChange.ts'
import { usedStorageFact } from '../../products/registry/usedStorage.ts'
import { convergeRegistry } from '../apply/registry/converge.ts'
import { listRegistryFindings } from '../apply/registry/findings.ts'
import { listRegistryMembers } from '../apply/registry/members.ts'
import { listGivenUpMemberQueries } from '../apply/registry/remove.ts'
import { listRegistryEndpoints } from '../status/registryEndpoint.ts'
import { listLostStorageQueries } from '../../diagnosis/lostStorage.ts'

/** The plugin for the open-source registry (CNCF Distribution), which runs on identical hosts that share one storage. */
export const registry: Product = {
  name: 'registry',
  wanted: topology => topology.registry !== undefined,
  facts: [
    ...registryFacts,
    runningFact,
    accountFact,
    belongsFact,
    clientFact,
    upstreamFact,
    garbageFact,
    comparisonFact,
    usedStorageFact,
    staleMountFact,
  ],
  listPlanningQueries: (topology, facts) => {
    const { registry: spec } = topology
    if (!spec) return []
    return [
      ...spec.hosts.flatMap(host => [
        registryMemberQuery(spec, host),
        runningQuery(spec, host),
        listenerQuery(host, spec.port),
        accountQuery(host, spec.uid),
      ]),
      ...listHostsToRemoveRegistryFrom(topology, facts ?? new Map()).map(host =>
        hasPlaybookRegistryQuery(topology, host),
      ),
      ...listQueriesForPreinstalledEngines(topology),
      ...listUpstreamQueries(topology),
      ...(facts ? listLostStorageQueries(topology, facts) : []),
      ...(facts ? listStaleMountQueries(topology, facts) : []),
      ...(facts ? listGivenUpMemberQueries(topology, facts) : []),
    ]
  },
  listFindingQueries: listFormerRegistryQueries,
  planners: { converge: convergeRegistry },
  quorums: () => [],
  listMembers: listRegistryMembers,
  listRedundantGroups({ registry: spec }) {
    const voters = spec?.hosts.map(host => ({
      name: host,
      member: { ...registryMemberQuery(spec, host), is: {} },
      up: { ...registryMemberQuery(spec, host), is: { serves: true } },
    }))
    return voters ? [{ name: 'registry members', voters }] : []
  },
  serves: listRegistryEndpoints,
  healthy: ({ registry: spec }) =>
    spec?.hosts.map(host => ({
      ...registryMemberQuery(spec, host),
      is: { loaded: true, serves: true, readOnly: false },
    })) ?? [],
  listStatusQueries: listPushPullTestQueries,
  rules: checkRegistrySpec,
  findings: (topology, facts) => [
    ...listRegistryFindings(topology, facts),
    ...reportFormerRegistryHostsLeftRunning(topology, facts),
    ...reportHostsWithoutEngine(topology, facts),
    ...listUpstreamFindings(topology, facts),
  ],
  kinds: registryStepKinds,
}
