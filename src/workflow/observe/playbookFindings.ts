import { findingKey } from '../../procedures/customSteps/duplicateFindings.ts'
import { addCertificateFindings } from './certificateFindings.ts'
import type { ValidPlaybook } from './load.ts'
import type { Observation } from './observation.ts'

export function addPlaybookFindings<S extends Pick<Observation, 'plan' | 'facts' | 'findings'>>(
  observed: S,
  playbook: Pick<ValidPlaybook, 'topology' | 'folder' | 'findings'>,
  secret?: (reference: string) => string,
): S {
  const reportedKeys = new Set(observed.findings.map(findingKey))
  const unreported = (playbook.findings ?? []).filter(finding => !reportedKeys.has(findingKey(finding)))
  const findings = [...observed.findings, ...unreported]
  return addCertificateFindings({ ...observed, findings }, playbook, secret)
}
