import { products } from '../../catalog/index.ts'
import { diagnosticsJson, hasErrors } from '../../playbook/diagnostic.ts'
import { countLine, renderDiagnostics } from '../../playbook/frame.ts'
import { noPaint } from '../../views/layout.ts'
import { checkText } from '../../workflow/reach/load.ts'
import { offline } from '../../workflow/reach/survey.ts'
import { render, toSave } from '../../workflow/review/planFile.ts'
import { exits } from '../../workflow/terminal/exit.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import { RUNS_DIR } from '../../workflow/terminal/options.ts'
import { drillHistory, drillReportVerb } from '../verbs/drillLook.ts'
import { explain } from '../verbs/explain.ts'
import { history } from '../verbs/history.ts'
import { plan } from '../verbs/plan.ts'
import { status } from '../verbs/status.ts'
import { validate } from '../verbs/validate.ts'

/** What an assistant gave; only texts, and none that the tool does not name. */
export type Given = { readonly [name: string]: string }

/** One thing that an assistant may ask for. All of them only look. */
export interface Tool {
  readonly name: string
  readonly does: string
  /** What it takes, each a text. */
  readonly takes: { readonly [name: string]: string }
  readonly needs?: readonly string[]
  readonly answer: (given: Given, io: Io) => Promise<number> | number
}

const PLAYBOOK = 'One of the playbooks that this server was started with, as `playbooks` names it'
const TEXT =
  'In place of `playbook`: the text of a playbook. No host is asked, and files that it names are not read'
const drillsDir = '.runbook/drills'

export const tools: readonly Tool[] = [
  {
    name: 'validate',
    does: 'Everything that is wrong with a playbook, each with its place, reason and way out',
    takes: { playbook: PLAYBOOK, text: TEXT },
    async answer({ playbook, text }, io) {
      if (text === undefined) return validate({ file: playbook ?? '', json: false }, io)
      const { diagnostics } = await checkText(text)
      io.out(diagnostics.length > 0 ? renderDiagnostics(diagnostics, false) : countLine(diagnostics))
      return hasErrors(diagnostics) ? exits.invalid : exits.ok
    },
  },
  {
    name: 'plan',
    does: 'What `runbook apply` would do now. The hosts of a playbook are only read; a text is planned for bare hosts',
    takes: { playbook: PLAYBOOK, text: TEXT },
    async answer({ playbook, text }, io) {
      if (text === undefined)
        return plan({ file: playbook ?? '', format: 'md', offline: false, detailedExitcode: false }, io)
      const { diagnostics, topology, digest } = await checkText(text)
      if (topology === undefined || digest === undefined) {
        io.out(JSON.stringify(diagnosticsJson(diagnostics)))
        return exits.invalid
      }
      const common = { file: 'text', path: 'text', folder: '.', set: [], without: [] }
      const place = (findings: Parameters<typeof toSave>[1]['findings']) =>
        findings.map(finding => ({ finding }))
      const saved = toSave(
        { ...common, topology, digest, place },
        offline(topology, digest, products),
        'offline',
      )
      io.out(await render(saved, 'md', noPaint))
      return exits.ok
    },
  },
  {
    name: 'status',
    does: 'How a cluster is now: health, versions, majorities, ends of certificates and support, differences from its playbook',
    takes: { playbook: PLAYBOOK },
    needs: ['playbook'],
    answer: ({ playbook = '' }, io) => status({ file: playbook, json: false, withoutPush: true }, io),
  },
  {
    name: 'explain',
    does: 'The page of a finding (RB0312), a kind of step (dtr.join) or a fact (docker.node)',
    takes: { what: 'Code, kind or fact' },
    needs: ['what'],
    answer: ({ what = '' }, io) => explain({ what }, io),
  },
  {
    name: 'runs',
    does: 'The runs of this folder, or those that the hosts of a playbook remember: outcome and number of changes',
    takes: { playbook: PLAYBOOK },
    answer: ({ playbook }, io) =>
      history({ ...(playbook !== undefined && { file: playbook }), runsDir: RUNS_DIR, json: false }, io),
  },
  {
    name: 'drills',
    does: 'The disaster-recovery drills that were carried out from this folder, with their measured recovery times',
    takes: {},
    answer: (_, io) => drillHistory({ drillsDir, json: false }, io),
  },
  {
    name: 'drill_report',
    does: 'The whole report of a drill',
    takes: { drill: 'Its id, as `drills` names it; the newest without' },
    answer: ({ drill }, io) =>
      drillReportVerb({ ...(drill !== undefined && { drill }), format: 'md', sign: false, drillsDir }, io),
  },
]
