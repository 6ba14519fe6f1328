import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import { type Finding, createFinding } from '../../findings/finding.ts'
import type { FindingDoc } from '../../findings/doc.ts'
import { expressionRuleDocs, getFindingDoc, hostDocs, isCode, ruleDocs } from '../../findings/registry.ts'
import type { Acceptance, Topology } from '../../playbook/topology.ts'
import { checkValuesReachSteps } from '../customSteps/unreachedValues.ts'
import { checkBalancerSpec } from '../../products/balancer/rules.ts'
import { checkDockerSpec } from '../../products/docker/rules.ts'
import { checkDtrSpec } from '../../products/dtr/rules.ts'
import { checkBundleHasReleases } from '../../products/images/rules.ts'
import { checkRegistrySpec } from '../../products/registry/rules.ts'
import { checkStacks } from '../../products/stacks/rules.ts'
import { listStorageRuleFindings } from '../../products/storage/rules.ts'
import { checkSwarmSpec } from '../../products/swarm/rules.ts'
import { checkUcpSpec } from '../../products/ucp/rules.ts'
import { listVolumes } from '../../products/volumes/declared.ts'
import { checkVolumeDecisions } from '../../products/volumes/rules.ts'
import { checkBackupSpec } from '../backup/rules.ts'

const productRules = [
  checkValuesReachSteps,
  checkDockerSpec,
  checkBundleHasReleases,
  checkUcpSpec,
  checkSwarmSpec,
  checkDtrSpec,
  checkRegistrySpec,
  listStorageRuleFindings,
  checkBalancerSpec,
  checkStacks,
  checkVolumeDecisions,
  checkBackupSpec,
]

/** Validates a playbook against the rules of all products, without contacting any host. */
export function checkPlaybookRules(
  topology: Topology,
  customStepFindings: readonly Finding[] = [],
): readonly Finding[] {
  const findings = [...productRules.flatMap(rules => rules(topology)), ...customStepFindings]
  return [...downgradeAcceptedFindings(topology, findings), ...checkAcceptances(topology, findings)]
}

function checkAcceptances(topology: Topology, findings: readonly Finding[]): readonly Finding[] {
  return (topology.accepts ?? []).flatMap((entry, i) => {
    const { code } = entry
    const path = ['accept', i, 'code']
    const doc = isCode(code) ? getFindingDoc(code) : undefined
    if (doc?.acceptable !== true) {
      const message =
        doc && [ruleDocs, expressionRuleDocs, hostDocs].some(docs => code in docs)
          ? `${code} (${doc.title.toLowerCase()}) cannot be accepted`
          : `there is no rule ${code} that could be accepted`
      return [createFinding('RB0209', path, message, 'delete the entry')]
    }
    if ((entry.volume ?? entry.query ?? entry.host) !== undefined)
      return checkLimitedAcceptance(topology, entry, doc, ['accept', i])
    if (code in hostDocs || findings.some(finding => finding.code === code)) return []
    const message = `${code} is accepted in the playbook, but is no longer reported`
    return [createFinding('RB0210', path, message, 'delete the entry')]
  })
}

/**
 * Validates an `accept:` entry that is limited to one volume, query or host.
 * The host name is not validated, because the host may have been removed from the playbook.
 */
function checkLimitedAcceptance(
  topology: Topology,
  { code, volume, query }: Acceptance,
  doc: FindingDoc,
  path: Finding['path'],
): readonly Finding[] {
  if (query !== undefined && doc.acceptablePer !== 'query')
    return [createFinding('RB0209', path, `${code} cannot be accepted for one query`, "delete 'query'")]
  if (!doc.acceptablePer || (volume !== undefined && doc.acceptablePer !== 'volume')) {
    const message = `${code} cannot be accepted for one volume or host`
    return [createFinding('RB0209', path, message, "delete 'volume' and 'host' to accept it for all")]
  }
  const names = listVolumes(topology).map(({ name }) => name)
  if (volume === undefined || names.includes(volume) || doc.means === 'undeclaredVolume') return []
  const message = `${code} is accepted for volume ${volume}, which no stack has`
  const help = names.length > 0 ? `write one of: ${names.join(', ')}` : 'delete the entry'
  return [createFinding('RB0210', [...path, 'volume'], message, help)]
}
