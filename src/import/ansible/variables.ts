import { canonicalJson } from '../../plan/canonical.ts'
import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'
import type { Playbook } from '../../playbook/generated/schema.gen.ts'
import type { Importance } from '../outcome.ts'
import { type CelValue, rejectOverlongExpressions } from './celValue.ts'
import { PlaybookFacts } from './facts.ts'
import type { Groups } from './inventory.ts'
import { type SampleHost, Sampler, type VariableMap } from './samples.ts'
import type { Scope } from './scope.ts'
import type { VaultNames, SopsFile } from './vaultFiles.ts'

/** Variables that an `include_vars` task loads. */
export interface IncludedVariables {
  /** CEL condition under which the task runs. */
  readonly when: string
  /** Candidate variable files. The first one whose condition holds is loaded. */
  readonly files: readonly { readonly when: string; readonly name: string; readonly values: VariableMap }[]
  /** True if it is an error when none of the candidate files applies. */
  readonly isRequired: boolean
  /**
   * Set for an entry of `vars_files`: the play's variables at the time when the file was loaded. If a variable has changed since
   * then, the newer value overrides the file.
   */
  readonly playVarsAtLoad?: VariableMap
}

/**
 * Lists the loaded variable files that can determine a variable's value, from lowest to highest precedence.
 * Files from `include_vars` override files from `vars_files`.
 */
export function listVarsIncludesWeakestFirst(
  variableName: string,
  { fields: { store, vars: currentPlayVars } }: Scope,
): readonly IncludedVariables[] {
  const fromVarsFiles = store.varsIncludes.filter(include => !isFromIncludeVarsTask(include))
  const fromIncludeVarsTasks = store.varsIncludes.filter(isFromIncludeVarsTask)
  const wasOverriddenSinceLoad = ({ playVarsAtLoad }: IncludedVariables): boolean =>
    playVarsAtLoad?.[variableName] !== currentPlayVars[variableName]
  return [...fromVarsFiles.filter(include => !wasOverriddenSinceLoad(include)), ...fromIncludeVarsTasks]
}

export const isFromIncludeVarsTask = (layer: IncludedVariables): boolean => layer.playVarsAtLoad === undefined

/** `whyUnusable` completes an error message that begins with the variable's name. */
export type VariableValue = CelValue | { readonly whyUnusable: string }

/** Describes the Ansible variable from which a variable of the generated playbook was made. */
export interface VariableOrigin {
  /** The variable's name without the number that was appended to make it unique, such as `port` for `port_2`. */
  readonly base: string
  readonly kind: 'default' | 'parameter' | 'play' | 'builtin' | 'other'
}

/** Information from the conversion that is needed later to move each Ansible role into a file of its own. */
export interface RoleKnowledge {
  /** Maps the name of each group of steps to the Ansible role that the group came from. */
  readonly roles: ReadonlyMap<string, string>
  readonly origins: ReadonlyMap<string, VariableOrigin>
  /**
   * The literal default values of each Ansible role, by role name. They supply the defaults that the converted steps never read,
   * because the inventory or a role parameter overrides them on all hosts.
   */
  readonly overriddenDefaults: ReadonlyMap<string, VariableMap>
  /** Maps each template's output path to the same path without the number that was appended to make it unique. */
  readonly templateNames: ReadonlyMap<string, string>
}

type ConditionalSetFact = { readonly when: string; readonly valueFromFilesThen: string | undefined }

