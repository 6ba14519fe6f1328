import type { StoredFinding } from '../plan/finding.ts'
import type { Meaning, BlockedCommand } from './doc.ts'
import { type Code, getFindingDoc, isCode } from './registry.ts'

/** An error, warning or note that this version reports. Its code has a doc. */
export type Finding = StoredFinding<Code>

/** Creates a finding with the severity of its doc. */
export function createFinding(
  code: Code,
  path: Finding['path'],
  message: string,
  help?: string,
  host?: string,
): Finding {
  const { severity } = getFindingDoc(code)
  return {
    code,
    severity,
    message,
    path,
    ...(help !== undefined && { help }),
    ...(host !== undefined && { host }),
  }
}

export function means({ code }: Pick<StoredFinding, 'code'>, meaning: Meaning): boolean {
  return isCode(code) && getFindingDoc(code).means === meaning
}

export function withoutErrorsCausedByOtherErrors(findings: readonly Finding[]): readonly Finding[] {
  const errors = findings.filter(({ severity }) => severity === 'error')
  const errorCodes = new Set<string | undefined>(errors.map(({ code }) => code))
  const isCausedByOtherError = ({ code, severity }: Finding): boolean =>
    severity === 'error' && errorCodes.has(getFindingDoc(code).followsFrom)
  return findings.filter(finding => !isCausedByOtherError(finding))
}

/** Keeps those findings of `apply` that concern other work too. Without a list on its doc, a finding may only warn of it. */
export function selectApplyFindingsRelevantTo(
  operations: readonly BlockedCommand[],
  findings: readonly Finding[],
): readonly Finding[] {
  const rebuildsLikeApply = operations.includes('restore') || operations.includes('recover')
  return findings.filter(({ code, severity }) => {
    const { blocks: blockedOperations } = getFindingDoc(code)
    if (blockedOperations) return operations.some(operation => blockedOperations.includes(operation))
    return rebuildsLikeApply && severity !== 'error'
  })
}
