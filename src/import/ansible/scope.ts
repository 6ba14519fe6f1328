import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'
import { isDeferred } from '../../steps/language/data.ts'
import { type CelValue, getJsonKind, type ValueKind } from './celValue.ts'
import { resolveName } from './names.ts'
import type { Sample, Situation, VariableMap } from './samples.ts'
import type { PlaybookFiles } from './task.ts'
import type { PlaybookVariables } from './variables.ts'

/** Maximum number of host and loop item combinations to evaluate. Bounds the work for large inventories and long loops. */
const MAX_SITUATIONS = 500

interface ScopeFields {
  readonly store: PlaybookVariables
  readonly files: PlaybookFiles
  readonly role?: string
  /** Unconverted variables in Ansible's order of precedence. The inventory comes between `defaults` and `vars`. */
  readonly defaults: VariableMap
  readonly vars: VariableMap
  /** Parameters of a role or an include, which take precedence over `include_vars` and `set_fact`. */
  readonly params: VariableMap
  /** Variables of loops around the task. */
  readonly loopVars: ReadonlyMap<string, CelValue | string>
  /** Local variables of a template or an expression. They are not visible in the definitions of other variables. */
  readonly locals: ReadonlyMap<string, CelValue>
  /** Names whose definitions are being converted, outermost first. */
  readonly resolving: readonly string[]
  readonly situations: readonly Situation[]
  /** False inside a condition that may be false. An undefined variable is not necessarily an error there. */
  readonly isCertain: boolean
}

/** The variables that are visible to an Ansible expression at one position in a playbook. Immutable. */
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

  /** Returns the distinct values of the expression, evaluated with the inventory's current variables. */
  listValues(cel: string): readonly Json[] {
    const values = this.sample(cel).flatMap(({ value }) => (value === undefined ? [] : [value]))
    return [...new Map(values.map(value => [JSON.stringify(value), value]))]
      .filter(([text]) => !text.includes(BLANK_KEY))
      .map(([, value]) => value)
  }

  /** Returns the value's static type. Without one, returns the type that it has on all hosts with the current variables. */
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

  /** True if the condition is known to be false for some host, operating system or loop item, or if the loop is empty. */
  mayBeFalse(condition: string): boolean {
    return condition !== 'true' && this.sample(condition).some(({ value }) => value !== true)
  }

  /**
   * Returns a scope limited to the hosts and loop items for which the condition may hold.
   * If there are none, keeps them all.
   */
  where(condition: string): Scope {
    if (condition === 'true') return this
    const samples = this.sample(condition)
    const possible = samples.filter(({ value }) => value !== false).map(({ situation }) => situation)
    return this.with({
      isCertain: this.fields.isCertain && samples.every(({ value }) => value === true),
      ...(possible.length > 0 && { situations: possible }),
    })
  }

  /**
   * Returns a scope in which `variable` has the value of the expression.
   * With `isLoop`, the variable takes each item of the list in turn.
   * An empty list gets one dummy item.
   */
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

/**
 * Key of the dummy item for a currently empty list, which lets defaults such as `item.state | default('present')`
 * be evaluated.
 */
const BLANK_KEY = 'item-of-an-empty-list'
const BLANK_ITEM: Json = { [BLANK_KEY]: null }

export function listLoopItems(value: Json | undefined): readonly Json[] {
  if (Array.isArray(value)) return value as readonly Json[]
  return isObject(value) ? Object.entries(value).map(([key, member]) => ({ key, value: member })) : []
}
