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

/** Docs of the findings that the playbook's reader reports. */
export const readerDocs = { ...textDocs, ...referencesDocs }
/** Docs of the findings that the products' rules report, without contacting a host. */
export const ruleDocs = {
  ...clusterRulesDocs,
  ...registryRulesDocs,
  ...storageRulesDocs,
  ...balancerRulesDocs,
  ...stackRulesDocs,
  ...volumeRulesDocs,
}
/** Docs of the rules that evaluate expressions, and are loaded only for a playbook that has some. */
export const expressionRuleDocs = { ...customStepsDocs, ...customServiceRulesDocs }
/** Docs of the findings that depend on the state of the hosts, which offline validation cannot forecast. */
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

/** A code such as 'RB0312', never reused. `runbook explain RB0312` prints its doc. */
export type Code = keyof typeof docs

export type RuleDoc = FindingDoc & { readonly code: Code }

export function isCode(text: string): text is Code {
  return Object.hasOwn(docs, text)
}

export function getFindingDoc(code: Code): FindingDoc {
  return docs[code]
}

/** Lists all docs, sorted by code. */
export function listFindingDocs(): readonly RuleDoc[] {
  return Object.keys(docs)
    .filter(isCode)
    .sort()
    .map(code => ({ code, ...docs[code] }))
}
