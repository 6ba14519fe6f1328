import type { Finding, RulePage } from './finding.ts'

/** A finding takes its severity from the help page of its code, so a code without a page throws. */
export function createFindingFactory(pages: readonly RulePage[]) {
  const severities = new Map(pages.map(page => [page.code, page.severity]))
  return (code: string, path: Finding['path'], message: string, help?: string): Finding => {
    const severity = severities.get(code)
    if (severity === undefined) throw new Error(`finding ${code} has no page`)
    return { code, severity, message, path, ...(help !== undefined && { help }) }
  }
}
