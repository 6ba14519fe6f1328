import { createFindingFactory } from '../plan/finder.ts'
import type { Finding, RulePage } from '../plan/finding.ts'
import { backupRequiredPages } from './backup/wanted.ts'
import { majorityPages } from '../plan/majority.ts'
import { withoutPages } from '../plan/without.ts'
import type { Topology } from '../playbook/topology.ts'
import { pages as backupRulePages, checkBackupSpec as backupRules } from './backup/rules.ts'
import { dockerPreflightPages } from './docker/preflight.ts'
import { dockerRulePages, checkDockerSpec as dockerRules } from './docker/rules.ts'
import { dtrFindingPages } from './dtr/pages.ts'
import { dtrRulePages, checkDtrSpec as dtrRules } from './dtr/rules.ts'
import { balancerFindingPages } from './loadBalancer/findings.ts'
import { imageFindingPages } from './images/pages.ts'
import { bundleRulePages as imagesRulePages, checkBundleHasReleases as imagesRules } from './images/rules.ts'
import { balancerRulePages, checkBalancerSpec } from './loadBalancer/rules.ts'
import { certificateRulePages } from './ownCertificates.ts'
import { recoverPages } from './recover/pages.ts'
import { osFindingPages } from './os/preflight.ts'
import { formerPages } from './registry/formerMembers.ts'
import { upstreamPages } from './registry/mirror.ts'
import { registryRulePages, checkRegistrySpec } from './registry/rules.ts'
import { registryFindingPages } from './registry/findings.ts'
import { playbookStepPages } from '../steps/pages.ts'
import { storageFindingPages } from './storage/findings.ts'
import { storageRulePages, listStorageRuleFindings } from './storage/rules.ts'
import { swarmFindingPages } from './swarm/findings.ts'
import { formerManagersPage } from './swarm/formerManagers.ts'
import { swarmRulePages, checkSwarmSpec as swarmRules } from './swarm/rules.ts'
import { ucpFindingPages } from './ucp/pages.ts'
import { supportPages } from './support.ts'
import { ucpRulePages, checkUcpSpec as ucpRules } from './ucp/rules.ts'

const acceptPages: readonly RulePage[] = [
  {
    code: 'RB0209',
    severity: 'error',
    title: 'This finding cannot be waived with `accept`',
    why: "The playbook's `accept` list can only waive risks that you may choose to take. This finding reports a setup that cannot work at all, so it must be fixed.",
    fix: 'Delete the entry and fix what the finding says. `runbook explain CODE` says whether a finding can be accepted.',
  },
  {
    code: 'RB0210',
    severity: 'warning',
    title: 'A finding listed under `accept` no longer occurs',
    why: "The playbook's `accept` list waives a finding that no longer occurs. The unused entry would hide that finding if it came back later.",
    fix: 'Delete the entry.',
  },
]

const productRules = [
  dockerRules,
  imagesRules,
  ucpRules,
  swarmRules,
  dtrRules,
  checkRegistrySpec,
  listStorageRuleFindings,
  checkBalancerSpec,
  backupRules,
]
const productPages = [
  dockerRulePages,
  imagesRulePages,
  ucpRulePages,
  swarmRulePages,
  dtrRulePages,
  registryRulePages,
  storageRulePages,
  balancerRulePages,
  backupRulePages,
]

/** Help pages of all rules that need no host, deduplicated and sorted by code. */
export const rulePages: readonly RulePage[] = [
  ...new Map([...productPages.flat(), ...acceptPages].map(page => [page.code, page])).values(),
].sort((a, b) => (a.code < b.code ? -1 : 1))

/**
 * Help pages of the findings that depend on the hosts' state.
 * Offline validation cannot tell whether such a finding will occur.
 */
const hostFindingPages = [
  certificateRulePages,
  osFindingPages,
  dockerPreflightPages,
  imageFindingPages,
  ucpFindingPages,
  swarmFindingPages,
  formerManagersPage,
  storageFindingPages,
  dtrFindingPages,
  balancerFindingPages,
  registryFindingPages,
  formerPages,
  upstreamPages,
  withoutPages,
  recoverPages,
  majorityPages,
  backupRequiredPages,
  supportPages,
].flat()

const createFinding = createFindingFactory(acceptPages)

/**
 * Validates a playbook against the rules of all products, without contacting any host.
 * @param more findings for custom steps, whose rules are loaded on demand
 */
export function checkPlaybookRules(topology: Topology, more: readonly Finding[] = []): readonly Finding[] {
  const findings = [...productRules.flatMap(rules => rules(topology)), ...more]
  return [...findings, ...checkAcceptances(topology, findings)]
}

function checkAcceptances({ accepts = [] }: Topology, findings: readonly Finding[]): readonly Finding[] {
  return accepts.flatMap(({ code }, i) => {
    const path = ['accept', i, 'code']
    if (hostFindingPages.some(page => page.code === code && page.acceptable === true)) return []
    const page = [...rulePages, ...playbookStepPages, ...hostFindingPages].find(
      candidate => candidate.code === code,
    )
    if (page?.acceptable !== true)
      return [
        createFinding(
          'RB0209',
          path,
          page === undefined
            ? `there is no rule ${code} that could be accepted`
            : `${code} (${page.title.toLowerCase()}) cannot be accepted`,
          'delete the entry',
        ),
      ]
    return findings.some(finding => finding.code === code)
      ? []
      : [
          createFinding(
            'RB0210',
            path,
            `${code} is accepted in the playbook, but is no longer reported`,
            'delete the entry',
          ),
        ]
  })
}
