import type { Finding } from '../plan/finding.ts'
import { formatHostRanges } from './hostRanges.ts'
import { pluralize } from './layout.ts'
import type { PlacedFinding, PlanReport } from './text.ts'
import { groupBy } from './variants.ts'

/** A finding as plans show it. Findings that differ only in their host share one entry. */
export interface FindingEntry extends Pick<Finding, 'code' | 'severity' | 'message' | 'help'> {
  /** The host and the position in the playbook, if known. */
  readonly where: string
}

const SEVERITIES = ['error', 'warning', 'note']

/**
 * Lists the findings, most severe first.
 * @param withInherited whether to include findings that existed before the playbook was changed
 */
export function listFindings({ findings }: PlanReport, withInherited: boolean): readonly FindingEntry[] {
  const shown = findings.filter(placed => withInherited || !isCountedOnly(placed))
  return groupBy(shown, ({ finding: { code, severity, message, help, host } }) => {
    const text = `${message}\n${help ?? ''}`
    return `${code} ${severity} ${host === undefined ? text : text.replaceAll(host, '\0')}`
  })
    .flatMap(([first, ...others]) => {
      if (first === undefined) return []
      const otherHosts = [...new Set(others.flatMap(({ finding }) => finding.host ?? []))].filter(
        host => host !== first.finding.host,
      )
      const place = [first.finding.host, first.place].filter(part => part !== undefined).join(', ')
      const otherPlaces =
        otherHosts.length > 0
          ? formatHostRanges(otherHosts)
          : others.flatMap(other => other.place ?? []).join(', ')
      return [
        { ...first.finding, where: otherPlaces === '' ? place : `${place}; the same for ${otherPlaces}` },
      ]
    })
    .sort((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity))
}

/** True if the finding is only counted, not listed. Errors block the plan, so they are always listed. */
function isCountedOnly({ finding, inherited }: PlacedFinding): boolean {
  return inherited === true && finding.severity !== 'error'
}

/** Returns a sentence with the number of findings that existed before the playbook was changed, or '' if there are none. */
export function countInheritedFindings({ findings }: PlanReport): string {
  const counts = groupBy(findings.filter(isCountedOnly), ({ finding }) => finding.severity).map(same => {
    const codes = new Set(same.map(({ finding }) => finding.code))
    return `${pluralize(same.length, same[0]?.finding.severity ?? 'finding')} (${[...codes].join(', ')})`
  })
  return counts.length === 0 ? '' : `Not caused by this change: ${counts.join(', ')}.`
}

/** Marks the findings that the earlier playbook or plan has too. */
export function markInheritedFindings(
  findings: readonly PlacedFinding[],
  earlier: readonly Finding[],
): readonly PlacedFinding[] {
  const identify = ({ code, severity, message, host }: Finding): string =>
    JSON.stringify([code, severity, message, host])
  const known = new Set(earlier.map(identify))
  return findings.map(placed =>
    known.has(identify(placed.finding)) ? { ...placed, inherited: true } : placed,
  )
}
