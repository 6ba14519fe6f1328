import type { Finding, RulePage } from './finding.ts'

/** Returns a function that creates errors and warnings. It takes each one's severity from the help page of its error code. */
export function createFindingFactory(pages: readonly RulePage[]) {
  const severities = new Map(pages.map(page => [page.code, page.severity]))
  return (code: string, path: Finding['path'], message: string, help?: string): Finding => {
    const severity = severities.get(code)
    if (severity === undefined) throw new Error(`finding ${code} has no page`)
    return { code, severity, message, path, ...(help !== undefined && { help }) }
  }
}
