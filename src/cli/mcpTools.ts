import { exits } from '../adapters/terminal/exit.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { RUNS_DIR } from '../adapters/terminal/options.ts'
import { formatInventoryFlag } from '../adapters/terminal/inventoryFlag.ts'
import { diagnosticsToJson, hasErrors } from '../playbook/diagnostic.ts'
import { formatDiagnosticCounts, renderDiagnostics } from '../playbook/renderDiagnostics.ts'
import { products } from '../procedures/catalog/products.ts'
import { plainStyle } from '../views/layout.ts'
import { renderPlan, buildSavedPlan } from '../workflow/plans/planFile.ts'
import { checkPlaybookText } from '../workflow/observe/load.ts'
import { compilePlanOffline } from '../workflow/observe/observation.ts'
import { drillHistory, drillReportCommand } from './commands/drillReports.ts'
import { explain } from './commands/explain.ts'
import { history } from './commands/history.ts'
import { plan } from './commands/plan.ts'
import { status } from './commands/status.ts'
import { validate } from './commands/validate.ts'

export type ToolArguments = { readonly [name: string]: string }

export interface Tool {
  readonly name: string
  readonly description: string
  /** Descriptions of the tool's string parameters, by name. */
  readonly parameters: { readonly [name: string]: string }
  readonly requiredParameters?: readonly string[]
  readonly answer: (given: ToolArguments, io: Io) => Promise<number> | number
}

const PLAYBOOK = 'One of the playbooks that this server was started with, as `playbooks` names it'
const TEXT =
  'The text of a playbook, instead of `playbook`. No host is contacted, and files that the text names are not read'
const drillsDir = '.runbook/drills'

export const mcpTools: readonly Tool[] = [
  {
    name: 'validate',
    description: 'Lists all problems in a playbook, each with its location, cause and fix',
    parameters: { playbook: PLAYBOOK, text: TEXT },
    async answer({ playbook, text }, io) {
      const inventory = playbook && formatInventoryFlag(playbook)
      if (text === undefined)
        return validate({ file: playbook ?? '', json: false, ...(inventory && { inventory }) }, io)
      const { diagnostics } = await checkPlaybookText(text)
      io.out(
        diagnostics.length > 0 ? renderDiagnostics(diagnostics, false) : formatDiagnosticCounts(diagnostics),
      )
      return hasErrors(diagnostics) ? exits.invalid : exits.ok
    },
  },
  {
    name: 'plan',
    description:
      'Shows what `runbook apply` would do now, without changing any host. If the playbook is passed as text, the plan assumes that nothing is installed yet',
    parameters: {
      playbook: PLAYBOOK,
      text: TEXT,
      commands:
        "The number of a step, to see all its commands; or 'all'. By default only the playbook's own commands are shown",
    },
    async answer({ playbook, text, commands }, io) {
      const view =
        commands === undefined || commands === 'all'
          ? { format: 'md' as const, commands: commands === 'all' }
          : { format: 'text' as const, step: Number(commands) }
      if (text === undefined)
        return plan({ file: playbook ?? '', ...view, offline: false, detailedExitcode: false }, io)
      const { diagnostics, topology, digest } = await checkPlaybookText(text)
      if (topology === undefined || digest === undefined) {
        io.out(JSON.stringify(diagnosticsToJson(diagnostics)))
        return exits.invalid
      }
      const common = { file: 'text', path: 'text', folder: '.', set: [], without: [] }
      const place = (findings: Parameters<typeof buildSavedPlan>[1]['findings']) =>
        findings.map(finding => ({ finding }))
      const saved = buildSavedPlan(
        { ...common, topology, digest, place },
        compilePlanOffline(topology, digest, products),
        'offline',
      )
      io.out(await renderPlan(saved, view.format, plainStyle, view))
      return exits.ok
    },
  },
  {
    name: 'status',
    description:
      'Shows the current state of a cluster: health, versions, quorums, certificate expiry, end of support, and drift from the playbook',
    parameters: { playbook: PLAYBOOK },
    requiredParameters: ['playbook'],
    answer: ({ playbook = '' }, io) =>
      status({ file: playbook, json: false, verbose: true, withoutPush: true }, io),
  },
  {
    name: 'explain',
    description:
      'Shows the documentation of a finding code (RB0312), a step kind (dtr.join) or a fact (docker.node)',
    parameters: { what: 'Code, kind or fact' },
    requiredParameters: ['what'],
    answer: ({ what = '' }, io) => explain({ what }, io),
  },
  {
    name: 'runs',
    description:
      'Lists past runs with their outcome and number of changes, from the local folder or from the audit logs on the hosts of a playbook',
    parameters: { playbook: PLAYBOOK },
    answer: ({ playbook }, io) =>
      history({ ...(playbook !== undefined && { file: playbook }), runsDir: RUNS_DIR, json: false }, io),
  },
  {
    name: 'drills',
    description:
      'Lists the disaster-recovery drills that were run from this folder, with their measured recovery times',
    parameters: {},
    answer: (_, io) => drillHistory({ drillsDir, json: false }, io),
  },
  {
    name: 'drill_report',
    description: 'Shows the full report of one disaster-recovery drill',
    parameters: { drill: 'The id of a drill, as listed by `drills`; defaults to the newest' },
    answer: ({ drill }, io) =>
      drillReportCommand({ ...(drill !== undefined && { drill }), format: 'md', sign: false, drillsDir }, io),
  },
]
