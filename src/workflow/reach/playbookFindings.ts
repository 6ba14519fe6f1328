import { findingKey } from '../../steps/duplicateFindings.ts'
import { addCertificateFindings } from './certificates.ts'
import type { ValidPlaybook } from './load.ts'
import type { Survey } from './survey.ts'

/**
 * Adds the findings of `validate` to those of a plan. Planning consults only the products that the playbook uses, so
 * it misses findings about missing sections, the file's text and certificates.
 * @param secret reads a secret that the plan uses
 */
export function addPlaybookFindings<S extends Pick<Survey, 'plan' | 'facts' | 'findings'>>(
  surveyed: S,
  playbook: Pick<ValidPlaybook, 'topology' | 'folder' | 'findings'>,
  secret?: (reference: string) => string,
): S {
  const known = new Set(surveyed.findings.map(findingKey))
  const missing = (playbook.findings ?? []).filter(finding => !known.has(findingKey(finding)))
  return addCertificateFindings(
    { ...surveyed, findings: [...surveyed.findings, ...missing] },
    playbook,
    secret,
  )
}
