import { hash } from 'node:crypto'
import { resolve } from 'node:path'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { packageVersion } from '../../adapters/terminal/package.ts'
import { loadValidDrill } from '../../drills/load.ts'
import { rehearseDrillFaults } from '../../drills/rehearseFailures.ts'
import { renderDrillSummary } from '../../drills/report/formats.ts'
import { renderDrillMarkdown } from '../../drills/report/markdown.ts'
import { buildDrillReport } from '../../drills/report/report.ts'
import { isRehearsalClean, type RehearsalResult, summarizeRehearsal } from '../../plan/rehearsed.ts'
import { readFileKind } from '../../playbook/read.ts'
import { escapeMarkdown } from '../../views/markdownText.ts'
import { createRehearsalProgressPrinter } from '../../workflow/plans/rehearsal.ts'
import { plan, type PlanArgs } from './plan.ts'

export interface RehearseArgs extends Pick<PlanArgs, 'file' | 'after' | 'faults' | 'pairs' | 'out'> {
  readonly seed: number
  readonly format: 'text' | 'md' | 'json'
}

/** Default number of simulated runs with two injected failures. Lower for drills, which are slow to simulate. */
const DEFAULT_PAIRS = { plan: 40, drill: 10 } as const
const DRILL_FAULTS = 40

/** Runs a plan or drill on simulated hosts: first without failures, then with single failures and pairs of failures. */
export async function rehearsePlaybookOrDrill(args: RehearseArgs, io: Io): Promise<number> {
  if (readFileKind(resolve(io.cwd, args.file)) === 'drill') return runDrillRehearsal(args, io)
  const pairs = args.pairs ?? DEFAULT_PAIRS.plan
  return plan({ ...args, pairs, offline: true, rehearse: true, detailedExitcode: false }, io)
}

async function runDrillRehearsal(args: RehearseArgs, io: Io): Promise<number> {
  for (const flag of ['after', 'out'] as const)
    if (args[flag] !== undefined)
      throw new CommandError(
        'usage',
        `a drill takes no --${flag}`,
        'a drill always starts from its applied playbook, and runs several plans',
      )
  const loaded = await loadValidDrill(args.file, io, 'rehearse')
  if (loaded.spare)
    throw new CommandError(
      'usage',
      'a drill on spare hosts has no fault to rehearse',
      `${formatCommand({ verb: 'drill plan', file: args.file })} simulates it`,
    )
  const sampling = {
    most: args.faults ?? DRILL_FAULTS,
    pairs: args.pairs ?? DEFAULT_PAIRS.drill,
    seed: args.seed,
    tell: createRehearsalProgressPrinter(io),
  }
  const { events, rehearsed } = await rehearseDrillFaults(loaded, sampling, io)
  const journal = hash('sha256', JSON.stringify(events))
  const { drill, identity, playbook } = loaded
  const source = { id: 'rehearsal', tool: packageVersion(), journal, drill, identity }
  const report = buildDrillReport({ ...source, hosts: playbook.topology.hosts }, events)
  if (args.format === 'json') io.out(`${JSON.stringify({ ...report, rehearsed }, null, 1)}\n`)
  else if (args.format === 'md')
    io.out(`${renderDrillMarkdown(report)}\n${formatRehearsalMarkdown(rehearsed)}`)
  else io.out(`${renderDrillSummary(report, io.outStyle)}${formatRehearsalText(rehearsed)}`)
  if (!isRehearsalClean(rehearsed))
    throw new CommandError(
      'refused',
      `the drill did not pass its rehearsal: a fault stayed active in ${rehearsed.stuck.length} of the simulated runs`,
      'this is a bug in runbook; please report it with the drill',
    )
  if (report.outcome !== 'done')
    throw new CommandError('failed', `the drill did not finish: ${report.outcomeDetail ?? report.outcome}`)
  io.err(`next: ${formatCommand({ verb: 'drill plan', file: args.file })}\n`)
  return report.objectives.some(({ met }) => met === false) ? exits.unsteady : exits.ok
}

function formatRehearsalText(rehearsed: RehearsalResult): string {
  return [summarizeRehearsal(rehearsed), ...rehearsed.stuck.map(fault => `  ${fault}`), ''].join('\n')
}

function formatRehearsalMarkdown(rehearsal: RehearsalResult): string {
  const unrecoverableFailureList = rehearsal.stuck.map(failure => `\n- ${escapeMarkdown(failure)}`).join('')
  const summary = `## With failures\n\n${escapeMarkdown(summarizeRehearsal(rehearsal))}\n`
  return unrecoverableFailureList === '' ? summary : `${summary}${unrecoverableFailureList}\n`
}