/** Holds the variables of the generated playbook, and the values that tasks have set so far. */
export class PlaybookVariables {
  readonly playbookVars: { [name: string]: Json }
  readonly hosts: readonly SampleHost[]
  readonly facts: PlaybookFacts
  readonly sampler: Sampler
  /** The inventory's variables as Ansible gives them to each host, not yet converted. They depend on the play's folder. */
  inventory: ReadonlyMap<string, VariableMap>
  groups: Groups = new Map()
  /**
   * True if the Ansible project has no inventory, so that the import has generated example hosts for the groups in `namedGroups`.
   */
  isExample = false
  readonly namedGroups = new Map<string, number>()
  /** Set if all plays run on the machine on which Ansible is started. Holds the name of the host that represents that machine. */
  localHost: string | undefined
  /** For each entry of the current play's `vars_files` that could not be loaded, the reason. */
  readonly missingFiles: string[] = []
  varsIncludes: IncludedVariables[] = []
  /** Variables set by Ansible's `set_fact` and `register`. */
  setByTasks = new Map<string, VariableValue>()
  /**
   * For each value that a conditional `set_fact` has assigned: the task's `when`, and the value that the variable had from
   * variable files at that point. Used to detect that a later file has redefined the variable.
   */
  readonly conditionalSetFacts = new WeakMap<CelValue, ConditionalSetFact>()
  /** Facts that modules such as `getent` have gathered, by their name under `ansible_facts`. */
  readonly gathered = new Map<string, CelValue>()
  /**
   * Variables that are used but never defined. A variable is 'needed' if the user must set it, 'tested' if the playbook guards it
   * with `is defined` or a default, and 'optional' otherwise.
   */
  readonly unsetVariables = new Map<string, 'needed' | 'optional' | 'tested'>()
  /**
   * Undefined variables whose names look like secrets, such as `db_password`. An earlier pass over the playbook has found them.
   */
  unsetSecrets: readonly string[] = []
  /**
   * Inventory variables that some hosts lack, and that a task has used without a role default. These names are reserved, because
   * a default of the same name from another role would define the variable on those hosts.
   */
  readonly undefinedOnSomeHosts = new Set<string>()
  mayBeInVault: VaultNames = () => true
  /** The SOPS-encrypted files that have been loaded so far as replacements for Ansible Vault files. */
  sopsFiles: ReadonlyMap<string, SopsFile> = new Map()
  /** Variables that the playbook uses and that an Ansible Vault file may override. */
  readonly namesTreatedAsSecret = new Set<string>()
  /** When several inventories are imported: the variables that are set on some of their hosts but not on all. */
  unevenNames: ReadonlyMap<string, { readonly isAbsentFromAnInventory: boolean }> = new Map()
  /** The variables of `unevenNames` that one inventory lacks entirely, and that a task has used without a role default. */
  readonly undeclaredNames = new Set<string>()
  /** The variable names seen so far that were set by a play ('play') or passed to a role ('parameter'). */
  readonly givenNames = new Map<string, 'play' | 'parameter'>()
  readonly origins = new Map<string, VariableOrigin>()
  readonly overriddenDefaults = new Map<string, { [name: string]: Json }>()
  /** Differences from Ansible that were found in the current task. */
  differences: { readonly text: string; readonly weight: Importance }[] = []
  readonly #importedInventory: ReadonlyMap<string, VariableMap>
  readonly #inventoryNames: ReadonlySet<string>
  readonly #sopsCollections = new Set<string>()

  constructor(
    { name: playbookName, hosts, roles = {}, vars = {}, ssh }: Playbook,
    inventory: ReadonlyMap<string, VariableMap>,
  ) {
    this.playbookVars = { ...vars }
    this.inventory = inventory
    this.#importedInventory = inventory
    this.facts = new PlaybookFacts(playbookName)
    const entries = Object.entries(hosts)
    this.hosts = (
      entries.length > 0 ? entries : [['host', { address: 'host' }] as (typeof entries)[number]]
    ).map(([name, host]) => ({
      view: {
        name,
        address: host.address,
        port: host.port ?? 22,
        user: host.user ?? ssh?.user ?? 'root',
        roles: host.roles ?? [],
      },
      vars: Object.assign({}, ...(host.roles ?? []).map(role => roles[role]?.vars), host.vars) as VariableMap,
    }))
    const members: { [role: string]: string[] } = {}
    // At run time, runbook's `hosts` and `roles` variables list the hosts sorted by name, not in inventory order. Do the same
    // here.
    const sorted = this.hosts.toSorted((a, b) => (a.view.name < b.view.name ? -1 : 1))
    for (const { view } of sorted) for (const role of view.roles) (members[role] ??= []).push(view.name)
    this.sampler = new Sampler(this.playbookVars, sorted, members)
    this.#inventoryNames = new Set([vars, ...this.hosts.map(host => host.vars)].flatMap(Object.keys))
  }

  recordUsedGroup(name: string, size = 1): void {
    this.namedGroups.set(name, Math.max(size, this.namedGroups.get(name) ?? 0))
  }

  offerAsOptionalInput(name: string): void {
    if (!this.unsetVariables.has(name)) this.unsetVariables.set(name, 'optional')
  }

  markInputAsGuarded(name: string): void {
    this.unsetVariables.set(name, 'tested')
  }

  requireInput(name: string): void {
    this.unsetVariables.set(name, 'needed')
  }

  makeInputDefaultToEmpty(name: string): void {
    this.unsetVariables.delete(name)
    this.playbookVars[name] = ''
  }

