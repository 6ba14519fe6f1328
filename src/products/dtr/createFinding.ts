import type { Finding } from '../../plan/finding.ts'
import { dtrFindingPages } from './pages.ts'

const severities = new Map(dtrFindingPages.map(page => [page.code, page.severity]))

/** Creates an error or warning about DTR. The severity comes from the code's `runbook explain` page, which must exist. */
export function createDtrFinding(
  code: string,
  path: Finding['path'],
  message: string,
  help: string,
  host?: string,
): Finding {
  const severity = severities.get(code)
  if (severity === undefined) throw new Error(`finding ${code} has no page`)
  return { code, severity, message, path, help, ...(host !== undefined && { host }) }
}
