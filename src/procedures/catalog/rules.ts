import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import { majorityPages } from '../../plan/majority.ts'
import { withoutPages } from '../../plan/without.ts'
import type { Topology } from '../../playbook/topology.ts'
import { balancerRulePages, checkBalancerSpec } from '../../products/balancer/rules.ts'
import { dockerRulePages, checkDockerSpec } from '../../products/docker/rules.ts'
import { dtrFindingPages } from '../../products/dtr/pages.ts'
import { dtrRulePages, checkDtrSpec } from '../../products/dtr/rules.ts'
import { imageFindingPages } from '../../products/images/pages.ts'
import { bundleRulePages, checkBundleHasReleases } from '../../products/images/rules.ts'
import { inventoryPages } from '../../products/inventory/pages.ts'
import { certificateRulePages } from '../../products/ownCertificates.ts'
import { formerMemberPages } from '../../products/registry/formerMembers.ts'
import { upstreamPages } from '../../products/registry/mirror.ts'
import { registryRulePages, checkRegistrySpec } from '../../products/registry/rules.ts'
import { storageRulePages, listStorageRuleFindings } from '../../products/storage/rules.ts'
import { swarmRulePages, checkSwarmSpec } from '../../products/swarm/rules.ts'
import { ucpFindingPages } from '../../products/ucp/pages.ts'
import { ucpRulePages, checkUcpSpec } from '../../products/ucp/rules.ts'
import { playbookStepPages } from '../../steps/pages.ts'
import { balancerFindingPages } from '../apply/balancer/findings.ts'
import { dockerPreflightPages } from '../apply/docker/findings.ts'
import { osFindingPages } from '../apply/os/findings.ts'
import { registryFindingPages } from '../apply/registry/findings.ts'
import { storageFindingPages } from '../apply/storage/findings.ts'
import { swarmFindingPages } from '../apply/swarm/findings.ts'
import { formerManagersPage } from '../apply/swarm/formerManagers.ts'
import { givenUpPages } from '../apply/swarm/givenUp.ts'
import { backupRequiredPages } from '../backup/backupRequired.ts'
import { pages as backupRulePages, checkBackupSpec } from '../backup/rules.ts'
import { outagePages } from '../ownSteps/outages.ts'
import { recoverPages } from './recoverPages.ts'
import { supportPages } from './support.ts'

const acceptPages: readonly RulePage[] = [
  {
    code: 'RB0209',
    severity: 'error',
    title: 'This finding cannot be waived with `accept`',
    why: "The playbook's `accept` list can only waive risks that you may choose to take. The listed error reports a setup that cannot work at all, so it must be fixed.",
    fix: 'Delete the entry and fix what the finding says. `runbook explain CODE` says whether a finding can be accepted.',
  },
  {
    code: 'RB0210',
    severity: 'warning',
    title: 'The playbook accepts a warning or error that no longer occurs',
    why: "The playbook's `accept` list waives a warning or error that no longer occurs. The unused entry would hide that problem if it came back later.",
    fix: 'Delete the entry.',
  },
]

const productRules = [
  checkDockerSpec,
  checkBundleHasReleases,
  checkUcpSpec,
  checkSwarmSpec,
  checkDtrSpec,
  checkRegistrySpec,
  listStorageRuleFindings,
  checkBalancerSpec,
  checkBackupSpec,
]
const productPages = [
  dockerRulePages,
  bundleRulePages,
  ucpRulePages,
  swarmRulePages,
  dtrRulePages,
  registryRulePages,
  storageRulePages,
  balancerRulePages,
  backupRulePages,
]

export const rulePages: readonly RulePage[] = [...new Set([...productPages.flat(), ...acceptPages])].sort(
  (a, b) => (a.code < b.code ? -1 : 1),
)

/** Help pages of the errors and warnings that depend on the state of the hosts, which offline validation cannot predict. */
const hostFindingPages = [
  certificateRulePages,
  osFindingPages,
  dockerPreflightPages,
  imageFindingPages,
  ucpFindingPages,
  swarmFindingPages,
  formerManagersPage,
  ...givenUpPages,
  storageFindingPages,
  dtrFindingPages,
  balancerFindingPages,
  registryFindingPages,
  formerMemberPages,
  upstreamPages,
  withoutPages,
  recoverPages,
  majorityPages,
  outagePages,
  backupRequiredPages,
  inventoryPages,
  supportPages,
].flat()

const createFinding = createFindingFactory(acceptPages)

/** Validates a playbook against the rules of all products, without contacting any host. */
export function checkPlaybookRules(
  topology: Topology,
  customStepFindings: readonly Finding[] = [],
): readonly Finding[] {
  const findings = [...productRules.flatMap(rules => rules(topology)), ...customStepFindings]
  return [...findings, ...checkAcceptances(topology, findings)]
}

function checkAcceptances({ accepts = [] }: Topology, findings: readonly Finding[]): readonly Finding[] {
  return accepts.flatMap(({ code }, i) => {
    const path = ['accept', i, 'code']
    if (hostFindingPages.some(page => page.code === code && page.acceptable === true)) return []
    const page = [...rulePages, ...playbookStepPages, ...hostFindingPages].find(
      candidate => candidate.code === code,
    )
    if (page?.acceptable !== true) {
      const message = page
        ? `${code} (${page.title.toLowerCase()}) cannot be accepted`
        : `there is no rule ${code} that could be accepted`
      return [createFinding('RB0209', path, message, 'delete the entry')]
    }
    if (findings.some(finding => finding.code === code)) return []
    const message = `${code} is accepted in the playbook, but is no longer reported`
    return [createFinding('RB0210', path, message, 'delete the entry')]
  })
}
