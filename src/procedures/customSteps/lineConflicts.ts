import { type Finding, createFinding } from '../../findings/finding.ts'
import { getProperty, formatJsonValue, requireStringArg } from '../../os/text.ts'
import { isFact } from '../../plan/fact.ts'
import type { Check } from '../../plan/step.ts'
import { applyEdit } from '../../steps/kinds/editFile.ts'
import { compileLinePattern } from '../../steps/language/pattern.ts'
import type { ExpandedEntry } from './expansion.ts'

type FileEdit = Check['args']

const NFTABLES_FILES = ['/etc/nftables.conf', '/etc/sysconfig/nftables.conf']

/**
 * Reports a step that overwrites the nftables configuration to which a `firewall` step appends.
 * Those rules would be lost at a reboot.
 */
export function checkFirewallFileConflicts(expanded: readonly ExpandedEntry[]): readonly Finding[] {
  const firewallSteps = expanded.filter(({ steps }) => steps.some(({ kind }) => kind === 'step.firewall'))
  if (firewallSteps.length === 0) return []
  const writers = indexWritersByPlace(expanded)
  return firewallSteps.flatMap(({ steps, path }) => {
    const places = steps.flatMap(({ host }) => NFTABLES_FILES.map(file => `${host} ${file}`))
    const writer = places.map(place => writers.get(place)).find(Boolean)
    if (!writer) return []
    const message = `this step adds rules to the nftables configuration, which '${writer.spec.name}' overwrites`
    return createFinding('RB0979', path, message, 'add the rules to the content of that step')
  })
}

function indexWritersByPlace(expanded: readonly ExpandedEntry[]): ReadonlyMap<string, ExpandedEntry> {
  const writers = new Map<string, ExpandedEntry>()
  for (const entry of expanded)
    for (const { host, run } of entry.steps)
      for (const op of run) if ('write' in op) writers.set(`${host} ${op.replaces ?? op.write}`, entry)
  return writers
}

/** Reports edits that undo each other, or that change a file which another step overwrites. */
export function checkLineConflicts(expanded: readonly ExpandedEntry[]): readonly Finding[] {
  const edits = expanded.flatMap(entry =>
    entry.steps.flatMap(({ host, goal }) =>
      goal.flatMap(check =>
        isFact(check.fact, 'step.line')
          ? [{ entry, check, place: `${host} ${requireStringArg(check.args, 'path')}` }]
          : [],
      ),
    ),
  )
  if (edits.length === 0) return []
  const writers = indexWritersByPlace(expanded)
  const editsWithKnownText = edits.filter(({ check }) => getProperty(check.args, 'value') === undefined)
  const editsByFile = Map.groupBy(editsWithKnownText, edit => edit.place)
  const findings = new Map<ExpandedEntry, Finding>()
  const report = (entry: ExpandedEntry, message: string, help: string): void => {
    if (!findings.has(entry)) findings.set(entry, createFinding('RB0916', entry.path, message, help))
  }
  for (const { entry, check, place } of edits) {
    const path = requireStringArg(check.args, 'path')
    const writer = writers.get(place)
    if (writer !== undefined) {
      const message = `this step edits ${path}, which '${writer.spec.name}' overwrites: each apply would change the file twice`
      report(entry, message, 'add the line to the content of that step')
    }
    const other = editsByFile
      .get(place)
      ?.find(edit => edit.entry !== entry && removesLineThatOtherEditWants(edit.check.args, check.args))
    if (other !== undefined) {
      const message = `'${other.entry.spec.name}' removes this step's line from ${path}: each apply would change the file twice`
      report(entry, message, "make each step's 'match' find only its own line")
    }
  }
  const verdicts = new Map<string, readonly number[]>()
  for (const fileEdits of editsByFile.values()) {
    if (fileEdits.length < 2 || fileEdits.some(({ entry }) => findings.has(entry))) continue
    const args = fileEdits.map(({ check }) => check.args)
    const repeated = verdicts
      .getOrInsertComputed(JSON.stringify(args), () => listEditsThatNeverConverge(args))
      .flatMap(i => fileEdits[i] ?? [])
    const last = repeated.at(-1)
    if (last === undefined) continue
    const names = repeated.map(({ entry }) => `'${entry.name}'`).join(' and ')
    const message = `${names} would change ${requireStringArg(last.check.args, 'path')} on every apply, because the edits of that file undo each other`
    const help = "give each edit its own 'match' or 'marker'"
    const finding = createFinding('RB0916', last.entry.path, message, help)
    findings.set(last.entry, { ...finding, severity: 'warning' })
  }
  return [...findings.values()]
}

/** Applies the edits to an empty file repeatedly, and returns the indexes of the edits that keep changing it. */
function listEditsThatNeverConverge(edits: readonly FileEdit[]): readonly number[] {
  let text = ''
  const applyAllAndListChanged = (): readonly number[] =>
    edits.flatMap((args, i) => {
      const before = text
      text = applyEdit(before, args)
      return text === before ? [] : [i]
    })
  try {
    const roundsToSettle = 2
    for (let round = 0; round < roundsToSettle; round++) applyAllAndListChanged()
    return applyAllAndListChanged()
  } catch {
    // Editing a block of text throws if another edit has removed the block's end marker.
    // Report no conflict here, because the block's step will fail with its own error at run time.
    return []
  }
}

function editsPlainLine(args: FileEdit): boolean {
  const keysOfReplacementsAndBlocks = ['with', 'begin', 'occurrence']
  return keysOfReplacementsAndBlocks.every(name => getProperty(args, name) === undefined)
}

function removesLineThatOtherEditWants(edit: FileEdit, otherEdit: FileEdit): boolean {
  if (!editsPlainLine(edit) || !editsPlainLine(otherEdit)) return false
  const wantedLine = requireStringArg(otherEdit, 'text')
  const otherWantsOneLine = getProperty(otherEdit, 'state') !== 'absent' && !wantedLine.includes('\n')
  return otherWantsOneLine && coversIniSectionOf(edit, otherEdit) && deletesOrOverwritesLine(edit, wantedLine)
}

function coversIniSectionOf(edit: FileEdit, otherEdit: FileEdit): boolean {
  const section = getProperty(edit, 'section')
  const coversWholeFile = section === undefined
  return coversWholeFile || formatJsonValue(section) === formatJsonValue(getProperty(otherEdit, 'section'))
}

function deletesOrOverwritesLine(edit: FileEdit, line: string): boolean {
  const pattern = getProperty(edit, 'match')
  const isHitByPattern = typeof pattern === 'string' && compileLinePattern(pattern, [])(line)
  const isEditsOwnLine = formatJsonValue(getProperty(edit, 'text')) === line
  const deletesItsOwnLine = getProperty(edit, 'state') === 'absent'
  return isEditsOwnLine ? deletesItsOwnLine : isHitByPattern
}