  requireInputUnlessGuarded(name: string): void {
    if (this.unsetVariables.get(name) === 'optional') this.unsetVariables.set(name, 'needed')
  }

  isInventoryVariable(name: string): boolean {
    return this.#inventoryNames.has(name)
  }

  #isSetElsewhere(name: string): boolean {
    return this.unevenNames.has(name) || this.#isInSopsFile(name)
  }

  #isInSopsFile(name: string): boolean {
    return this.sopsFiles.values().some(({ names }) => names.includes(name))
  }

  /**
   * Registers a list or map that comes from a SOPS file. Expressions then refer to the variable by name, so they also see members
   * that the user adds to the file later. Returns false if no SOPS file has the variable, or if its name is taken.
   * @param shape the current contents. They are used to evaluate expressions during the import, and are not written to the
   *   playbook.
   */
  noteSopsCollection(name: string, shape: Json): boolean {
    if (!this.#isInSopsFile(name) || this.isInventoryVariable(name)) return false
    if (!Object.hasOwn(this.playbookVars, name)) {
      this.playbookVars[name] = shape
      this.#sopsCollections.add(name)
    }
    return this.#sopsCollections.has(name)
  }

  /**
   * True if this inventory variable is set on the same hosts for the current play as in the generated playbook.
   * The two can differ, because an imported playbook in another folder may have its own `group_vars`.
   */
  hasUsualOwners(name: string): boolean {
    return [...this.inventory].every(
      ([host, values]) =>
        Object.hasOwn(values, name) === Object.hasOwn(this.#importedInventory.get(host) ?? {}, name),
    )
  }

  /**
   * Adds a playbook variable and returns its name. If the name is taken, a number is appended.
   * @param yieldsToHosts true for a role default. It may share its name with an inventory variable, which then overrides it.
   */
  define(wanted: string, value: Json, yieldsToHosts = false): string {
    rejectOverlongExpressions(value)
    const base = wanted.replaceAll(/\W/g, '_')
    for (let i = 1; ; i++) {
      const name = i === 1 ? base : `${base}_${i}`
      if (this.unsetVariables.has(name) || this.undefinedOnSomeHosts.has(name)) continue
      if (this.#isSetElsewhere(name) && !yieldsToHosts) continue
      if (this.isInventoryVariable(name) && !(yieldsToHosts && this.hasUsualOwners(name))) continue
      if (!Object.hasOwn(this.playbookVars, name)) this.playbookVars[name] = value
      if (canonicalJson(this.playbookVars[name] ?? null) !== canonicalJson(value)) continue
      const builtin = /^(ansible_|groups$)/.test(base) ? 'builtin' : 'other'
      const kind = yieldsToHosts ? 'default' : (this.givenNames.get(base) ?? builtin)
      // If a role default was renamed to avoid an inventory variable, store the new name as its `base`. Otherwise, the role's
      // file would get the original name back later, and the inventory variable would override the default.
      const keepsName = yieldsToHosts && (this.isInventoryVariable(base) || this.#isSetElsewhere(base))
      this.origins.getOrInsert(name, { base: keepsName ? name : base, kind })
      return name
    }
  }

  /** Returns the inventory's variables, plus the variables that these texts use directly or through other variables. */
  selectUsed(texts: readonly string[]): VariableMap {
    const used = new Set(this.#inventoryNames)
    const visit = (text: string): void => {
      for (const [, name = ''] of text.matchAll(/\bvars\.\??(\w+)/g))
        if (!used.has(name)) {
          used.add(name)
          visit(JSON.stringify(this.playbookVars[name] ?? null))
        }
    }
    const inventoryValues = [...used].map(name => JSON.stringify(this.playbookVars[name] ?? null))
    for (const text of [...texts, JSON.stringify(this.hosts), ...inventoryValues]) visit(text)
    const needed = [...this.unsetVariables].flatMap(([name, use]) =>
      use === 'needed' ? [[name, null] as const] : [],
    )
    return Object.fromEntries(
      [...Object.entries(this.playbookVars), ...needed].filter(
        ([name]) => used.has(name) && !this.#sopsCollections.has(name),
      ),
    )
  }
}

export function asMap(value: Json | undefined): VariableMap {
  return isObject(value) ? value : {}
}

export function asList(value: Json | undefined): readonly Json[] {
  if (value === undefined || value === null) return []
  return Array.isArray(value) ? (value as readonly Json[]) : [value]
}
