import type { Finding } from '../../plan/finding.ts'
import { withCertificates } from './certificates.ts'
import type { ValidPlaybook } from './load.ts'
import type { Survey } from './survey.ts'

/**
 * Adds everything that `validate` reports to the findings of a plan. Planning asks only the products that the playbook uses, so it would
 * miss findings about a missing section, the text of the file and certificates.
 * @param secret reads a secret that the plan uses
 */
export function withPlaybookFindings<S extends Pick<Survey, 'plan' | 'facts' | 'findings'>>(
  seen: S,
  playbook: Pick<ValidPlaybook, 'topology' | 'folder' | 'findings'>,
  secret?: (reference: string) => string,
): S {
  const known = new Set(seen.findings.map(keyOf))
  const missing = (playbook.findings ?? []).filter(finding => !known.has(keyOf(finding)))
  return withCertificates({ ...seen, findings: [...seen.findings, ...missing] }, playbook, secret)
}

function keyOf({ code, path }: Finding): string {
  return JSON.stringify([code, path])
}
