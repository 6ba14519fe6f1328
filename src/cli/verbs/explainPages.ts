import type { Fact } from '../../plan/fact.ts'
import type { RulePage } from '../../plan/finding.ts'
import type { KindPage } from '../../plan/kind.ts'
import { majorityPages } from '../../plan/majority.ts'
import { withoutPages } from '../../plan/without.ts'
import { playbookPages } from '../../playbook/pages.ts'
import { backupRequiredPages } from '../../procedures/backup/backupRequired.ts'
import { products } from '../../procedures/catalog/products.ts'
import { recoverPages } from '../../procedures/catalog/recoverPages.ts'
import { rulePages } from '../../procedures/catalog/rules.ts'
import { supportPages } from '../../procedures/catalog/support.ts'
import { certificateRulePages } from '../../products/ownCertificates.ts'

/**
 * The help pages that `runbook explain` shows for error and warning codes, sorted by code. Products share some pages, and
 * each is listed once. Two different pages with one code would both be listed, which a test forbids.
 */
export const codePages: readonly RulePage[] = [
  ...new Set([
    ...playbookPages,
    ...certificateRulePages,
    ...rulePages,
    ...withoutPages,
    ...majorityPages,
    ...backupRequiredPages,
    ...recoverPages,
    ...supportPages,
    ...products.flatMap(product => product.pages),
  ]),
].sort((a, b) => (a.code < b.code ? -1 : 1))

export const kindPages: readonly KindPage[] = products.flatMap(product => product.kinds)

export const factPages: readonly Fact[] = products
  .flatMap(product => product.facts)
  .sort((a, b) => (a.name < b.name ? -1 : 1))
