import type { StoredFinding } from '../plan/finding.ts'
import { type Code, getPage } from './registry.ts'

/** An error, warning or note that this version reports. Its code has a page. */
export type Finding = StoredFinding<Code>

/** Creates a finding with the severity of its page. */
export function createFinding(
  code: Code,
  path: Finding['path'],
  message: string,
  help?: string,
  host?: string,
): Finding {
  const { severity } = getPage(code)
  return {
    code,
    severity,
    message,
    path,
    ...(help !== undefined && { help }),
    ...(host !== undefined && { host }),
  }
}
