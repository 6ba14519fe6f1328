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
  /** The play's variables at the time when this `vars_files` entry was loaded. Later changes to them override the file. */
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

/** A variable's value, or the reason why it cannot be used. The reason is printed after the variable's name. */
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
  /** The literal defaults of each Ansible role, by role name. This preserves defaults that are overridden on all hosts. */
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
  /** Remembers each conditional `set_fact`, so that we can detect when a later file redefines its variable. */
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
   * Inventory variables that a task uses, but that are undefined on some hosts.
   * Their names are reserved, so that another role's default cannot define them by accident.
   */
  readonly undefinedOnSomeHosts = new Set<string>()
  mayBeInVault: VaultNames = () => true
  /** The SOPS-encrypted files that have been loaded so far as replacements for Ansible Vault files. */
  sopsFiles: ReadonlyMap<string, SopsFile> = new Map()
  /** Variables that the playbook uses and that an Ansible Vault file may override. */
  readonly namesTreatedAsSecret = new Set<string>()
  /** When several inventories are imported: the variables that only some hosts have. */
  unevenNames: ReadonlyMap<string, { readonly isAbsentFromAnInventory: boolean }> = new Map()
  /** Variables that a task uses, but that are undefined in at least one inventory. */
  readonly undeclaredNames = new Set<string>()
  /** Records whether each variable name comes from a play or from a role parameter. */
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
   * Registers a list or map from a SOPS file. Returns false if no SOPS file has the variable, or if its name is taken.
   * Expressions refer to it by name, so they will also see members that the user adds later.
   * @param shape the current contents, for use during the import only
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
   * True if the current play and the generated playbook agree on which hosts have this variable.
   * They can disagree if the play comes from another folder with its own `group_vars`.
   */
  hasUsualOwners(name: string): boolean {
    return [...this.inventory].every(
      ([host, values]) =>
        Object.hasOwn(values, name) === Object.hasOwn(this.#importedInventory.get(host) ?? {}, name),
    )
  }

  /**
   * Adds a playbook variable and returns its name. If the name is taken, a number is appended.
   * @param yieldsToHosts true for a role default, which an inventory variable of the same name may override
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
      // A role default that was renamed to avoid an inventory variable must keep its new name in the role's file.
      // Under its original name, the inventory variable would override it.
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
