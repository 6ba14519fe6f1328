import type { Json } from '../../../plan/step.ts'
import type { Remark } from '../../../playbook/draft.ts'
import type { OwnStep, Playbook } from '../../../playbook/generated/schema.gen.ts'
import type { ImportResult } from '../../launchpad.ts'
import type { ParseError } from '../../leaves.ts'
import type { ImportReportEntry } from '../../outcome.ts'
import { stringifyValue } from '../celValue.ts'
import { completePlaybook } from '../completion.ts'
import { replaceCreatesOfLaterFiles } from '../createdLater.ts'
import { Handlers } from '../handlers.ts'
import { buildHostCondition, convertHostPattern, listHostsByNameOrRole } from '../hostPatterns.ts'
import { loadOrDeferVarsFile } from '../includes.ts'
import type { Inventory } from '../inventory.ts'
import { type InheritedContext, inheritKeywords, hasNeverTag } from '../keywords.ts'
import { resolveVariablesByHost, type VarsFiles } from '../precedence.ts'
import { ImportReport } from '../report.ts'
import {
  convertRoleListToIncludeTasks,
  listImportedRoles,
  registerRoleHandlers,
  withRoleVariables,
} from '../roles.ts'
import type { VariableMap } from '../samples.ts'
import { Scope } from '../scope.ts'
import { childLocation, parseSource, type SourceLocation, valueAt, loadYamlSourceFile } from '../source.ts'
import type { PlaybookFiles } from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'
import { asList, asMap, PlaybookVariables } from '../variables.ts'
import { mergeVariables, type VaultNames } from '../vaultFiles.ts'
import type { Conversion } from './moduleCall.ts'
import { TaskConverter } from './tasks.ts'

type Translated = Extract<ImportResult, { draft: unknown }>

export interface PlayImportOptions {
  readonly name: string
  readonly head: readonly string[]
  readonly beside: PlaybookFiles
  /** The converted inventory. If absent, the user has to fill in the hosts by hand. */
  readonly hosts?: { readonly inventory: Inventory; readonly beside: VarsFiles } & Translated
  readonly mayBeInVault?: VaultNames
  /** Without an inventory: a note of a file in `group_vars` or `host_vars` that has encrypted values. */
  readonly unplacedVault?: VariableMap
}

export interface ImportedPlays {
  readonly draft: Translated['draft']
  readonly said: readonly ImportReportEntry[]
  /** Contents of the converted templates, by output path. */
  readonly templates: ReadonlyMap<string, string>
  /** Task counts for the import report. Tasks that need no step, such as `debug`, are not counted. */
  readonly tasks: { readonly translated: number; readonly left: number }
}

const SUPPORTED_PLAY_KEYS = new Set(
  `any_errors_fatal become become_method become_user collections diff environment force_handlers gather_facts gather_subset
  gather_timeout handlers hosts ignore_errors max_fail_percentage name no_log order post_tasks pre_tasks remote_user roles serial strategy tags
  tasks user vars vars_files vars_prompt`.split(/\s+/),
)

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
  const isOfTasks =
    items.length > 0 &&
    !items.some(item => Object.keys(item).some(key => /^hosts$|import_playbook$/.test(key)))
  if (isOfTasks)
    return {
      line: 1,
      message: "this file holds tasks without 'hosts': import the playbook that includes it instead",
    }
  const plays = new PlayConverter(options)
  return plays.complete(plays.convertPlays({ source, path: [] }))
}

class PlayConverter {
  readonly #options: PlayImportOptions
  readonly #playbook: Playbook
  readonly #store: PlaybookVariables
  readonly #conversion: Conversion
  readonly #tasks: TaskConverter
  readonly #templates = new Map<string, string>()
  #depth = 0
  #becomes = false

  constructor(options: PlayImportOptions) {
    this.#options = options
    const { hosts, name } = options
    this.#playbook =
      hosts === undefined
        ? ({ runbook: 1, name, hosts: {}, steps: [] } as unknown as Playbook)
        : { ...hosts.draft.playbook, name }
    this.#store = new PlaybookVariables(
      this.#playbook,
      hosts === undefined
        ? new Map()
        : resolveVariablesByHost(Object.keys(this.#playbook.hosts), hosts.inventory, hosts.beside),
    )
    if (options.mayBeInVault) this.#store.mayBeInVault = options.mayBeInVault
    this.#store.unplacedVault = options.unplacedVault ?? {}
    const report = new ImportReport()
    const write = (source: string, text: string): string => this.#saveTemplate(source, text)
    this.#conversion = {
      report,
      handlers: new Handlers(report),
      registered: new Map(),
      folders: new Set(),
      write,
    }
    this.#tasks = new TaskConverter(this.#conversion)
  }

