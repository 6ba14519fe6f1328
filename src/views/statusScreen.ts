/** Renders the output of `runbook status`: the cluster's health, the causes, the effect on clients, and what to do next. */
import type { DataReport, Members, ServiceReport, Verdict } from '../compile/endpoint.ts'
import type { Edit } from '../compile/repair.ts'
import { joinFirstNames } from '../plan/collections.ts'
import { escapeStringsDeep, escapeToOneLine } from '../plan/visible.ts'
import { formatHostRanges } from './hostRanges.ts'
import {
  formatMinutes,
  plainStyle,
  type Style,
  pluralize,
  truncate,
  wrapText,
  formatDuration,
} from './layout.ts'
import { formatFailureTolerance } from './quorumText.ts'
import { type Advice, type Cause, chooseAdviceToShow, isExplainCommand, type StatusReport } from './status.ts'
import { listNotices } from './statusNotices.ts'
import { renderStatusTables } from './statusTables.ts'
import { formatHeadline } from './statusVerdict.ts'

export interface ScreenOptions {
  /** The `runbook status` command line for this playbook. Hints in the output append flags such as `--verbose` to it. */
  readonly command: string
  readonly verbose?: boolean | undefined
  /** True if the output may suggest `--watch`. That suits a person, but a script that runs the suggested commands would hang. */
  readonly mayWatch?: boolean
}

const MAX_LINES_IF_OK = 15
const MAX_LINES = 20
const MAX_CAUSE_LINES = 6
const MIN_ROW_LINES = 4
const MIN_HEIGHT_FOR_LINE_PER_PART = 2 * MIN_ROW_LINES - 1
/** Minimum height of the status table: one line for the services, one for the data and one for the backup. */
const SHORTEST_TABLE_LINES = 3
const MAX_NAME_WIDTH = 32
const MAX_NAMES_IN_VERDICT = 3

/** Part of a status table row: a text followed by a list of names. Names that do not fit are replaced with a count. */
type RowPart = readonly [text: string, names?: readonly string[]]
type RowLayout = 'twoLinesPerPart' | 'oneLinePerPart' | 'oneLinePerRow'

export function renderStatusScreen(
  raw: StatusReport,
  options: ScreenOptions,
  style: Style = plainStyle,
): readonly string[] {
  const report = escapeStringsDeep(raw)
  const { columns } = style
  const clip = (text: string, lines: number): readonly string[] =>
    clipLines(wrapText(text, columns, '  '), options.verbose ? Infinity : lines, columns)
  const headline = formatHeadline(report, options.verbose ? Infinity : MAX_NAMES_IN_VERDICT)
  const verdict = styleVerdict(clip(headline, 2), report, style)
  const notices = [...listNotices(report), ...listWaitingChanges(report)].flatMap(text => clip(text, 2))
  const adviceLines = renderAdvice(raw, options, columns)
  const advice = addGap(suggestRepairIfNoCommandIsNamed(adviceLines, raw, options.command))
  // Long commands are not wrapped here, so that they can be copied. The terminal wraps them, so count those extra lines.
  const adviceHeight = advice.reduce((sum, line) => sum + Math.max(1, Math.ceil(line.length / columns)), 0)
  const screenHeight = report.verdict === 'ok' ? MAX_LINES_IF_OK : MAX_LINES
  const limit = options.verbose ? Infinity : screenHeight
  const gaps = report.causes.length + notices.length > 0 ? 2 : 1
  // When the cluster is unhealthy, blank lines may be dropped to make room for problems. The `+ 2` is for the blank lines above
  // the footer and the advice.
  const blanks = report.verdict === 'ok' ? 0 : gaps + 2
  const free = limit - verdict.length - notices.length - adviceHeight - gaps + blanks
  const tail = options.verbose
    ? renderStatusTables(report, style)
    : renderFooter(report, options, style, free - SHORTEST_TABLE_LINES)
  const room = free - tail.length
  const roomForCauses = options.verbose ? room : Math.min(MAX_CAUSE_LINES, room - MIN_ROW_LINES)
  const causes = renderCauses(report.causes, roomForCauses, columns)
  const rows = renderRows(report, room - causes.length, style)
  const head = [...verdict, ...addGap([...causes, ...notices]), ...addGap(rows), ...tail]
  const lines = [...head, ...advice]
  return head.length + adviceHeight > limit ? lines.filter(line => line !== '') : lines
}

const addGap = (lines: readonly string[]): readonly string[] => (lines.length === 0 ? [] : ['', ...lines])
const capitalize = (text: string): string => text.replace(/^(?!runbook)./, letter => letter.toUpperCase())

