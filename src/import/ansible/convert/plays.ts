import type { Json } from '../../../plan/step.ts'
import type { CustomStep, Playbook } from '../../../playbook/generated/schema.gen.ts'
import type { ImportResult } from '../../launchpad.ts'
import type { ParseError } from '../../leaves.ts'
import type { ImportReportEntry } from '../../outcome.ts'
import { translateCondition } from '../cel.ts'
import { stringifyValue } from '../celValue.ts'
import { completePlaybook } from '../completion.ts'
import { TASK_USER_VARIABLES, decidePlayKeyword, decideTaskKeyword } from '../decisions.ts'
import type { NamedGroups } from '../exampleInventory.ts'
import { Handlers } from '../handlers.ts'
import { buildHostCondition, RUNS_LOCALLY } from '../hostPatterns.ts'
import { stripRoleOrPlaybookFolder, MAX_INCLUDE_DEPTH } from '../includes.ts'
import { type Inventory, listHostsByGroup } from '../inventory.ts'
import { MAY_BE_OVERRIDDEN, NOT_PLAIN_JINJA } from '../inventoryValues.ts'
import { type InheritedContext, inheritKeywords, rejectOrWarnOfKeywords } from '../keywords.ts'
import { convertPathGuards } from '../pathGuards.ts'
import { resolveVariablesByHost, type VarsFiles } from '../precedence.ts'
import { ImportReport } from '../report.ts'
import { convertRoleListToIncludeTasks, registerRoleHandlers } from '../roles.ts'
import type { VariableMap } from '../samples.ts'
import { Scope } from '../scope.ts'
import { hideUrlPasswords, isSecretVariable, SECRET_NOT_COPIED } from '../secretValues.ts'
import {
  type Settings,
  NO_SETTINGS,
  getDefaultLogin,
  getDefaultKeywords,
  reportSettings,
} from '../settings.ts'
import { childLocation, parseSource, type SourceLocation, valueAt, loadYamlSourceFile } from '../source.ts'
import { type PlaybookFiles, omitUndefined, LOGIN_USER, listAllSteps } from '../task.ts'
import { UnsupportedError, fallBackIfUnsupported } from '../unsupported.ts'
import { findTaskUser, findLogin } from '../users.ts'
import { asList, asMap, PlaybookVariables, isFromIncludeVarsTask, type RoleKnowledge } from '../variables.ts'
import { type VaultNames, findOverridingVault } from '../vaultFiles.ts'
import type { Conversion } from './moduleCall.ts'
import { type PlayPart, dividePlay, buildPlayScope, NOT_OVER_SSH } from './playHosts.ts'
import { TaskConverter } from './tasks.ts'

type Translated = Extract<ImportResult, { draft: unknown }>

export interface PlayImportOptions {
  readonly name: string
  readonly head: readonly string[]
  readonly beside: PlaybookFiles
  /** The converted inventory. */
  readonly hosts: Translated & {
    readonly inventory: Inventory
    readonly isExample?: boolean
    readonly localHost?: string | undefined
    /** Reads the `group_vars` and `host_vars` that apply to a playbook file. Defaults to the main playbook. */
    readonly readVarsFiles: (playbook?: string) => VarsFiles
  }
  readonly settings?: Settings
  /** Warnings about inputs that Ansible would read but the import ignores, such as Ansible's environment variables. */
  readonly unread?: readonly string[]
  /** Formats a file path for the import report. The given path is relative to the generated playbook. */
  readonly showPath?: (path: string) => string
  readonly mayBeInVault?: VaultNames
  readonly invalid?: Conversion['invalid']
  readonly unsetSecrets?: readonly string[]
  readonly sopsFiles?: PlaybookVariables['sopsFiles']
  readonly unevenNames?: PlaybookVariables['unevenNames']
}

export interface ImportedPlays {
  readonly draft: Translated['draft']
  readonly reportEntries: readonly ImportReportEntry[]
  /** Contents of the converted templates, by output path. */
  readonly templates: ReadonlyMap<string, string>
  /**
   * Statistics for the import summary. `byPlace` tells whether each task was converted, keyed by its source position.
   * Tasks that need no step, such as `debug`, are not counted.
   */
  readonly tasks: { readonly byPlace: ReadonlyMap<string, boolean>; readonly unreadFiles: number }
  /** True if the user has to write steps or addresses before the playbook can be applied. */
  readonly isUnfinished: boolean
  readonly origins: ImportReport['origins']
  readonly hasLocalHost: boolean
  readonly knowledge: RoleKnowledge
  /** The converted inventory, in the form of a playbook without steps. */
  readonly inventory: Playbook
  readonly namedGroups: NamedGroups
  /** True if there are plays, and all run on the machine on which Ansible is started. */
  readonly isLocal: boolean
}

