import type { StoredFinding } from '../plan/finding.ts'
import { formatHostRanges } from './hostRanges.ts'
import { pluralize } from './layout.ts'
import { groupBy, compareSeverity } from './lists.ts'
import type { PlacedFinding, PlanReport } from './planReport.ts'

/** A validation finding, prepared for display. Findings that differ only in their host are merged into one entry. */
export interface FindingEntry extends Pick<StoredFinding, 'code' | 'severity' | 'message' | 'help' | 'host'> {
  /** The host and the position in the playbook, if known. */
  readonly where: string
}

/** @param withInherited true to include the warnings that the previous version of the playbook also had */
export function listFindings(
  { findings, unseen, isRefusalNext }: Pick<PlanReport, 'findings' | 'unseen' | 'isRefusalNext'>,
  withInherited: boolean,
): readonly FindingEntry[] {
  const shown = unseen
    ? findings.filter(({ finding }) => finding.severity === 'error' || finding.code === unseen.code)
    : findings.filter(placed => withInherited || !isPreexistingNonError(placed))
  const listed = isRefusalNext ? shown.filter(({ finding }) => finding.severity !== 'error') : shown
  return groupBy(listed, ({ finding: { code, severity, message, help, host } }) => {
    const text = `${message}\n${help ?? ''}`
    return `${code} ${severity} ${host === undefined ? text : text.replaceAll(host, '\0')}`
  })
    .map(([first, ...others]) => {
      const otherHosts = [...new Set(others.flatMap(({ finding }) => finding.host ?? []))].filter(
        host => host !== first.finding.host,
      )
      const place = [first.finding.host, first.place].filter(part => part !== undefined).join(', ')
      const otherPlaces =
        otherHosts.length > 0
          ? formatHostRanges(otherHosts)
          : others.flatMap(other => other.place ?? []).join(', ')
      return { ...first.finding, where: otherPlaces === '' ? place : `${place}; the same for ${otherPlaces}` }
    })
    .sort(compareSeverity)
}

export const hasErrors = ({ findings }: Pick<PlanReport, 'findings'>): boolean =>
  findings.some(({ finding }) => finding.severity === 'error')

/**
 * Hides a plan's errors, so that they are not printed twice. The refusal that follows the plan lists them.
 * @param keeps selects the warnings and notes that a refused plan still shows. The next plan will show the others.
 */
export function leaveErrorsToRefusal(
  report: PlanReport,
  keeps: (finding: StoredFinding) => boolean,
): PlanReport {
  if (!hasErrors(report)) return report
  const findings = report.findings.filter(({ finding }) => finding.severity === 'error' || keeps(finding))
  return { ...report, findings, isRefusalNext: true }
}

/** If more warnings or notes than this have the same code, the list shows the first few and a count of the remainder. */
const MAX_UNFOLDED = 4
const SHOWN_OF_FOLDED = 2

/** If many warnings or notes have the same code, keeps the first few and adds an "and N more" entry. All errors are kept. */
export function foldFindings(findings: readonly FindingEntry[]): readonly FindingEntry[] {
  const getKind = ({ severity, code }: FindingEntry): string => `${severity} ${code}`
  const groups = groupBy(findings, getKind)
  const isFrequent = (group: (typeof groups)[number]): boolean =>
    group.length > MAX_UNFOLDED && group[0].severity !== 'error'
  if (!groups.some(isFrequent)) return findings
  return groups.flatMap(group => {
    if (!isFrequent(group)) return group
    const [{ code, severity }] = group
    const message = `and ${group.length - SHOWN_OF_FOLDED} more with this code; --verbose lists them`
    return [...group.slice(0, SHOWN_OF_FOLDED), { code, severity, message, where: '' }]
  })
}

/** True for a warning or note that the previous playbook version already had. Printed plans show just a count of these. */
function isPreexistingNonError({ finding, inherited }: PlacedFinding): boolean {
  return inherited === true && finding.severity !== 'error'
}

export function summarizePreexistingFindings({ findings }: PlanReport): string {
  const counts = groupBy(findings.filter(isPreexistingNonError), ({ finding }) => finding.severity).map(
    group => {
      const codes = new Set(group.map(({ finding }) => finding.code))
      return `${pluralize(group.length, group[0].finding.severity)} (${[...codes].join(', ')})`
    },
  )
  return counts.length === 0 ? '' : `Not caused by this change: ${counts.join(', ')}.`
}

const markAsPreexisting = (placed: PlacedFinding): PlacedFinding => ({ ...placed, inherited: true })

export function collapseNotesAndKnownWarnings(report: PlanReport, knownCodes: readonly string[]): PlanReport {
  const isNoteOrKnown = ({ finding }: PlacedFinding): boolean =>
    finding.severity === 'note' || knownCodes.includes(finding.code)
  const findings = report.findings.map(placed => (isNoteOrKnown(placed) ? markAsPreexisting(placed) : placed))
  return { ...report, findings }
}

export function markPreexistingFindings(
  findings: readonly PlacedFinding[],
  earlier: readonly StoredFinding[],
): readonly PlacedFinding[] {
  const toKey = ({ code, severity, message, host }: StoredFinding): string =>
    JSON.stringify([code, severity, message, host])
  const earlierKeys = new Set(earlier.map(toKey))
  return findings.map(placed => (earlierKeys.has(toKey(placed.finding)) ? markAsPreexisting(placed) : placed))
}