function clipLines(lines: readonly string[], limit: number, columns: number): readonly string[] {
  if (lines.length <= limit) return lines
  const [last = '', next = ''] = lines.slice(limit - 1)
  return [...lines.slice(0, limit - 1), truncate(`${last} ${next.trimStart()}`, columns)]
}

function styleVerdict(
  lines: readonly string[],
  { name, verdict }: StatusReport,
  style: Style,
): readonly string[] {
  const word = verdict === 'ok' ? verdict : verdict.toUpperCase()
  const alarmColour = verdict === 'at risk' ? style.yellow : style.red
  const colour = verdict === 'ok' ? style.green : alarmColour
  const [first = '', ...others] = lines
  return [first.replace(`${name}: ${word}`, () => `${style.bold(name)}: ${colour(word)}`), ...others]
}

export function formatCause({ problem, hosts, address, site, seconds }: Cause): string {
  const names = formatHostRanges(hosts)
  const place =
    site === undefined ? `${names}${address === undefined ? '' : ` (${address})`}` : `site ${site} (${names})`
  const since = seconds === undefined ? '' : `; down for ${formatAge(seconds)}`
  return hosts.length === 0 ? problem : `${place}: ${problem}${since}`
}

function formatAge(seconds: number): string {
  if (seconds < 90) return `${Math.round(seconds)} s`
  if (seconds < 7200) return formatMinutes(seconds)
  return seconds < 172_800 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86_400)} days`
}

function renderCauses(causes: readonly Cause[], room: number, columns: number): readonly string[] {
  const lines: string[] = []
  for (const [i, cause] of causes.entries()) {
    const causeLines = wrapText(formatCause(cause), columns, '  ')
    const free = room - lines.length - (i === causes.length - 1 ? 0 : 1)
    if (i > 0 && causeLines.length > free)
      return [...lines, `and ${pluralize(causes.length - i, 'more problem')}`]
    lines.push(...clipLines(causeLines, Math.max(1, free), columns))
  }
  return lines
}

/** Returns a sentence that says in which keys the playbook differs from what is running on the hosts. */
export function describeEdit({ is, keys, upgrades = {} }: Edit): string {
  const names = keys.map(key => (upgrades[key] === undefined ? key : `${key} (upgrade to ${upgrades[key]})`))
  const list = joinFirstNames(names, MAX_NAMES_IN_VERDICT)
  return is === 'older checkout'
    ? `Your checkout is older than what is running (${list}). Run \`git pull\`.`
    : `A playbook edit is ${is}: ${list}.`
}

function listWaitingChanges({ edit, lostReleases = [] }: StatusReport): readonly string[] {
  const lost = `A restore rolled back a release: ${joinFirstNames(lostReleases, MAX_NAMES_IN_VERDICT)}. Deploy it again.`
  return [...(edit ? [describeEdit(edit)] : []), ...(lostReleases.length > 0 ? [lost] : [])]
}

/**
 * Renders the status table: a row per service, then the data and backup rows. If space is short, healthy services are hidden
 * first.
 */
function renderRows(report: StatusReport, room: number, style: Style): readonly string[] {
  const rank = ({ state, hasClients }: ServiceReport): number =>
    (state === 'served' ? 2 : 0) + (hasClients ? 0 : 1)
  const ranked = report.services.toSorted((a, b) => rank(a) - rank(b))
  const width = Math.min(MAX_NAME_WIDTH, Math.max('backup'.length, ...ranked.map(({ name }) => name.length)))
  const indent = (name: string): string => `  ${truncate(name, width).padEnd(width)}  `
  const dataLines = renderDataAndBackupRows(report, indent, room, style.columns)
  const free = Math.max(1, room - dataLines.length)
  const shown = ranked.length <= free ? ranked : ranked.slice(0, free - 1)
  const detailWidth = Math.max(...shown.map(({ detail }) => detail.length))
  const lines = shown.map(({ name, state, detail, members, runs }) => {
    const start = `${indent(name)}${detail.padEnd(detailWidth)}  `
    const count = runs ?? formatMembers(members, state === 'served', style.columns - start.length)
    const text = truncate((start + count).trimEnd(), style.columns)
    return state === 'served' ? text : (state === 'down' ? style.red : style.yellow)(text)
  })
  const hidden = ranked.slice(shown.length)
  const more = `${hidden.length} ${shown.length > 0 ? 'more' : 'endpoints'}, ${hidden.filter(({ state }) => state === 'served').length} of them up`
  return [...lines, ...(hidden.length > 0 ? [`  ${more}`] : []), ...dataLines]
}

