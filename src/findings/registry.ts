import { backupsDocs } from './backups.ts'
import { balancerDocs } from './balancer.ts'
import { balancerRulesDocs } from './balancerRules.ts'
import { caveatDocs } from './caveats.ts'
import { clusterDocs } from './cluster.ts'
import { clusterRulesDocs } from './clusterRules.ts'
import { drillsDocs } from './drills.ts'
import { dtrDocs } from './dtr.ts'
import { hostsDocs } from './hosts.ts'
import { openRegistryDocs } from './openRegistry.ts'
import { operationsDocs } from './operations.ts'
import { customServiceDocs, customServiceRulesDocs } from './customServices.ts'
import { customStepsDocs } from './customSteps.ts'
import type { FindingDoc } from './doc.ts'
import { recoveryDocs } from './recovery.ts'
import { referencesDocs } from './references.ts'
import { registryRulesDocs } from './registryRules.ts'
import { restoreDocs } from './restore.ts'
import { stackDocs, stackRulesDocs } from './stacks.ts'
import { storageRulesDocs } from './storageRules.ts'
import { textDocs } from './text.ts'
import { volumeDocs, volumeRulesDocs } from './volumes.ts'

/** Help texts for the errors and warnings that are reported while a playbook is parsed. */
export const readerDocs = { ...textDocs, ...referencesDocs }
/** Help texts for the errors and warnings of playbook validation, which contacts no host. */
export const ruleDocs = {
  ...clusterRulesDocs,
  ...registryRulesDocs,
  ...storageRulesDocs,
  ...balancerRulesDocs,
  ...stackRulesDocs,
  ...volumeRulesDocs,
}
/** Help texts for errors in custom steps and services. Their checks are loaded only if the playbook has expressions. */
export const expressionRuleDocs = { ...customStepsDocs, ...customServiceRulesDocs }
/** Help texts for the errors and warnings that depend on the state of the hosts, which offline validation cannot predict. */
export const hostDocs = {
  ...hostsDocs,
  ...clusterDocs,
  ...dtrDocs,
  ...openRegistryDocs,
  ...balancerDocs,
  ...backupsDocs,
  ...caveatDocs,
  ...recoveryDocs,
  ...stackDocs,
  ...volumeDocs,
  ...customServiceDocs,
}

const docs = {
  ...readerDocs,
  ...ruleDocs,
  ...expressionRuleDocs,
  ...hostDocs,
  ...drillsDocs,
  ...restoreDocs,
  ...operationsDocs,
}

/** An error code such as 'RB0312'. Codes are never reused. `runbook explain RB0312` prints the code's help text. */
export type Code = keyof typeof docs

export type RuleDoc = FindingDoc & { readonly code: Code }

export function isCode(text: string): text is Code {
  return Object.hasOwn(docs, text)
}

export function getFindingDoc(code: Code): FindingDoc {
  return docs[code]
}

export function listFindingDocs(): readonly RuleDoc[] {
  return Object.keys(docs)
    .filter(isCode)
    .sort()
    .map(code => ({ code, ...docs[code] }))
}
