import { findingKey } from '../../procedures/customSteps/duplicateFindings.ts'
import { addCertificateFindings } from './certificateFindings.ts'
import type { ValidPlaybook } from './load.ts'
import type { Survey } from './survey.ts'

export function addPlaybookFindings<S extends Pick<Survey, 'plan' | 'facts' | 'findings'>>(
  surveyed: S,
  playbook: Pick<ValidPlaybook, 'topology' | 'folder' | 'findings'>,
  secret?: (reference: string) => string,
): S {
  const reportedKeys = new Set(surveyed.findings.map(findingKey))
  const unreported = (playbook.findings ?? []).filter(finding => !reportedKeys.has(findingKey(finding)))
  const findings = [...surveyed.findings, ...unreported]
  return addCertificateFindings({ ...surveyed, findings }, playbook, secret)
}