  #saveTemplate(name: string, text: string): string {
    const base = `templates/${(name.split('/').at(-1) ?? name).replace(/\.j2$/, '')}`
    for (let i = 1; ; i++) {
      const path = `${base}${i === 1 ? '' : `-${i}`}.liquid`
      if ((this.#templates.get(path) ?? text) !== text) continue
      this.#templates.set(path, text)
      return path
    }
  }

  convertPlays(location: SourceLocation): readonly OwnStep[] {
    const plays = valueAt(location)
    if (!Array.isArray(plays)) return []
    return plays.flatMap((_, i): readonly OwnStep[] => {
      const here = childLocation(location, i)
      const play = asMap(valueAt(here))
      try {
        const other = play['import_playbook'] ?? play['ansible.builtin.import_playbook']
        if (other === undefined) return this.#convertPlay(here, play, plays.length === 1)
        const unsupported = Object.keys(play).find(
          key => !/^(name|tags|(ansible\.builtin\.)?import_playbook)$/.test(key),
        )
        if (unsupported !== undefined) throw new UnsupportedError(`'import_playbook' with '${unsupported}'`)
        return this.#importPlaybook(other)
      } catch (error) {
        if (!(error instanceof UnsupportedError)) throw error
        return [this.#conversion.report.refuse(getPlayTitle(play), error.message, here)]
      }
    })
  }

  #importPlaybook(file: Json): readonly OwnStep[] {
    const { beside } = this.#options
    const path = beside.find(stringifyValue(file), 'tasks')?.path
    if (path === undefined || this.#depth > 10)
      throw new UnsupportedError(`'${stringifyValue(file)}' cannot be read`)
    this.#depth += 1
    const steps = this.convertPlays(loadYamlSourceFile(path, beside))
    this.#depth -= 1
    return steps
  }

  #convertPlay(location: SourceLocation, play: VariableMap, isOnly: boolean): readonly OwnStep[] {
    const unsupported = Object.keys(play).find(key => !SUPPORTED_PLAY_KEYS.has(key))
    if (unsupported !== undefined) throw new UnsupportedError(`'${unsupported}' of a play`)
    if (hasNeverTag(play)) throw new UnsupportedError("its tag 'never' keeps it from running")
    if (!['linear', 'free', undefined].includes(play['strategy'] as string | undefined))
      throw new UnsupportedError("'strategy'")
    const hosts = convertHostPattern(play['hosts'], this.#playbook, this.#options.hosts !== undefined)
    const atOnce = [play['serial'] ?? []].flat() as readonly Json[]
    if (atOnce.length > 1) throw new UnsupportedError("'serial' with several sizes: 'atOnce' has one")
    if (!atOnce.every(size => /^([1-9]\d*|([1-9]\d?|100)%)$/.test(stringifyValue(size))))
      throw new UnsupportedError("'serial' that is neither a number nor a share")
    this.#setLogin(play['remote_user'] ?? play['user'])
    this.#becomes ||= play['become'] === true
    const roles = convertRoleListToIncludeTasks(childLocation(location, 'roles'))
    const roleNames = [...roles.map(({ name }) => name), ...listImportedRoles(play)]
    const inherited = this.#buildContext(play, hosts, roleNames)
    for (const text of this.#store.differences.splice(0))
      this.#conversion.report.addDifference(location, getPlayTitle(play), text)
    const handlers = new Handlers(this.#conversion.report)
    this.#conversion.handlers = handlers
    this.#tasks.startPlay()
    handlers.register(childLocation(location, 'handlers'), inherited)
    const preTasks = this.#tasks.convertList(childLocation(location, 'pre_tasks'), inherited)
    // A task in `pre_tasks` may have notified a role's handler. The roles are not converted yet, so register their handlers now.
    if (handlers.pending.length > 0)
      for (const { name } of roles) registerRoleHandlers(name, inherited, handlers)
    const steps = [
      ...preTasks,
      ...this.#tasks.flushHandlers(),
      ...roles.flatMap(role => this.#tasks.convertTask(role.location, inherited, role.task)),
      ...this.#tasks.convertList(childLocation(location, 'tasks'), inherited),
      ...this.#tasks.flushHandlers(),
      ...this.#tasks.convertList(childLocation(location, 'post_tasks'), inherited),
      ...this.#tasks.flushHandlers(),
    ]
    if (steps.length === 0) return []
    const share = play['max_fail_percentage']
    const group = {
      ...(hosts !== undefined && { hosts: [...hosts] }),
      ...(atOnce[0] !== undefined && {
        atOnce: /^\d+$/.test(stringifyValue(atOnce[0])) ? Number(atOnce[0]) : stringifyValue(atOnce[0]),
      }),
      ...(typeof share === 'number' && share > 0 && { mayFail: `${share}%` }),
    }
    if (isOnly && Object.keys(group).length === 0) return steps
    return [{ name: this.#conversion.report.takeName(getPlayTitle(play)), ...group, steps }]
  }

  /** Builds the settings that all tasks of an Ansible play inherit, including the variables of the play's roles. */
  #buildContext(
    play: VariableMap,
    hosts: readonly string[] | undefined,
    roles: readonly string[],
  ): InheritedContext {
    const { beside, hosts: inventory } = this.#options
    const targets = listHostsByNameOrRole(hosts, this.#playbook)
    const everywhere = Scope.create(this.#store, beside)
    const situations = everywhere.fields.situations.filter(
      ({ host }) => inventory === undefined || targets.includes(host.view.name),
    )
    let scope = everywhere.with({
      situations,
      play: {
        ...(inventory !== undefined && { hosts: targets }),
        ...(play['become_user'] === undefined && { becomesRoot: play['become'] === true || this.#isRoot() }),
      },
      vars: Object.assign({}, ...asList(play['vars'])) as VariableMap,
    })
    for (const entry of asList(play['vars_files']))
      scope = scope.with({ vars: mergeVariables(scope.fields.vars, loadOrDeferVarsFile(entry, scope)) })
    for (const prompt of asList(play['vars_prompt']))
      this.#store.undefined.set(stringifyValue(asMap(prompt)['name']), 'needed')
    const { become, become_user, environment, ignore_errors } = play
    return inheritKeywords({ become, become_user, environment, ignore_errors } as VariableMap, {
      scope: roles.reduce((inner, role) => withRoleVariables(role, inner), scope),
      becomes: this.#isRoot(),
      when: [],
      notify: [],
      onHosts:
        targets.length === this.#store.hosts.length && inventory !== undefined
          ? 'true'
          : buildHostCondition(hosts, this.#playbook),
      ...(inventory !== undefined && { targets }),
    })
  }

  /** True if tasks run as root without `become` in the play. */
  #isRoot(): boolean {
    const { hosts, ssh } = this.#playbook
    const becomes = this.#options.hosts?.inventory.groups.get('all')?.vars.get('ansible_become')?.value
    return (
      becomes === true || Object.values(hosts).every(({ user }) => (user ?? ssh?.user ?? 'root') === 'root')
    )
  }

  #setLogin(user: Json | undefined): void {
    const { hosts, ssh } = this.#playbook
    if (typeof user !== 'string' || user === 'root' || ssh !== undefined) return
    if (Object.values(hosts).some(host => host.user !== undefined)) return
    Object.assign(this.#playbook, { ssh: { user, sudo: 'nopasswd' } })
  }

  complete(steps: readonly OwnStep[]): ImportedPlays {
    const { hosts, head } = this.#options
    const { report } = this.#conversion
    replaceCreatesOfLaterFiles(steps, Scope.create(this.#store, this.#options.beside))
    const { playbook, remarks } = completePlaybook(this.#playbook, steps, this.#store, report, [
      ...this.#templates.values(),
    ])
    const hasLogin = playbook.ssh !== undefined || Object.values(playbook.hosts).some(({ user }) => user)
    const todo = (text: string): Remark => ({ path: ['hosts'], text, todo: true })
    if (hosts === undefined) {
      if (Object.keys(playbook.hosts).length === 0)
        Object.assign(playbook.hosts, { server1: { address: null } })
      remarks.push(todo('write the addresses, or name the inventory: --inventory FILE'))
    } else if (this.#becomes && !hasLogin)
      remarks.push(
        todo(
          'nobody is named who logs in: with Ansible it is whoever starts it, here root; name another one as in ssh: { user: ann, sudo: nopasswd }',
        ),
      )
    // The inventory was imported first, with warnings about secrets and Jinja values that it had to skip.
    // Importing the tasks has converted those values, so drop these warnings.
    const isSettled = (text: string): boolean =>
      /a secret is not copied|more Jinja than|may override it/.test(text)
    const ofInventory = (hosts?.draft.remarks ?? []).filter(
      ({ path, text }) => path[0] !== 'steps' && !isSettled(text),
    )
    const translated = [...report.tasks.values()].filter(Boolean).length
    const used = JSON.stringify(steps)
    return {
      draft: { playbook, remarks: [...ofInventory, ...remarks], head },
      said: [
        ...(hosts?.said ?? []).filter(({ text }) => !text.includes('more Jinja than')),
        ...report.entries,
      ],
      templates: new Map([...this.#templates].filter(([path]) => used.includes(JSON.stringify(path)))),
      tasks: { translated, left: report.tasks.size - translated },
    }
  }
}

function getPlayTitle(play: VariableMap): string {
  const { name, hosts } = play
  return typeof name === 'string' && name.trim() !== ''
    ? name.trim()
    : `Play on ${[hosts ?? 'hosts'].flat().map(stringifyValue).join(', ')}`
}
