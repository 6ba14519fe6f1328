import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'
import { isDeferred } from '../../steps/language/data.ts'
import { type CelValue, getJsonKind, type ValueKind } from './celValue.ts'
import { resolveName } from './names.ts'
import type { Sample, Situation, VariableMap } from './samples.ts'
import type { PlaybookFiles } from './task.ts'
import type { PlaybookVariables } from './variables.ts'

/** Bounds the work on large inventories and long loops. */
const MAX_SITUATIONS = 500

interface ScopeFields {
  readonly store: PlaybookVariables
  readonly files: PlaybookFiles
  readonly role?: string
  /** Unconverted variables in Ansible's order of precedence. The inventory comes between `defaults` and `vars`. */
  readonly defaults: VariableMap
  readonly vars: VariableMap
  /** Parameters of a role or an include, which beat `include_vars` and `set_fact`. */
  readonly params: VariableMap
  /** Variables of loops around the task. */
  readonly loopVars: ReadonlyMap<string, CelValue | string>
  /** Variables of a template or an expression, which the definitions of other variables do not see. */
  readonly locals: ReadonlyMap<string, CelValue>
  /** Names whose definitions are being converted, outermost first. */
  readonly resolving: readonly string[]
  readonly situations: readonly Situation[]
  /** False under a condition that may not hold, where an undefined variable may do no harm. */
  readonly isCertain: boolean
}

/** The variables that an Ansible expression sees at one place of a playbook. Immutable. */
export class Scope {
  readonly fields: ScopeFields

  constructor(fields: ScopeFields) {
    this.fields = fields
  }

  static create(store: PlaybookVariables, files: PlaybookFiles): Scope {
    const situations = store.hosts.map(host => ({ host, locals: {} }))
    const empty = {
      defaults: {},
      vars: {},
      params: {},
      loopVars: new Map(),
      locals: new Map(),
      resolving: [],
    }
    return new Scope({ store, files, situations, isCertain: true, ...empty })
  }

  with(changes: Partial<ScopeFields>): Scope {
    return new Scope({ ...this.fields, ...changes })
  }

  withLocal(name: string, value: CelValue): Scope {
    return this.with({ locals: new Map(this.fields.locals).set(name, value) })
  }

  /** @throws UnsupportedError if the variable cannot be translated */
  resolve(name: string): CelValue {
    return resolveName(name, this)
  }

  /** Records a difference from Ansible, for the user to review. */
  remark(text: string): void {
    this.fields.store.differences.push(text)
  }

  sample(cel: string): readonly Sample[] {
    return this.fields.store.sampler.sample(cel, this.fields.situations)
  }

  /** Returns the distinct values that the expression has today. */
  listValues(cel: string): readonly Json[] {
    const values = this.sample(cel).flatMap(({ value }) => (value === undefined ? [] : [value]))
    return [...new Map(values.map(value => [JSON.stringify(value), value]))]
      .filter(([text]) => !text.includes(BLANK_KEY))
      .map(([, value]) => value)
  }

  /** Returns the kind that the value always has, or else the one that it has everywhere today. */
  kindOf(value: CelValue): ValueKind | undefined {
    if (value.kind !== undefined || value.constant === null) return value.kind
    const samples = this.sample(value.cel).flatMap(({ value: sample }) =>
      sample === undefined ||
      sample === BLANK_ITEM ||
      (sample === null && value.optional === undefined && value.definedIf !== undefined)
        ? []
        : [isDeferred(sample) ? 'text' : getJsonKind(sample)],
    )
    return new Set(samples).size === 1 ? samples[0] : undefined
  }

  /** True if the condition is known to be false for some host, system or item, or there is no item. */
  mayBeFalse(condition: string): boolean {
    return condition !== 'true' && this.sample(condition).some(({ value }) => value !== true)
  }

  /** Narrows the situations to those in which the condition may hold. A condition that holds nowhere today keeps them all. */
  where(condition: string): Scope {
    if (condition === 'true') return this
    const samples = this.sample(condition)
    const possible = samples.filter(({ value }) => value !== false).map(({ situation }) => situation)
    return this.with({
      isCertain: this.fields.isCertain && samples.every(({ value }) => value === true),
      ...(possible.length > 0 && { situations: possible }),
    })
  }

  /** Gives each situation a CEL variable: the value, or with `isLoop` each of its items. An empty loop gets a blank item. */
  bind(variable: string, cel: string, isLoop: boolean): Scope {
    const samples = this.sample(cel)
    const assign = ({ situation }: Sample, value: Json | undefined): Situation =>
      value === undefined ? situation : { ...situation, locals: { ...situation.locals, [variable]: value } }
    if (!isLoop) return this.with({ situations: samples.map(sample => assign(sample, sample.value)) })
    const situations = samples.flatMap(sample =>
      listLoopItems(sample.value).map(item => assign(sample, item)),
    )
    return situations.length > 0
      ? this.with({ situations: situations.slice(0, MAX_SITUATIONS) })
      : this.with({
          isCertain: false,
          situations: this.fields.situations.map(situation => assign({ situation, value: null }, BLANK_ITEM)),
        })
  }
}

/** Stands for the items of a list that is empty today, so that defaults such as `item.state | default('present')` are seen. */
const BLANK_KEY = 'item-of-an-empty-list'
const BLANK_ITEM: Json = { [BLANK_KEY]: null }

export function listLoopItems(value: Json | undefined): readonly Json[] {
  if (Array.isArray(value)) return value as readonly Json[]
  return isObject(value) ? Object.entries(value).map(([key, member]) => ({ key, value: member })) : []
}
