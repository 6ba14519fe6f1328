import type * as Cel from '@marcbachmann/cel-js'
import type * as Liquid from 'liquidjs'
import type * as Re2 from 're2js'
import type * as Unbash from 'unbash'
import type { Plan, Step } from '../../plan/step.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import { CONDITION_FACT, COMPUTED_FACT } from './data.ts'
import { listStackScriptsToParse } from './stackScripts.ts'
import { listStepEntries, listGroupEntries, listActions } from '../entries.ts'
import { PASSIVE_STEP_KINDS } from '../../plan/actionKinds.ts'

/** The interpreters that user-defined steps may need. They are slow to load, so each is imported only on demand. */
export interface StepTools {
  readonly cel: typeof Cel
  readonly liquid: typeof Liquid
  /** Regular expressions for `matches` and for edits of files. RE2 runs in linear time for any pattern. */
  readonly re2js: typeof Re2
  /** The parser of shell scripts. */
  readonly unbash: typeof Unbash
}

let loaded: { -readonly [name in keyof StepTools]?: StepTools[name] } | undefined

export async function loadStepTools(): Promise<void> {
  await loadInterpreters({ needsCel: true, needsLiquid: true, needsRe2: true, needsUnbash: true })
}

/** Loads the interpreters that a playbook needs. Await this before checking or compiling a playbook with `steps`. */
export async function loadInterpretersForPlaybook(topology: Topology): Promise<void> {
  const { steps = [], vars, hostVars, services } = topology
  const specs = [...listGroupEntries(steps), ...listStepEntries(steps)].map(({ spec }) => spec)
  const needsCel = specs.some(hasExpression) || JSON.stringify([vars, hostVars, services]).includes('${{')
  const needsLiquid = specs.some(({ actions }) => actions.some(({ kind }) => kind === 'template'))
  const mayCallRegexFunction = /matches|Match/.test(JSON.stringify([steps, vars, hostVars, services]))
  const needsRe2 = mayCallRegexFunction || specs.some(hasEditAction)
  const hasStackScripts = listStackScriptsToParse(topology.stacks).length > 0
  // Load the shell parser whenever the playbook has expressions, because an expression can produce a step with a shell script.
  const needsUnbash =
    hasStackScripts || needsCel || services !== undefined || /"shell"|"cron"/.test(JSON.stringify(steps))
  await loadInterpreters({ needsCel, needsLiquid, needsRe2, needsUnbash })
}

export async function loadToolsToRun({ steps }: Pick<Plan, 'steps'>): Promise<void> {
  const needsExpressions = ({ kind, goal, onlyFor = [], run, loop }: Step): boolean =>
    loop !== undefined ||
    [...goal, ...onlyFor].some(({ fact }) => fact === CONDITION_FACT) ||
    (PASSIVE_STEP_KINDS.includes(kind) && JSON.stringify(run).includes(COMPUTED_FACT))
  if (steps.some(needsExpressions)) await loadStepTools()
}

async function loadInterpreters({
  needsCel = false,
  needsLiquid = false,
  needsRe2 = false,
  needsUnbash = false,
}): Promise<void> {
  const interpreters = (loaded ??= {})
  if (needsCel) interpreters.cel ??= await import('@marcbachmann/cel-js')
  if (needsLiquid) interpreters.liquid ??= await import('liquidjs')
  if (needsRe2) interpreters.re2js ??= await import('re2js')
  if (needsUnbash) interpreters.unbash ??= await import('unbash')
}

function hasEditAction(spec: StepSpec): boolean {
  return listActions(spec).some(({ kind }) => ['line', 'block', 'replace'].includes(kind))
}

const CEL_SYNTAX = /\$\{\{|\{%-?\s*let\b|\|\s*text\b/

function hasExpression({ when, forEach, whole: computedActions, uses, actions, confirm }: StepSpec): boolean {
  if (when !== undefined || computedActions !== undefined) return true
  if (actions.some(({ kind }) => kind === 'assert')) return true
  return CEL_SYNTAX.test(JSON.stringify([forEach, uses, actions, confirm]))
}

export function hasStepTools(): boolean {
  return loaded !== undefined
}

export function getLoadedInterpreter<Name extends keyof StepTools>(name: Name): StepTools[Name] {
  const tool = loaded?.[name]
  if (tool === undefined)
    throw new Error(`internal error: the interpreter ${name} was used before it was loaded`)
  return tool
}
