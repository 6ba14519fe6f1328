import type { Json } from '../../plan/step.ts'
import { StepError, UndecidedError } from '../../steps/errors.ts'
import { type Data, fromCel } from '../../steps/language/data.ts'
import { evaluateInTemplate, getUntypedLanguage } from '../../steps/language/expression.ts'
import type { HostView, Scope } from '../../steps/language/scope.ts'
import { fromPlaybookValue } from './celValue.ts'
import { SAMPLE_SYSTEMS, type SampleSystem } from './systems.ts'

export type VariableMap = { readonly [name: string]: Json }

export interface SampleHost {
  readonly view: HostView
  /** The converted variables of the host and its groups. */
  readonly vars: VariableMap
}

/** One combination of host, operating system and loop items for which the importer evaluates expressions. */
export interface SampleContext {
  readonly host: SampleHost
  readonly system?: SampleSystem
  readonly locals: VariableMap
}

/** An expression's value for one host and loop item. Undefined if evaluation fails or needs the real host. */
export interface Sample {
  readonly situation: SampleContext
  readonly value: Json | undefined
}

/** True if the expression reads facts about the host, and was therefore evaluated against a mock operating system. */
export const dependsOnHostOs = ({ situation }: Sample): boolean => situation.system !== undefined

/** Evaluates CEL expressions against the Ansible inventory at import time, to learn their types and possible values. */
export class Sampler {
  readonly #vars: VariableMap
  readonly #hosts: readonly HostView[]
  readonly #roles: Scope['roles']
  readonly #cache = new Map<SampleHost, Map<SampleSystem | undefined, Map<string, Data>>>()

  constructor(vars: VariableMap, hosts: readonly SampleHost[], roles: Scope['roles']) {
    this.#vars = vars
    this.#hosts = hosts.map(({ view, vars: hostVars }) => ({ ...view, vars: { ...vars, ...hostVars } }))
    this.#roles = roles
  }

  /** Evaluates an expression per host and loop item. If it depends on the operating system, every supported one is tried. */
  sample(cel: string, situations: readonly SampleContext[]): readonly Sample[] {
    return situations.flatMap(situation => {
      try {
        return [{ situation, value: this.#evaluate(cel, situation) as Json }]
      } catch (error) {
        if (error instanceof StepError) return [{ situation, value: undefined }]
        if (!(error instanceof UndecidedError)) throw error
        const onEverySystem = SAMPLE_SYSTEMS.map(system => ({ ...situation, system }))
        return this.sample(cel, onEverySystem)
      }
    })
  }

  #evaluate(cel: string, situation: SampleContext, depth = 0): Data {
    const { host, system, locals } = situation
    if (depth > 50) throw new StepError('RB0930', [], 'variables refer to each other in a loop')
    if (system === undefined && cel.includes('facts.ansible_'))
      throw new UndecidedError('the value depends on a fact from the host')
    const bySystem = this.#cache.getOrInsertComputed(host, () => new Map())
    const valueCache = bySystem.getOrInsertComputed(system, () => new Map<string, Data>())
    const vars: { [name: string]: Data } = {}
    for (const [, name = ''] of cel.matchAll(/\bvars\.\??(\w+)/g)) {
      const raw = Object.hasOwn(host.vars, name) ? host.vars[name] : this.#vars[name]
      if (raw === undefined || raw === null) continue
      vars[name] = valueCache.getOrInsertComputed(name, () => this.#fill(raw, situation, depth + 1))
    }
    const scope: Scope = {
      host: host.view,
      machine: system?.machine,
      facts: system?.facts ?? {},
      vars,
      hosts: this.#hosts,
      roles: this.#roles,
    }
    const hasLocals = Object.keys(locals).length > 0
    const result = hasLocals
      ? evaluateInTemplate(cel, scope, name => locals[name])
      : getUntypedLanguage().evaluate(cel, scope)
    return fromCel(result, cel, [])
  }

  #fill(value: Json, situation: SampleContext, depth: number): Data {
    if (typeof value === 'string')
      return value.includes('${{') ? this.#evaluate(fromPlaybookValue(value).cel, situation, depth) : value
    if (typeof value !== 'object' || value === null) return value
    if (Array.isArray(value)) return value.map(item => this.#fill(item as Json, situation, depth))
    return Object.fromEntries(
      Object.entries(value).map(([key, item]) => [key, this.#fill(item, situation, depth)]),
    )
  }
}
