import type * as Cel from '@marcbachmann/cel-js'
import type * as Liquid from 'liquidjs'
import type * as Re2 from 're2js'
import type { Plan } from '../../plan/step.ts'
import type { StepSpec } from '../../playbook/steps.ts'
import type { Topology } from '../../playbook/topology.ts'
import { CONDITION_FACT } from './data.ts'
import { listStepEntries, listGroupEntries } from '../entries.ts'

/** The interpreters that user-defined steps may need. They are slow to load, so each is imported only on demand. */
export interface StepTools {
  readonly cel: typeof Cel
  readonly liquid: typeof Liquid
  /** Regular expressions for `matches` and for edits of files. RE2 runs in linear time for any pattern. */
  readonly re2js: typeof Re2
}

let loaded: { -readonly [name in keyof StepTools]?: StepTools[name] } | undefined

export async function loadStepTools(): Promise<void> {
  await loadInterpreters(true, true, true)
}

/** Loads the interpreters that a playbook needs. Await this before checking or compiling a playbook with `steps`. */
export async function loadToolsFor({ steps = [], vars, hostVars }: Topology): Promise<void> {
  const specs = [...listGroupEntries(steps), ...listStepEntries(steps)].map(({ spec }) => spec)
  await loadInterpreters(
    specs.some(hasExpression) || JSON.stringify([vars, hostVars]).includes('${{'),
    specs.some(({ actions }) => actions.some(({ kind }) => kind === 'template')),
    /matches|Match/.test(JSON.stringify([steps, vars, hostVars])) || specs.some(hasEditAction),
  )
}

/** Loads the interpreters if the plan has conditions that are evaluated at run time. */
export async function loadToolsToRun({ steps }: Pick<Plan, 'steps'>): Promise<void> {
  if (steps.some(({ onlyFor }) => onlyFor?.some(({ fact }) => fact === CONDITION_FACT))) await loadStepTools()
}

async function loadInterpreters(cel: boolean, liquid: boolean, re2js: boolean): Promise<void> {
  const tools = (loaded ??= {})
  if (cel) tools.cel ??= await import('@marcbachmann/cel-js')
  if (liquid) tools.liquid ??= await import('liquidjs')
  if (re2js) tools.re2js ??= await import('re2js')
}

function hasEditAction({ actions, whole = [] }: StepSpec): boolean {
  return [...actions, ...whole].some(({ kind }) => ['line', 'block', 'replace'].includes(kind))
}

function hasExpression({ when, forEach, whole, uses, actions }: StepSpec): boolean {
  return (
    when !== undefined ||
    whole !== undefined ||
    /\$\{\{|\{%-?\s*let\b|\|\s*text\b/.test(JSON.stringify([forEach, uses, actions]))
  )
}

/** True once one of the load functions has been called. */
export function hasStepTools(): boolean {
  return loaded !== undefined
}

/** @throws Error if the interpreter was not loaded, which is a bug in the caller */
export function getStepTool<Name extends keyof StepTools>(name: Name): StepTools[Name] {
  const tool = loaded?.[name]
  if (tool === undefined) throw new Error(`these steps need ${name}, and it was not loaded`)
  return tool
}