/** Describes the Ansible playbook file that contains a play. */
interface PlaybookPlace {
  readonly files: PlaybookFiles
  /** The chain of `import_playbook` entries through which this file was reached, innermost first. */
  readonly imports: readonly VariableMap[]
}

const OWN_PACE =
  'Ansible waits for all hosts after every task; runbook waits only before a step that may run on other hosts, reads their facts, is irreversible or follows a wait'

const IMPORT = /^(ansible\.builtin\.)?(import_playbook|include)$/

/** Converts an Ansible playbook, without ever copying or printing secrets. Callers must await `loadStepTools()` first. */
export function importPlays(text: string, options: PlayImportOptions): ImportedPlays | ParseError {
  const source = parseSource(text)
  if ('message' in source) {
    const line = text.split('\n')[source.line - 1] ?? ''
    return /[:-] +\{\{/.test(line)
      ? { ...source, message: "a value that begins with '{{' must be put in quotes" }
      : source
  }
  const items = Array.isArray(source.value) ? (source.value as readonly Json[]).map(asMap) : []
  const isKeyOfPlay = (key: string) => key === 'hosts' || (IMPORT.test(key) && !key.endsWith('include'))
  const isTaskFile = items.length > 0 && !items.some(item => Object.keys(item).some(isKeyOfPlay))
  if (isTaskFile)
    return {
      line: 1,
      message: "this file has tasks without 'hosts': import the playbook that includes it instead",
    }
  const plays = new PlayConverter(options)
  const steps = plays.convertPlays({ source, path: [] }, { files: options.beside, imports: [] })
  // A password that is passed with `ansible-playbook -e` is not defined in the playbook, and must not appear in the plan.
  // If we have found such variables, convert the playbook again and treat them as secrets.
  const unsetSecrets = [...(options.unsetSecrets ?? []), ...plays.listUnsetSecrets()]
  return unsetSecrets.length > (options.unsetSecrets?.length ?? 0)
    ? importPlays(text, { ...options, unsetSecrets })
    : plays.complete(steps)
}

class PlayConverter {
  readonly #options: PlayImportOptions
  readonly #playbook: Playbook
  readonly #store: PlaybookVariables
  readonly #conversion: Conversion
  readonly #tasks: TaskConverter
  readonly #templates = new Map<string, string>()
  readonly #templateNames = new Map<string, string>()
  /** The hosts whose SSH user is known from the inventory, `ansible.cfg` or a play. */
  readonly #withLogin = new Set<string>()
  /** For each play, whether it runs on the machine on which Ansible is started. */
  readonly #areLocal: boolean[] = []

  constructor(options: PlayImportOptions) {
    this.#options = options
    const { hosts, name } = options
    this.#playbook = { ...hosts.draft.playbook, name }
    this.#store = new PlaybookVariables(this.#playbook, this.#readInventoryVariables())
    this.#store.groups = listHostsByGroup(hosts.inventory)
    this.#store.isExample = hosts.isExample === true
    this.#store.localHost = hosts.localHost
    this.#store.unsetSecrets = options.unsetSecrets ?? []
    if (options.sopsFiles) this.#store.sopsFiles = options.sopsFiles
    if (options.unevenNames) this.#store.unevenNames = options.unevenNames
    const defaultLogin = getDefaultLogin(options.settings ?? NO_SETTINGS)
    for (const [host, values] of this.#store.inventory)
      if (TASK_USER_VARIABLES.login.some(key => key in defaultLogin || key in values))
        this.#withLogin.add(host)
    if (options.mayBeInVault) this.#store.mayBeInVault = options.mayBeInVault
    const report = new ImportReport()
    this.#conversion = {
      report,
      handlers: new Handlers(report),
      registered: new Map(),
      folders: new Set(),
      invalid: options.invalid ?? new Map(),
      write: (source, text) => this.#saveTemplate(source, text),
    }
    this.#tasks = new TaskConverter(this.#conversion)
  }

  /** Lists variables such as `db_password` that the user must supply, and that are not treated as secrets yet. */
  listUnsetSecrets(): readonly string[] {
    const { unsetVariables, unsetSecrets } = this.#store
    return [...unsetVariables].flatMap(([name, use]) =>
      use !== 'tested' && isSecretVariable(name, 'unknown') && !unsetSecrets.includes(name) ? [name] : [],
    )
  }

  #readInventoryVariables(playbook?: string): ReadonlyMap<string, VariableMap> {
    const { inventory, readVarsFiles } = this.#options.hosts
    return resolveVariablesByHost(Object.keys(this.#playbook.hosts), inventory, readVarsFiles(playbook))
  }

  #saveTemplate(name: string, text: string): string {
    const base = `templates/${(name.split('/').at(-1) ?? name).replace(/\.j2$/, '')}`
    for (let i = 1; ; i++) {
      const path = `${base}${i === 1 ? '' : `-${i}`}.liquid`
      if ((this.#templates.get(path) ?? text) !== text) continue
      this.#templates.set(path, text)
      this.#templateNames.set(path, `${base}.liquid`)
      return path
    }
  }

  convertPlays(location: SourceLocation, place: PlaybookPlace): readonly CustomStep[] {
    const plays = asList(valueAt(location))
    const { report } = this.#conversion
    return plays.flatMap((value, i): readonly CustomStep[] => {
      const here = childLocation(location, i)
      const play = asMap(value)
      const key = Object.keys(play).find(name => IMPORT.test(name))
      try {
        if (key === undefined) return this.#convertPlay(here, place, plays.length === 1)
        const { name, [key]: file, ...keywords } = play
        return this.#importPlaybook(file, { ...place, imports: [keywords, ...place.imports] })
      } catch (error) {
        if (!(error instanceof UnsupportedError)) throw error
        report.unread += 1
        return [report.refuse(getPlayTitle(play), error.message, here)]
      }
    })
  }

  #importPlaybook(file: Json | undefined, { files, imports }: PlaybookPlace): readonly CustomStep[] {
    const name = stripRoleOrPlaybookFolder(stringifyValue(file))
    const path = files.find(name, 'tasks')?.path
    if (path === undefined || imports.length > MAX_INCLUDE_DEPTH)
      throw new UnsupportedError(`'${name}' cannot be read`)
    const source = loadYamlSourceFile(path, files)
    const { inventory } = this.#store
    this.#store.inventory = this.#readInventoryVariables(path)
    const steps = this.convertPlays(source, { files: files.enter?.(path, 'playbook') ?? files, imports })
    this.#store.inventory = inventory
    return steps
  }

  #convertPlay(location: SourceLocation, place: PlaybookPlace, isOnly: boolean): readonly CustomStep[] {
    const play = asMap(valueAt(location))
    const title = getPlayTitle(play)
    const { report } = this.#conversion
    const store = this.#store
    const convertPart = (part: PlayPart, refusal?: string): readonly CustomStep[] => {
      const { group } = part
      const keywords = refusal === undefined ? play : { vars: play['vars'] ?? null }
      const inherited = this.#buildContext(location, keywords, place, part)
      for (const { text, weight } of store.differences.splice(0))
        report.addDifference(location, title, text, weight)
      const missing = store.missingFiles.splice(0).map(why => {
        report.unread += 1
        return report.refuse(`${title} (vars_files)`, why, childLocation(location, 'vars_files'))
      })
      const steps = [
        ...missing,
        ...this.#convertTasks(location, { ...inherited, ...omitUndefined({ refusal }) }),
      ]
      store.varsIncludes = store.varsIncludes.filter(isFromIncludeVarsTask)
      const isSideBySide = part.batches?.some(batch => batch.length > 1) ?? group.atOnce !== 1
      const isLinear = !/^(free|host_pinned)$/.test(stringifyValue(play['strategy']))
      if (isSideBySide && isLinear && refusal === undefined && listAllSteps(steps).length > 1)
        report.addDifference(location, title, OWN_PACE, 'differs')
      if (steps.length === 0 || (isOnly && Object.keys(group).length === 0)) return steps
      return [{ name: report.takeName(title), ...group, steps: [...steps] }]
    }
    try {
      const unknown = Object.keys(play).find(
        key => (decidePlayKeyword(key) ?? decideTaskKeyword(key)) === undefined,
      )
      if (unknown !== undefined) throw new UnsupportedError(`the play keyword '${unknown}' is not supported`)
      const parts = dividePlay(play, this.#playbook, this.#createScopeWithPlayVars(play, place))
      if (parts.length === 0) {
        if ([...report.placeholders.values()].some(({ original }) => /add_host|group_by/.test(original)))
          throw new UnsupportedError("the play's hosts may come from add_host or group_by during the run")
        const text = 'no host of the inventory matches the play, so it is left out'
        report.addDifference(location, title, text, 'differs')
      } else this.#areLocal.push(play['connection'] === 'local')
      return parts.flatMap(part => convertPart(part))
    } catch (error) {
      if (!(error instanceof UnsupportedError)) throw error
      store.differences = []
      this.#areLocal.push(error.message === RUNS_LOCALLY || error.message === NOT_OVER_SSH)
      const [setByTasks, varsIncludes] = [new Map(store.setByTasks), [...store.varsIncludes]]
      const steps = convertPart({ group: {} }, error.message)
      // A play that runs on localhost is not converted. Discard the variables that it has set, because in Ansible they belong to
      // localhost and not to the managed hosts.
      if (error.message === RUNS_LOCALLY) Object.assign(store, { setByTasks, varsIncludes })
      return steps
    }
  }

  #convertTasks(location: SourceLocation, inherited: InheritedContext): readonly CustomStep[] {
    const roles = convertRoleListToIncludeTasks(childLocation(location, 'roles'))
    const handlers = new Handlers(this.#conversion.report)
    this.#conversion.handlers = handlers
    this.#tasks.startPlay()
    handlers.register(childLocation(location, 'handlers'), { ...inherited, when: [] })
    const preTasks = this.#tasks.convertList(childLocation(location, 'pre_tasks'), inherited)
    // Register the handlers of roles early, because a task in `pre_tasks` may have notified one of them.
    if (handlers.pending.length > 0)
      for (const { name } of roles) registerRoleHandlers(name, inherited, handlers)
    return [
      ...preTasks,
      ...this.#tasks.flushHandlers(),
      ...roles.flatMap(role => this.#tasks.convertTask(role.location, inherited, role.task)),
      ...this.#tasks.convertList(childLocation(location, 'tasks'), inherited),
      ...this.#tasks.flushHandlers(),
      ...this.#tasks.convertList(childLocation(location, 'post_tasks'), inherited),
      ...this.#tasks.flushHandlers(),
    ]
  }

  /** Builds the settings that all tasks of an Ansible play inherit, including the variables of the play's roles. */
  #buildContext(
    location: SourceLocation,
    play: VariableMap,
    place: PlaybookPlace,
    part: PlayPart,
  ): InheritedContext {
    const targets = part.batches?.flat()
    const scope = buildPlayScope(location, play, this.#createScopeWithPlayVars(play, place), part)
    rejectOrWarnOfKeywords(play, decidePlayKeyword, scope)
    const around = [
      getDefaultKeywords(this.#options.settings ?? NO_SETTINGS),
      ...place.imports.toReversed(),
      { ...omitUndefined({ remote_user: play['user'] }), ...play },
    ]
    // The first layer holds the defaults from ansible.cfg. Do not record them as explicitly set keywords,
    // because they would then override the settings of a role's dependencies.
    const inherit = (outer: InheritedContext, keywords: VariableMap, i: number): InheritedContext => ({
      ...inheritKeywords(keywords, outer),
      ...(i === 0 && { keywords: [] }),
    })
    const inherited = around.reduce<InheritedContext>(inherit, {
      ...{ scope, becomes: false, tags: [], notify: [] },
      when: place.imports.map(entry => taskScope => translateCondition(entry['when'], taskScope)),
      hostsCondition:
        targets?.length === this.#store.hosts.length
          ? 'true'
          : buildHostCondition(part.group.hosts, this.#playbook),
      ...omitUndefined({ targets, batches: part.batches }),
    })
    this.#setLogin(inherited)
    const user = fallBackIfUnsupported('', () => findTaskUser(inherited))
    const becomesRoot = user === undefined || user === LOGIN_USER ? user === undefined : undefined
    return {
      ...inherited,
      scope: scope.with({ play: { ...scope.fields.play, ...omitUndefined({ becomesRoot }) } }),
    }
  }

  /** Creates a scope with the play's `vars`. The `vars` of enclosing `import_playbook` entries override the play's values. */
  #createScopeWithPlayVars(play: VariableMap, { files, imports }: PlaybookPlace): Scope {
    const layers = [play, ...imports].flatMap(({ vars }) => asList(vars))
    return Scope.create(this.#store, files).with({ vars: Object.assign({}, ...layers) as VariableMap })
  }

  /**
   * Sets the SSH user of the generated playbook from the first play that names a user, for example with `remote_user`.
   * Does nothing if the inventory or `ansible.cfg` already names an SSH user.
   */
  #setLogin(inherited: InheritedContext): void {
    const [situation] = inherited.scope.fields.situations
    const user = situation && this.#withLogin.size === 0 ? findLogin(situation.host, inherited) : undefined
    if (user === undefined || user === LOGIN_USER) return
    for (const { view } of this.#store.hosts) this.#withLogin.add(Object.assign(view, { user }).name)
    if (user !== 'root') this.#playbook.ssh = { ...this.#playbook.ssh, user, sudo: 'nopasswd' }
  }

  complete(steps: readonly CustomStep[]): ImportedPlays {
    const { hosts, head, settings = NO_SETTINGS } = this.#options
    const { report } = this.#conversion
    convertPathGuards(steps, Scope.create(this.#store, this.#options.beside), report)
    const templateTexts = [...this.#templates.values()]
    const { playbook, remarks } = completePlaybook(this.#playbook, steps, this.#store, report, templateTexts)
    const todo = (text: string): number => remarks.push({ path: ['hosts'], text, todo: true })
    for (const text of this.#options.unread ?? []) todo(text)
    const unnamed = [...this.#store.inventory.keys()].filter(host => !this.#withLogin.has(host))
    if (hosts.isExample === true)
      todo(
        "these hosts are examples: write their addresses. Patterns, 'run_once' and 'delegate_to' were resolved to these host names; for other hosts, import again with --inventory FILE",
      )
    if (hosts.localHost !== undefined)
      todo(
        `these plays run on Ansible's control node, but steps always run over SSH: write that machine's address for ${hosts.localHost}. Source files and templates are read during planning`,
      )
    if (unnamed.length > 0)
      todo(
        `no SSH user is set for ${unnamed.join(', ')}: Ansible uses your local user name, runbook uses root; to change that, write e.g. ssh: { user: ann, sudo: nopasswd }`,
      )
    if ([...this.#store.inventory.values()].some(values => findOverridingVault(values, '') !== undefined))
      todo('an encrypted file may also set ansible_user or ansible_become: such settings were not imported')
    // Drop outdated warnings. The inventory import skipped some secrets and Jinja values, but they have been converted since.
    const isSettled = (text: string): boolean =>
      [SECRET_NOT_COPIED, NOT_PLAIN_JINJA, MAY_BE_OVERRIDDEN].some(part => text.includes(part))
    const ofInventory = hosts.draft.remarks.filter(
      ({ path, text }) => path[0] !== 'steps' && !isSettled(text),
    )
    const reportEntries = [
      ...reportSettings(settings),
      ...hosts.reportEntries.filter(({ text }) => !text.includes(NOT_PLAIN_JINJA)),
    ]
    const differences = reportEntries.filter(({ weight }) => weight === 'differs').map(entry => entry.text)
    for (const text of new Set(differences))
      remarks.push({ path: ['hosts'], text, todo: true, isReported: true })
    const used = JSON.stringify(steps)
    const { showPath = String } = this.#options
    const ofTasks = report.entries.map(one => ({ ...one, ...(one.file && { file: showPath(one.file) }) }))
    return {
      draft: { playbook, remarks: hideUrlPasswords([...ofInventory, ...remarks]), head },
      reportEntries: hideUrlPasswords([...reportEntries, ...ofTasks]),
      templates: new Map([...this.#templates].filter(([path]) => used.includes(JSON.stringify(path)))),
      tasks: { byPlace: report.tasks, unreadFiles: report.unread },
      isUnfinished: report.isUnfinished || hosts.isExample === true || hosts.localHost !== undefined,
      origins: report.origins,
      knowledge: {
        roles: report.roles,
        origins: this.#store.origins,
        overriddenDefaults: this.#store.overriddenDefaults,
        templateNames: this.#templateNames,
      },
      inventory: hosts.draft.playbook,
      hasLocalHost: hosts.localHost !== undefined,
      namedGroups: this.#store.namedGroups,
      isLocal: this.#areLocal.length > 0 && this.#areLocal.every(Boolean),
    }
  }
}

function getPlayTitle(play: VariableMap): string {
  const { name, hosts } = play
  if (typeof name === 'string' && name.trim() !== '') return name.trim()
  const hostPatterns = [hosts ?? 'hosts'].flat().map(stringifyValue)
  return `Play on ${hostPatterns.join(', ')}`
}
