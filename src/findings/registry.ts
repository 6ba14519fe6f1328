import { backupsPages } from './backups.ts'
import { balancerPages } from './balancer.ts'
import { balancerRulesPages } from './balancerRules.ts'
import { caveatPages } from './caveats.ts'
import { clusterPages } from './cluster.ts'
import { clusterRulesPages } from './clusterRules.ts'
import { drillsPages } from './drills.ts'
import { dtrPages } from './dtr.ts'
import { hostsPages } from './hosts.ts'
import { openRegistryPages } from './openRegistry.ts'
import { operationsPages } from './operations.ts'
import { customServicePages, customServiceRulesPages } from './customServices.ts'
import { customStepsPages } from './customSteps.ts'
import type { Page } from './page.ts'
import { recoveryPages } from './recovery.ts'
import { referencesPages } from './references.ts'
import { registryRulesPages } from './registryRules.ts'
import { restorePages } from './restore.ts'
import { stackPages, stackRulesPages } from './stacks.ts'
import { storageRulesPages } from './storageRules.ts'
import { textPages } from './text.ts'
import { volumePages, volumeRulesPages } from './volumes.ts'

/** The pages of the findings that the playbook's reader reports. */
export const readerPages = { ...textPages, ...referencesPages }
/** The pages of the findings that the products' rules report, without contacting a host. */
export const rulePages = {
  ...clusterRulesPages,
  ...registryRulesPages,
  ...storageRulesPages,
  ...balancerRulesPages,
  ...stackRulesPages,
  ...volumeRulesPages,
}
/** The pages of the rules that evaluate expressions, and are loaded only for a playbook that has some. */
export const expressionRulePages = { ...customStepsPages, ...customServiceRulesPages }
/** The pages of the findings that depend on the state of the hosts, which offline validation cannot predict. */
export const hostPages = {
  ...hostsPages,
  ...clusterPages,
  ...dtrPages,
  ...openRegistryPages,
  ...balancerPages,
  ...backupsPages,
  ...caveatPages,
  ...recoveryPages,
  ...stackPages,
  ...volumePages,
  ...customServicePages,
}

const pages = {
  ...readerPages,
  ...rulePages,
  ...expressionRulePages,
  ...hostPages,
  ...drillsPages,
  ...restorePages,
  ...operationsPages,
}

/** A code such as 'RB0312', never reused. `runbook explain RB0312` prints its page. */
export type Code = keyof typeof pages

export type RulePage = Page & { readonly code: Code }

export function isCode(text: string): text is Code {
  return Object.hasOwn(pages, text)
}

export function getPage(code: Code): Page {
  return pages[code]
}

/** Lists all pages, sorted by code. */
export function listPages(): readonly RulePage[] {
  return Object.keys(pages)
    .filter(isCode)
    .sort()
    .map(code => ({ code, ...pages[code] }))
}