function renderDataAndBackupRows(
  report: StatusReport,
  formatLabel: (label: string) => string,
  tableHeight: number,
  columns: number,
): readonly string[] {
  if (report.data.length === 0) return []
  const rows = Object.entries({ data: describeData(report.data), backup: describeBackup(report) })
  const isUnlimited = tableHeight === Infinity
  const width = isUnlimited ? Infinity : columns - formatLabel('').length
  const renderAs = (layout: RowLayout): readonly string[] =>
    rows.flatMap(([label, parts]) =>
      layOutRow(parts, layout, width).map((line, i) => formatLabel(i === 0 ? label : '') + line),
    )
  const roomiest = renderAs('twoLinesPerPart')
  const linesForServices = Math.min(report.services.length, MIN_ROW_LINES)
  if (roomiest.length + linesForServices <= tableHeight) return roomiest
  return renderAs(tableHeight >= MIN_HEIGHT_FOR_LINE_PER_PART ? 'oneLinePerPart' : 'oneLinePerRow')
}

function layOutRow(parts: readonly RowPart[], layout: RowLayout, width: number): readonly string[] {
  const maxLinesPerPart = layout === 'twoLinesPerPart' ? 2 : 1
  const lines = parts.flatMap(part => wrapWithAsManyNamesAsFit(part, width, maxLinesPerPart))
  return layout === 'oneLinePerRow' && parts.length > 0 ? [truncate(lines.join('; '), width)] : lines
}

function wrapWithAsManyNamesAsFit(
  [text, names = []]: RowPart,
  width: number,
  maxLines: number,
): readonly string[] {
  const wrapFirst = (count: number) => wrapText(text + joinFirstNames(names, count), width, '  ')
  const fits = (count: number): boolean => wrapFirst(count).length <= maxLines
  let count = fits(names.length) ? names.length : 1
  while (count < names.length && fits(count + 1)) count++
  return clipLines(wrapFirst(count), maxLines, width).map(line => truncate(line, width))
}

function formatMembers(members: Members | undefined, isServed: boolean, width: number): string {
  // If the quorum is lost, every member is reported as down even if it is running, so a count would be misleading.
  if (!members || members.spare < 0) return ''
  const { noun, up, of, spare } = members
  const count = `${up} of ${pluralize(of, noun)}`
  const hasMargin = spare > 0 && isServed
  const [margin, shortMargin] = hasMargin
    ? [`, ${formatFailureTolerance(spare)}`, `, ${spare} can fail`]
    : ['', '']
  const withNoun = [count + margin, count + shortMargin].find(text => text.length <= width)
  return withNoun ?? `${up} of ${of}${shortMargin}`
}

const DATA_LABELS = {
  lost: 'LOST',
  there: 'present',
  absent: 'not found',
  unknown: 'not checked',
} as const

function describeData(data: readonly DataReport[]): readonly RowPart[] {
  const emptyRegistry = data.find(({ name, state }) => name === 'images' && state === 'absent')
  const parts = Object.entries(DATA_LABELS).flatMap(([state, label]) => {
    const names = data.filter(one => one.state === state && one !== emptyRegistry).map(({ name }) => name)
    return names.length === 0 ? [] : [[`${label}: `, names] as const]
  })
  return emptyRegistry ? [...parts, ['the registry has no images']] : parts
}

const FLAW_LABELS = {
  marked: 'MARKED',
  damaged: 'DAMAGED',
  missing: 'NOT IN THE STORE',
  incomplete: 'LACKS DATA',
  failed: 'FAILED',
  trial: 'FAILED ITS TEST RESTORE',
}

function describeBackup(report: StatusReport): readonly RowPart[] {
  const {
    backup,
    backupUnseen,
    backupFlaws = [],
    backupCaveats = [],
    backupTrials = [],
    data,
    verdict,
  } = report
  if (!backup) return [['none in the playbook']]
  // Omit the backup row if the hosts have lost their list of backups too. The advice below names a backup from the backup store.
  const wereRecordsLostWithData = verdict === 'data lost' && !('set' in backup)
  if (wereRecordsLostWithData) return []
  const missing = data.filter(({ inBackup }) => inBackup === 'no').map(({ name }) => name)
  const flaws = new Set(
    backupFlaws.flatMap(({ is, set }) => (is === 'repository' ? [] : `${FLAW_LABELS[is]}: ${set}`)),
  )
  return [
    ...(missing.length === 0 ? [] : [['does NOT cover ', missing] as const]),
    ...[...flaws, describeNewestBackup(backup, backupUnseen)].map(text => [text] as const),
    ...describeRepository(report),
    ...('ageSeconds' in backup ? describeRestoreTrials(backupTrials, backup.set) : []),
    ...describeLastRestore(report),
    ...backupCaveats.map(({ text }) => [text] as const),
  ]
}

