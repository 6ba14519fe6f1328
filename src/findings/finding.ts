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

/** Turns the error of a risk into a warning, for a command that works on what runs. */
export function tolerateRisk(finding: Finding): Finding {
  const isRisk = finding.severity === 'error' && getFindingDoc(finding.code).isRisk
  return isRisk ? { ...finding, severity: 'warning', isRisk } : finding
}

/** Makes errors again of the tolerated risks whose harm this work would itself cause. */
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

/** Lists the tolerated risks, each once. */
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

/** Keeps those findings of `apply` that concern other work too. Without a list on its doc, a finding may only warn of it. */
export function selectApplyFindingsRelevantTo(
  operations: readonly BlockedCommand[],
  findings: readonly Finding[],
): readonly Finding[] {
  const rebuildsLikeApply = operations.includes('restore') || operations.includes('recover')
  return findings.filter(({ code, severity }) => {
    const { blocks: blockedOperations, isRisk } = getFindingDoc(code)
    // Work that a risk does not block still reports it.
    if (isRisk && rebuildsLikeApply && !blockedOperations?.some(one => one !== 'apply')) return true
    if (blockedOperations) return operations.some(operation => blockedOperations.includes(operation))
    return rebuildsLikeApply && severity !== 'error'
  })
}
