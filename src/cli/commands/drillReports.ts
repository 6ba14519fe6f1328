import { readdirSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { formatInventoryFlag, rememberInventoryFlag } from '../../adapters/terminal/inventoryFlag.ts'
import { computeDrillState } from '../../drills/engine/state.ts'
import { rememberFlagsOfDrill, readAllDrills, readSavedDrill } from '../../drills/folder.ts'
import { loadValidDrill } from '../../drills/load.ts'
import { countDaysSinceLastCompletedDrill, buildDrillReportsForCluster } from '../../drills/overdue.ts'
import { wrapForTerminal } from '../../drills/report/display.ts'
import { renderDrillSummary } from '../../drills/report/formats.ts'
import { renderDrillHistory } from '../../drills/report/history.ts'
import {
  renderSavedDrill,
  type ReportFormat,
  buildEarlierReports,
  buildSavedDrillReport,
  writeDrillReports,
} from '../../drills/reports.ts'
import { signDrillFiles, verifyDrillSignature } from '../../drills/sign.ts'
import { signDsseEnvelope, buildInTotoStatement } from '../../drills/statement.ts'
import { drillModes, isSimulatedMode } from '../../plan/drill.ts'
import { escapeToOneLine } from '../../plan/visible.ts'
import { redirectResult } from '../../workflow/plans/planFile.ts'

interface DrillsDirArgs {
  readonly drillsDir: string
}

export function drillStatus(
  args: DrillsDirArgs & { readonly drill?: string; readonly json?: boolean },
  io: Io,
): number {
  const { at, record, journal } = readSavedDrill(resolve(io.cwd, args.drillsDir), args.drill)
  const state = computeDrillState(journal.events)
  if (journal.note !== undefined) io.err(`${at.journal}: ${journal.note}\n`)
  // Warn if the drill stopped while injecting a fault. That fault may be active on the host, although it was not recorded.
  const last = journal.events.findLast(({ kind }) => kind === 'phase-started' || kind === 'phase-ended')
  const isSimulated = isSimulatedMode(record.drill.mode)
  const faults = isSimulated ? [] : state.faults
  const isInFaultPhase =
    !isSimulated &&
    last?.kind === 'phase-started' &&
    record.drill.phases.some(({ id, kind }) => id === last.phase && kind === 'fault')
  const status = {
    format: 'runbook.drill-status/1',
    id: at.id,
    mode: record.drill.mode,
    outcome: state.ended ?? 'not ended',
    phases: record.drill.phases.map(({ id, title }) => ({ id, title, done: state.done.has(id) })),
    faults: faults.map(({ fault, host }) => ({ fault, host })),
    ...(isInFaultPhase && { unfinishedFaultPhase: last.phase }),
  }
  const lines = [
    `${status.id} (${status.mode}): ${status.outcome}`,
    ...status.phases.map(
      ({ id, title, done }) => `  ${done ? 'done' : 'open'}  ${id}: ${escapeToOneLine(title)}`,
    ),
    ...status.faults.map(({ fault, host }) => `  active fault: ${fault} on ${host}`),
    ...(isInFaultPhase ? [`  a fault may be active: phase ${last.phase} did not finish`] : []),
  ]
  io.out(`${args.json === true ? JSON.stringify(status) : lines.join('\n')}\n`)
  const isAborted = journal.events.some(({ kind }) => kind === 'aborted')
  const mayHaveActiveFaults = state.ended === undefined || state.ended === 'stopped' || faults.length > 0
  rememberFlagsOfDrill(record)
  const next = [
    ...(isAborted || state.ended === 'done' ? [] : [`runbook drill resume ${at.id}`]),
    ...(mayHaveActiveFaults ? [formatCommand({ verb: 'drill stop', file: record.file })] : []),
  ]
  if (!isSimulated && record.drill.spare === undefined)
    for (const command of next) io.err(`next: ${command}\n`)
  return faults.length > 0 || isInFaultPhase ? exits.unsteady : exits.ok
}

export interface DrillReportArgs extends DrillsDirArgs {
  readonly drill?: string
  readonly format: ReportFormat | 'text' | 'in-toto'
  readonly sign: boolean
  readonly key?: string
  readonly verify?: string
  readonly out?: string
}

export function drillReportCommand(args: DrillReportArgs, io: Io): number {
  const savedDrill = readSavedDrill(resolve(io.cwd, args.drillsDir), args.drill)
  if (savedDrill.journal.events.length === 0)
    throw new CommandError(
      'usage',
      `there is nothing to report: ${savedDrill.at.journal} has no complete record`,
      `runbook drill status ${savedDrill.at.id} shows what to do next`,
    )
  if (args.out !== undefined && (args.sign || args.verify !== undefined))
    throw new CommandError(
      'usage',
      '--out cannot be combined with --sign or --verify',
      "--sign and --verify work on the files in the drill's folder",
    )
  if (args.verify !== undefined) return verifyDrillSignature(savedDrill.at, args.verify, io)
  if (args.sign) {
    if (args.key === undefined)
      throw new CommandError('usage', 'name the SSH key to sign with: --key ~/.ssh/id_ed25519')
    writeDrillReports(savedDrill.at, io)
    return signDrillFiles(savedDrill.at, args.key, io)
  }
  const { out, outStyle } = redirectResult(args.out, io)
  if (args.format === 'in-toto') {
    if (args.key === undefined)
      throw new CommandError('usage', 'name the private key to sign with: --key drill.pem')
    const statement = buildInTotoStatement(
      buildSavedDrillReport(savedDrill),
      renderSavedDrill(savedDrill, 'json'),
    )
    out(signDsseEnvelope(statement, resolve(io.cwd, args.key)))
    return exits.ok
  }
  if (args.format === 'text') {
    const earlier = buildEarlierReports(savedDrill)
    const summary = renderDrillSummary(buildSavedDrillReport(savedDrill), outStyle, earlier)
    out(args.out === undefined && io.isScreen ? wrapForTerminal(summary, io) : summary)
  } else out(renderSavedDrill(savedDrill, args.format))
  return exits.ok
}

export function drillHistory(
  args: DrillsDirArgs & { readonly json: boolean; readonly name?: string },
  io: Io,
): number {
  const drillReports = readAllDrills(resolve(io.cwd, args.drillsDir), io.err)
    .filter(({ record }) => args.name === undefined || record.drill.name === args.name)
    .map(buildSavedDrillReport)
  if (args.json) {
    const drills = drillReports.map(({ id, name, mode, simulated, outcome, passed, startedAt, figures }) => ({
      id,
      name,
      mode,
      simulated,
      outcome,
      passed,
      startedAt,
      figures,
    }))
    io.out(`${JSON.stringify({ format: 'runbook.drill-history/1', drills }, null, 1)}\n`)
    return exits.ok
  }
  if (drillReports.length === 0) {
    io.out(`no drill${args.name === undefined ? '' : ` '${args.name}'`} has been run here yet\n`)
    return exits.ok
  }
  io.out(renderDrillHistory(drillReports, io.outStyle))
  return exits.ok
}

/** Checks that each drill was completed within its configured interval. Exit code 18 means that a drill is overdue. */
export async function drillCheck(
  args: DrillsDirArgs & { readonly file: string; readonly count?: string },
  io: Io,
): Promise<number> {
  const path = resolve(io.cwd, args.file)
  const files = statSync(path, { throwIfNoEntry: false })?.isDirectory()
    ? readdirSync(path)
        .filter(name => /\.ya?ml$/.test(name))
        .map(name => join(args.file, name))
        .sort()
    : [args.file]
  if (files.length === 0)
    throw new CommandError(
      'usage',
      `no drill file was found in ${args.file}`,
      'name a drill, or a folder of them (*.yml)',
    )
  const countedModes = (args.count ?? 'isolated,live').split(',').map(mode => mode.trim())
  const unknown = countedModes.find(mode => !drillModes.some(validMode => validMode === mode))
  if (unknown !== undefined)
    throw new CommandError(
      'usage',
      `--count takes a list of drill modes, and '${unknown}' is not one`,
      `modes: ${drillModes.join(', ')}`,
    )
  const drills = readAllDrills(resolve(io.cwd, args.drillsDir), io.err)
  const inventory = formatInventoryFlag(path)
  let overdueCount = 0
  for (const file of files) {
    rememberInventoryFlag(file, inventory, io.cwd)
    const { drill, playbook } = await loadValidDrill(file, io)
    if (drill.cadenceDays === undefined) {
      io.out(`${drill.name}: no cadence\n`)
      continue
    }
    const reports = buildDrillReportsForCluster(playbook.topology.hosts, drills)
    const days = countDaysSinceLastCompletedDrill(drill.name, reports, countedModes, io.clock.now())
    const isLate = days === undefined || days > drill.cadenceDays
    if (isLate) overdueCount += 1
    const when =
      days === undefined ? `never carried out (${countedModes.join(' or ')})` : `${Math.floor(days)} days ago`
    io.out(`${drill.name}: ${when}, every ${drill.cadenceDays} days: ${isLate ? 'OVERDUE' : 'in time'}\n`)
  }
  return overdueCount > 0 ? exits.unsteady : exits.ok
}