/** The restic repository should be verified weekly. It is reported as overdue after a week plus one day of grace. */
const MAX_CHECK_AGE_SECONDS = 8 * 86_400

function describeRepository({ backupRepository }: StatusReport): readonly RowPart[] {
  if (!backupRepository) return []
  const { isDamaged, checkAgeSeconds, lostSets } = backupRepository
  if (isDamaged) return [['repository DAMAGED']]
  if (checkAgeSeconds === undefined) return [['repository never verified']]
  const overdue = checkAgeSeconds > MAX_CHECK_AGE_SECONDS ? ', OVERDUE' : ''
  const loss = lostSets > 0 ? `; it had lost ${pluralize(lostSets, 'backup')}` : ''
  return [[`repository verified ${formatAge(checkAgeSeconds)} ago${overdue}${loss}`]]
}

function describeLastRestore({ name, lastRestore: last }: StatusReport): readonly RowPart[] {
  return last
    ? [
        [
          `last full restore ${formatAge(last.ageSeconds)} ago, took ${formatDuration(last.seconds)}${last.into === name ? '' : `, on ${last.into}`}`,
        ],
      ]
    : []
}

function describeRestoreTrials(
  trials: NonNullable<StatusReport['backupTrials']>,
  newestSet: string,
): readonly RowPart[] {
  const passed = trials.flatMap(trial => trial.passed ?? [])
  const untried = trials.flatMap(trial => (trial.passed ? [] : trial.data))
  const warnings = trials.flatMap(({ data, warning }): RowPart[] =>
    warning ? [[`the test restore of ${data} is inconclusive:`], [`  ${warning}`]] : [],
  )
  if (passed.length === 0)
    return trials.some(({ warning }) => !warning) ? [['not test-restored'], ...warnings] : warnings
  const subject = passed.every(({ set: backupSet }) => backupSet === newestSet) ? '' : 'an older backup was '
  const age = formatAge(Math.max(...passed.map(({ ageSeconds }) => ageSeconds)))
  return [
    [`${subject}test-restored ${age} ago${untried.length === 0 ? '' : ', but not '}`, untried],
    ...warnings,
  ]
}

function describeNewestBackup(
  backup: NonNullable<StatusReport['backup']>,
  whyUnseen: string | undefined,
): string {
  switch (backup.is) {
    case 'fresh':
    case 'stale':
      return `${formatAge(backup.ageSeconds)} old, ${whyUnseen === undefined ? 'checksums match' : `NOT SEEN in the store: ${whyUnseen}`}`
    case 'outdated':
      return `made with ${backup.madeWith}, which no longer runs`
    case 'unverified':
      return 'none is complete and verified'
    case 'none':
      return backup.restored === undefined ? 'none on record' : `none since the restore of ${backup.restored}`
    case 'unknown':
      return 'could not tell'
  }
}

function renderFooter(
  report: StatusReport,
  { command }: ScreenOptions,
  style: Style,
  room: number,
): readonly string[] {
  const notes = report.findings.filter(({ severity }) => severity !== 'error')
  const steps = report.driftBesideEdit ?? report.drift
  const changes = steps.filter(({ will }) => will === 'run')
  const unchecked = steps.length - changes.length
  const withoutChanges = unchecked === 0 ? 'none' : `${pluralize(unchecked, 'step')} could not be checked`
  const drift = changes[0]
    ? `${pluralize(changes.length, 'change')} (${changes[0].title}${changes.length > 1 ? ', ...' : ''})`
    : withoutChanges
  // Hide the drift line during an outage. Most steps are then pending or cannot be checked, so the line would be noise.
  const showsDrift =
    report.verdict === 'ok' ||
    (report.verdict === 'at risk' && changes.length > 0 && Object.keys(report.unreachable).length === 0)
  const summary = [
    ...(showsDrift && !report.edit ? [`Drift: ${drift}`] : []),
    ...(showsDrift && report.driftBesideEdit ? [`Drift apart from the edit: ${drift}`] : []),
  ].map(line => truncate(line, style.columns))
  const more = style.dim(`more: ${command} --verbose`)
  const noteLines = report.verdict === 'ok' ? describeNotes(notes, style.columns) : [[]]
  const footers = noteLines.map(lines => ['', ...summary, ...lines, more])
  return footers.find(footer => footer.length <= room) ?? ['', more]
}

