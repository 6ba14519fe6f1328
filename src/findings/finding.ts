import type { StoredFinding } from '../plan/finding.ts'
import type { Meaning, BlockedCommand } from './doc.ts'
import { type Code, getFindingDoc, isCode } from './registry.ts'

/** An error, warning or note whose code is known to this version of runbook. */
export type Finding = StoredFinding<Code>

/** Creates an error, warning or note. The severity is looked up in the help text for the code. */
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

/** Downgrades an error marked `isRisk` to a warning, so that it does not block maintenance such as a backup or a repair. */
export function tolerateRisk(finding: Finding): Finding {
  const isRisk = finding.severity === 'error' && getFindingDoc(finding.code).isRisk
  return isRisk ? { ...finding, severity: 'warning', isRisk } : finding
}

/**
 * Turns a warning about a risky setup back into an error if it makes the given operations unsafe.
 * Such errors are normally downgraded to warnings, so that they do not block maintenance.
 */
export function withRisksThatBlock(
  operations: readonly BlockedCommand[],
  findings: readonly Finding[],
): readonly Finding[] {
  return findings.map(finding => {
    const isBlocking =
      finding.isRisk && getFindingDoc(finding.code).blocks?.some(one => operations.includes(one))
    return isBlocking ? { ...finding, severity: 'error' } : finding
  })
}

/** Returns the warnings that put the cluster at risk, without duplicates. */
export function listRisks<F extends Pick<StoredFinding, 'code' | 'message' | 'isRisk'>>(
  findings: readonly F[],
): readonly F[] {
  const risks = findings.filter(({ isRisk }) => isRisk)
  return [...new Map(risks.map(risk => [`${risk.code} ${risk.message}`, risk])).values()]
}

export function withoutErrorsCausedByOtherErrors(findings: readonly Finding[]): readonly Finding[] {
  const errors = findings.filter(({ severity }) => severity === 'error')
  const errorCodes = new Set<string | undefined>(errors.map(({ code }) => code))
  const isCausedByOtherError = ({ code, severity }: Finding): boolean =>
    severity === 'error' && errorCodes.has(getFindingDoc(code).followsFrom)
  return findings.filter(finding => !isCausedByOtherError(finding))
}

/**
 * Selects the errors and warnings that matter for the given operations.
 * Operations such as a restore reuse the host checks of `runbook apply`, but not all of the results apply to them.
 */
export function selectApplyFindingsRelevantTo(
  operations: readonly BlockedCommand[],
  findings: readonly Finding[],
): readonly Finding[] {
  const rebuildsLikeApply = operations.includes('restore') || operations.includes('recover')
  return findings.filter(({ code, severity }) => {
    const { blocks: blockedOperations, isRisk } = getFindingDoc(code)
    // A restore or recovery should mention a risky setup, even if the risk does not block it.
    if (isRisk && rebuildsLikeApply && !blockedOperations?.some(one => one !== 'apply')) return true
    if (blockedOperations) return operations.some(operation => blockedOperations.includes(operation))
    return rebuildsLikeApply && severity !== 'error'
  })
}
