import { existsSync, readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { CommandError, exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { getSandbox } from '../../adapters/terminal/sandbox.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import { listMissingHosts } from '../../plan/only.ts'
import { isUndo } from '../../plan/reversible.ts'
import { isSecretInputName } from '../../plan/secretNames.ts'
import { withStartTime } from '../../plan/startTime.ts'
import { hideUrlPasswords } from '../../plan/urlPasswords.ts'
import { escapeForDisplay } from '../../plan/visible.ts'
import { createRedact } from '../../run/redact.ts'
import { renderDocumentHtml, renderDocumentMarkdown, type ReportDocument } from '../../views/document.ts'
import { buildRunDocument, type RunRecord } from '../../views/runReport.ts'
import { redirectResult } from '../../workflow/plans/planFile.ts'
import { isAbandoned } from '../../workflow/runs/abandoned.ts'
import { replayJournal } from '../../workflow/runs/openCommands.ts'
import {
  findReplacingRun,
  getVerb,
  listReplacedRunIds,
  listRunIds,
  loadRun,
  type StoredRun,
} from '../../workflow/runs/runFolder.ts'

interface ReportArgs {
  readonly run?: string
  readonly format: 'auto' | 'md' | 'html'
  readonly out?: string
  readonly runsDir: string
}

/** Prints the report of a run from its folder, without contacting a host or reading a secret. */
export function report(args: ReportArgs, io: Io): number {
  const { run, out } = args
  const formatOfFile = /\.html?$/i.test(out ?? '') ? 'html' : 'md'
  const format = args.format === 'auto' ? formatOfFile : args.format
  const runsDir = resolve(io.cwd, args.runsDir)
  if (run !== undefined && existsSync(resolve(runsDir, '../drills', run, 'drill.json')))
    throw new CommandError('usage', `${run} is a drill`, `runbook drill report ${run} --format ${format}`)
  const stored = loadRun(runsDir, run ?? listRunIds(runsDir).at(-1))
  const record = readRunRecord(stored)
  const document = withTextsMasked(buildRunDocument(record), record)
  redirectResult(out, io).out(
    format === 'html' ? renderDocumentHtml(document) : renderDocumentMarkdown(document),
  )
  return exits.ok
}

function readRunRecord(stored: StoredRun): RunRecord {
  const { at, plan, origin, past } = stored
  const run = replayJournal(stored)
  const values = (origin.set ?? []).map(assignment => {
    const [name = '', ...value] = assignment.split('=')
    return [name, value.join('=')] as const
  })
  const declared = Object.entries(plan.inputs ?? {}).map(([name, value]) => [name, String(value)] as const)
  const scope = [
    ['--inventory', origin.inventory ?? ''],
    ['--only', plan.only?.chosen.join(', ') ?? ''],
    ['--without', listMissingHosts(plan).join(', ')],
  ] as const
  const journal = past.bytes > 0 ? readFileSync(at.journal).subarray(0, past.bytes) : ''
  const isRollback = origin.by === undefined && plan.steps.some(isUndo)
  return {
    verb: isRollback ? 'rollback' : getVerb(origin),
    plan: withStartTime(plan, at.id),
    run,
    events: past.events,
    inputs: [...new Map([...declared, ...values]), ...scope.filter(([, value]) => value !== '')],
    remarks: listRemarks(stored),
    provenance: [
      ['run', at.id],
      ['playbook', `${origin.named}, sha256 ${plan.from.playbook}`],
      ...(origin.reviewed ? [['commit', origin.reviewed.commit] as const] : []),
      ['plan', `sha256 ${run.plan}`],
      ['journal', `sha256 ${sha256Hex(journal)}`],
      ['tool', `runbook ${origin.build ?? origin.tool ?? 'of an unrecorded version'}`],
    ],
  }
}

function listRemarks({ at, origin, past }: StoredRun): readonly string[] {
  const [earlier] = listReplacedRunIds(origin)
  const later = findReplacingRun(at)
  return [
    getSandbox() !== undefined && 'It ran in a sandbox, on simulated hosts.',
    earlier !== undefined && `This run continues, replaces or rolls back the run ${earlier}.`,
    later !== undefined && `The run ${later} has continued, replaced or rolled back this one.`,
    isAbandoned(at) && 'It was abandoned.',
    origin.fetched !== undefined && `This copy of the run was fetched from ${origin.fetched.from}.`,
    past.note !== undefined && `The journal is incomplete: ${past.note}`,
  ].filter(remark => remark !== false)
}

/**
 * Masks sensitive text in a report. Known secrets are already masked in the run's log. But reports are shared with other people,
 * so we also mask what merely looks like a secret, such as a password in a URL.
 */
function withTextsMasked(document: ReportDocument, { inputs }: RunRecord): ReportDocument {
  const redact = createRedact()
  for (const [name, value] of inputs) if (isSecretInputName(name)) redact.add(value)
  const mask = (_: string, value: unknown): unknown =>
    typeof value === 'string' ? escapeForDisplay(hideUrlPasswords(redact.text(value))) : value
  return JSON.parse(JSON.stringify(document), mask) as ReportDocument
}