/** Returns a long and a short summary of the notes. The long form quotes the first note, and the short form lists the codes. */
function describeNotes(notes: StatusReport['findings'], columns: number): readonly (readonly string[])[] {
  if (!notes[0]) return [[]]
  const count = pluralize(notes.length, 'note')
  const codes = [...new Set(notes.map(({ code }) => code))]
  return [
    wrapText(`${count}${notes.length > 1 ? ', the first' : ''}: ${notes[0].message}`, columns, '  '),
    [`${count}: ${joinFirstNames(codes, MAX_NAMES_IN_VERDICT)}`],
  ]
}

/** Renders a short form of `runbook status` for other commands to print at their end: health, first problem and advice. */
export function renderShortStatus(
  raw: StatusReport,
  options: ScreenOptions,
  columns: number,
): readonly string[] {
  const report = escapeStringsDeep(raw)
  const head = [
    formatHeadline(report, MAX_NAMES_IN_VERDICT),
    ...report.causes.slice(0, 1).map(formatCause),
    ...listWaitingChanges(report),
  ]
  return [...head.flatMap(text => wrapText(text, columns, '  ')), ...renderAdvice(raw, options, columns)]
}

/**
 * Renders the advice and its commands, which are never truncated. With `--verbose`, also shows how to repair by hand, and the
 * commands for less urgent problems.
 */
function renderAdvice(raw: StatusReport, options: ScreenOptions, columns: number): readonly string[] {
  const { verdict, unreachable } = raw
  const advice = raw.advice.map(one => ({ ...escapeStringsDeep(one), say: one.say }))
  const { command, verbose, mayWatch } = options
  const chosen = chooseAdviceToShow(advice)
  const isWaiting = Object.keys(unreachable).length > 0
  const lines = chosen.flatMap((one, i) => {
    const sentence = capitalize(`${i === 0 && !one.givesUp ? '' : chooseLeadIn(one, isWaiting)}${one.say}`)
    // Advice written by the user may span several lines. Keep the line breaks, but indent the extra lines, so that none of them
    // can be mistaken for a `next:` command.
    const [head = '', ...more] = sentence.split('\n').map(escapeToOneLine)
    const paragraphs =
      more.length === 0 ? [head.replace(/\.?$/, '.')] : [head, ...more.map(line => `  ${line}`)]
    const text = paragraphs.flatMap(paragraph => wrapText(paragraph, columns, '  '))
    // Users may run the first suggested command without reading, so it must not declare a host lost. Put `--watch` first in that
    // case. `runbook repair` is safe to suggest, because it asks for confirmation.
    const following = chosen[i + 1]
    const watch = mayWatch && following?.givesUp && !following.isRepair ? [`${command} --watch`] : []
    const byHand = one.isRepair && !verbose ? [] : one.next
    const repair = one.isRepair ? [toRepairCommand(command)] : []
    const commands = [...new Set([...watch, ...repair, ...byHand])]
    return [...text, ...commands.map(line => `next: ${line}`)]
  })
  const later = verbose ? advice.filter(one => !chosen.includes(one)).flatMap(({ next }) => next) : []
  if (lines.length === 0 && verdict !== 'ok')
    return ['No runbook command repairs this. Fix the cause by hand.']
  return [...lines, ...later.map(line => `next: ${line}`)]
}

const toRepairCommand = (statusCommand: string) => statusCommand.replace('runbook status', 'runbook repair')

function suggestRepairIfNoCommandIsNamed(lines: readonly string[], report: StatusReport, command: string) {
  const { verdict, run: unfinishedRun } = report
  const shownAdvice = chooseAdviceToShow(report.advice)
  if (verdict === 'ok' || unfinishedRun || shownAdvice.length === 0) return lines
  if (shownAdvice.some(advice => namesNextCommand(advice, verdict))) return lines
  const demoteExplainToFurtherReading = (line: string) => line.replace(/^next:(?= runbook explain )/, 'more:')
  return [...lines.map(demoteExplainToFurtherReading), `Then run \`${toRepairCommand(command)}\`.`]
}

function namesNextCommand({ next: commands, repair, say: sentence }: Advice, verdict: Verdict): boolean {
  const isUrgent = verdict !== 'at risk'
  const usefulCommands = isUrgent ? commands.filter(command => !isExplainCommand(command)) : commands
  return repair !== undefined || sentence.includes('`runbook ') || usefulCommands.length > 0
}

function chooseLeadIn({ givesUp, canRunMeanwhile }: Advice, isWaiting: boolean): string {
  if (!givesUp) return isWaiting || canRunMeanwhile ? 'meanwhile, ' : 'then '
  return `only if ${formatHostRanges(givesUp)} ${givesUp.length === 1 ? 'is' : 'are'} gone for good, `
}
