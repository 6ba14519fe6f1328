import type { StoredFinding } from '../plan/finding.ts'
import type { Meaning, Work } from './page.ts'
import { type Code, getPage, isCode } from './registry.ts'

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

export function means({ code }: Pick<StoredFinding, 'code'>, meaning: Meaning): boolean {
  return isCode(code) && getPage(code).means === meaning
}

export function withoutFollowingErrors(findings: readonly Finding[]): readonly Finding[] {
  const errorCodes = new Set<string | undefined>(
    findings.flatMap(({ code, severity }) => (severity === 'error' ? code : [])),
  )
  return findings.filter(
    ({ code, severity }) => severity !== 'error' || !errorCodes.has(getPage(code).followsFrom),
  )
}

/** Keeps those findings of `apply` that concern other work too. Without a list on its page, a finding may only warn of it. */
export function selectFindingsFor(work: readonly Work[], findings: readonly Finding[]): readonly Finding[] {
  return findings.filter(({ code, severity }) => {
    const { blocks = severity === 'error' ? [] : ['restore', 'recover'] } = getPage(code)
    return work.some(name => blocks.includes(name))
  })
}
