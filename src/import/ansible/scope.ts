import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'
import { isDeferred } from '../../steps/language/data.ts'
import type { Importance } from '../outcome.ts'
import { type CelValue, getJsonKind, type ValueKind, fromPlaybookValue, stringifyValue } from './celValue.ts'
import { translateVariableReference } from './names.ts'
import type { RoleWithVars } from './roles.ts'
import {
  type Sample,
  type SampleContext,
  type SampleHost,
  type VariableMap,
  dependsOnHostOs,
} from './samples.ts'
import type { PlaybookFiles } from './task.ts'
import type { PlaybookVariables, VariableValue } from './variables.ts'

/** Maximum number of host and loop item combinations to evaluate. Bounds the work for large inventories and long loops. */
const MAX_SITUATIONS = 500

interface ScopeFields {
  readonly store: PlaybookVariables
  readonly files: PlaybookFiles
  /** The current Ansible play. `becomesRoot` tells whether it gathers facts as root (true) or as the SSH user (false). */
  readonly play?: {
    readonly hosts?: readonly string[]
    /**
     * The hosts that are being converted, sorted by the play's `order`.
     * With a list such as `serial: [1, 5]`, the hosts of each batch size are converted separately.
     */
    readonly targets?: readonly string[]
    readonly roles?: readonly string[]
    readonly becomesRoot?: boolean
  }
  readonly role?: string
  /** The Ansible roles that are currently being converted, from the outermost role to the current role. */
  readonly roleChain?: readonly RoleWithVars[]
  /** The role defaults and variables as they were before the outermost role was entered. */
  readonly beforeRoles?: Pick<ScopeFields, 'defaults' | 'vars'>
  /** Ansible role defaults, not yet converted. The inventory overrides them, and `vars` overrides the inventory. */
  readonly defaults: VariableMap
  readonly vars: VariableMap
  /** The variables of blocks and tasks. They are tracked separately, because they override the variables of an included role. */
  readonly taskVars: VariableMap
  /** Parameters of a role or an include, which take precedence over `include_vars` and `set_fact`. */
  readonly params: VariableMap
  readonly paramsBySource: { readonly roleParams: VariableMap; readonly includeParams: VariableMap }
  readonly loopVars: ReadonlyMap<string, VariableValue>
  /** Local variables of a template or an expression. They are not visible in the definitions of other variables. */
  readonly locals: ReadonlyMap<string, CelValue>
  /** The Ansible variables whose definitions are being converted, outermost first. Used to detect circular references. */
  readonly resolving: readonly string[]
  readonly situations: readonly SampleContext[]
  /** True if no enclosing condition can skip the expression. Any undefined variable in it is then a required input. */
  readonly isUnconditional: boolean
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
      taskVars: {},
      params: {},
      paramsBySource: { roleParams: {}, includeParams: {} },
      loopVars: new Map(),
      locals: new Map(),
      resolving: [],
    }
    return new Scope({ store, files, situations, isUnconditional: true, ...empty })
  }

  with(changes: Partial<ScopeFields>): Scope {
    return new Scope({ ...this.fields, ...changes })
  }

  withLocal(name: string, value: CelValue): Scope {
    return this.with({ locals: new Map(this.fields.locals).set(name, value) })
  }

  resolve(name: string): CelValue {
    return translateVariableReference(name, this)
  }

  /** Warns the user that the converted task behaves differently from Ansible. */
  warn(text: string, weight: Importance = 'detail'): void {
    this.fields.store.differences.push({ text, weight })
  }

  /** Warns of a serious difference from Ansible, which may change the commands that run, or their hosts, user or values. */
  warnOutcomeMayDiffer(text: string): void {
    this.warn(text, 'differs')
  }

  /** Reports a difference from Ansible that matters only on unusual hosts, for example where an edited file is a symlink. */
  warnOfRareCase(text: string): void {
    this.warn(text, 'rare')
  }

  evaluatePerHost(cel: string): readonly Sample[] {
    return this.fields.store.sampler.sample(cel, this.fields.situations)
  }

  /** Returns the distinct values of the expression, evaluated with the inventory's current variables. */
  listValues(cel: string): readonly Json[] {
    const values = this.evaluatePerHost(cel).flatMap(({ value }) => (value === undefined ? [] : [value]))
    return [...new Map(values.map(value => [JSON.stringify(value), value]))]
      .filter(([text]) => !text.includes(BLANK_KEY))
      .map(([, value]) => value)
  }

  listTexts(cel: string): readonly string[] {
    return this.listValues(cel).map(stringifyValue)
  }

  /** Returns the expression's value if it is the same on all hosts. Returns undefined if the value differs or is unknown. */
  evaluateIfSameEverywhere(cel: string): Json | undefined {
    const [value, ...others] = this.listValues(cel)
    return others.length === 0 ? value : undefined
  }

  isKnownFromInventory(cel: string): boolean {
    return this.evaluatePerHost(cel).every(sample => sample.value !== undefined && !dependsOnHostOs(sample))
  }

  /** Returns the distinct values that a playbook value with `${{ … }}` expressions takes on the inventory's hosts. */
  listValuesOf(playbookValue: Json): readonly Json[] {
    return this.listValues(fromPlaybookValue(playbookValue).cel)
  }

  listTextsOf(playbookValue: Json): readonly string[] {
    return this.listValuesOf(playbookValue).map(stringifyValue)
  }

  listWordsOf(words: readonly string[]): readonly string[] {
    return this.listValuesOf(words).flat(2).map(stringifyValue)
  }

  mayMatch(playbookText: string, pattern: RegExp): boolean {
    return this.listTextsOf(playbookText).some(text => pattern.test(text))
  }

  readFile(name: string, kind: 'files' | 'templates'): string | undefined {
    const { files, role } = this.fields
    const file = files.find(name, kind, role)
    return file && files.read(file.path)
  }

  onAllHosts(): Scope {
    return this.with({ situations: this.fields.store.hosts.map(host => ({ host, locals: {} })) })
  }

  onHost(host: SampleHost): Scope {
    return this.with({ situations: [{ host, locals: {} }] })
  }

  /** Returns the expression's type. If it is not known statically, it is inferred from the inventory's values. */
  kindOf(value: CelValue): ValueKind | undefined {
    if (value.kind !== undefined || value.constant === null) return value.kind
    const nullMeansUndefined = value.optional === undefined && value.definedIf !== undefined
    const kinds = this.evaluatePerHost(value.cel).flatMap(({ value: sample }) => {
      if (sample === undefined || sample === BLANK_ITEM || (sample === null && nullMeansUndefined)) return []
      return [isDeferred(sample) ? 'text' : getJsonKind(sample)]
    })
    return new Set(kinds).size === 1 ? kinds[0] : undefined
  }

  /** Returns true unless the condition is known to hold for every host, operating system and loop item. */
  mayBeFalse(condition: string): boolean {
    return condition !== 'true' && this.evaluatePerHost(condition).some(({ value }) => value !== true)
  }

  isAlwaysFalse(condition: string): boolean {
    return this.evaluatePerHost(condition).every(({ value }) => value === false)
  }

  /** Narrows the scope to the hosts and loop items that may satisfy the condition. The scope is never narrowed to nothing. */
  assuming(condition: string): Scope {
    if (condition === 'true') return this
    const samples = this.evaluatePerHost(condition)
    const possible = samples.filter(({ value }) => value !== false).map(({ situation }) => situation)
    return this.with({
      isUnconditional: this.fields.isUnconditional && samples.every(({ value }) => value === true),
      ...(possible.length > 0 && { situations: possible }),
    })
  }

  bindToValue(variable: string, cel: string): Scope {
    const situations = this.evaluatePerHost(cel).map(({ situation, value }) =>
      withLocalValue(situation, variable, value),
    )
    return this.with({ situations })
  }

  bindToEachItem(variable: string, listCel: string): Scope {
    const situations = this.evaluatePerHost(listCel).flatMap(({ situation, value }) =>
      listLoopItems(value).map(item => withLocalValue(situation, variable, item)),
    )
    if (situations.length > 0) return this.with({ situations: situations.slice(0, MAX_SITUATIONS) })
    const withDummyItem = this.fields.situations.map(situation =>
      withLocalValue(situation, variable, BLANK_ITEM),
    )
    return this.with({ isUnconditional: false, situations: withDummyItem })
  }
}

function withLocalValue(situation: SampleContext, variable: string, value: Json | undefined): SampleContext {
  return value === undefined
    ? situation
    : { ...situation, locals: { ...situation.locals, [variable]: value } }
}

/** An empty list gets one dummy item with this key, so that the loop body's expressions can still be evaluated. */
const BLANK_KEY = 'item-of-an-empty-list'
const BLANK_ITEM: Json = { [BLANK_KEY]: null }

export function listLoopItems(value: Json | undefined): readonly Json[] {
  if (Array.isArray(value)) return value as readonly Json[]
  return isObject(value) ? Object.entries(value).map(([key, member]) => ({ key, value: member })) : []
}
