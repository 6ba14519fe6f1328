import { embedScript } from '../../embed/script.ts'
import { fileFact } from '../../os/facts.ts'
import { createScriptProbe } from '../../os/scriptCall.ts'
import { type Fact, factQuery, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { keepalivedQuery } from './addressFacts.ts'
import { balancerQuery } from './facts.ts'
import { keepalivedPaths } from './keepalivedConfig.ts'
import { findManagedBalancer } from './pools.ts'
import { balancerPrograms } from './programs.ts'

const AUTHORS = ['runbook', 'package', 'foreign'] as const

export const configAuthorScript = embedScript('products/balancer/configAuthor.sh')

export const configAuthorFact: Fact<(typeof AUTHORS)[number]> = {
  name: 'loadBalancer.author',
  about:
    "Who wrote the configuration at args {path}: 'runbook', 'package' if it is a package's unchanged default, or 'foreign'.",
  scope: 'host',
  probe: createScriptProbe(configAuthorScript, 'runbook-config-author', ['path']),
  parse: ({ code, stdout }) => (code === 0 ? AUTHORS.find(author => author === stdout.trim()) : undefined),
}

export const configAuthorQuery = (host: HostName, path: string) => factQuery(configAuthorFact, host, { path })

/**
 * Returns queries that find out who wrote the existing load balancer and keepalived configuration files.
 * Files that are already known to come from runbook are skipped.
 */
export function listConfigAuthorQueries(topology: Topology, facts: Facts) {
  const spec = findManagedBalancer(topology)
  if (!spec) return []
  const { config } = balancerPrograms[spec.kind].paths
  const hasUnknownConfig = (host: HostName): boolean =>
    Boolean(lookUpAnswer(factQuery(fileFact, host, { path: config }), facts)) &&
    !lookUpAnswer(balancerQuery(spec.kind, host), facts)?.description.startsWith('runbook ')
  const hasUnknownKeepalived = (host: HostName): boolean =>
    spec.address !== undefined && lookUpAnswer(keepalivedQuery(host), facts)?.ours === false
  return [
    ...spec.hosts.filter(hasUnknownConfig).map(host => configAuthorQuery(host, config)),
    ...spec.hosts.filter(hasUnknownKeepalived).map(host => configAuthorQuery(host, keepalivedPaths.config)),
  ]
}
