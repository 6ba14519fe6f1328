import type { Json } from '../../plan/step.ts'
import type { Remark } from '../../playbook/draft.ts'
import type { HostSpec, OwnStep, Playbook } from '../../playbook/schema.gen.ts'
import type { ParseError } from '../leaves.ts'
import type { ImportResult } from '../launchpad.ts'
import type { ImportReportEntry } from '../outcome.ts'
import type { VarsFiles } from './precedence.ts'
import type { Inventory } from './inventory.ts'
import { type InheritedContext, convertEnvironment, isKeyword, hasNeverTag } from './keywords.ts'
import {
  ENCRYPTED,
  type KnownHosts,
  asMap,
  type VariableMap,
  mergeHostAndRoleVars,
  PlaybookVariables,
  withLocalVariables,
} from './variables.ts'
import { isSecretVariable } from './inventoryValues.ts'
import { toRoleName } from './importInventory.ts'
import { childLocation, parseSource, type SourceLocation, valueAt } from './source.ts'
import { loadSourceFile, TaskConverter } from './tasks.ts'
import type { PlaybookFiles } from './task.ts'
import { convertString } from './strings.ts'
import { stringifyValue } from './celValue.ts'
import { UnsupportedError } from './unsupported.ts'

type Translated = Extract<ImportResult, { draft: unknown }>

export interface PlayImportOptions {
  readonly name: string
  readonly head: readonly string[]
  readonly beside: PlaybookFiles
  /** The converted inventory. Without it, the user has to fill in the hosts. */
  readonly hosts?: { readonly inventory: Inventory; readonly beside: VarsFiles } & Translated
}

export interface ImportedPlays {
  readonly draft: Translated['draft']
  readonly said: readonly ImportReportEntry[]
  /** Contents of the converted templates, by output path. */
  readonly templates: ReadonlyMap<string, string>
}

const SUPPORTED_PLAY_KEYS = new Set(
  `any_errors_fatal become become_method become_user collections diff environment force_handlers gather_facts gather_subset
  gather_timeout handlers hosts max_fail_percentage name no_log order post_tasks pre_tasks remote_user roles serial strategy tags
  tasks vars vars_files vars_prompt`.split(/\s+/),
)

/** Converts an Ansible playbook, optionally with its inventory. Secrets are never copied or printed. */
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
  const steps = plays.all({ source, path: [] })
  return plays.done(steps)
}

class PlayConverter {
  readonly #options: PlayImportOptions
  readonly #playbook: Playbook
  readonly #known: KnownHosts
  readonly #vars: PlaybookVariables
  readonly #tasks: TaskConverter
  readonly #templates = new Map<string, string>()
  #depth = 0
  #becomes = false

  constructor(options: PlayImportOptions) {
    this.#options = options
    const { hosts } = options
    this.#playbook =
      hosts === undefined
        ? ({ runbook: 1, name: options.name, hosts: {}, steps: [] } as unknown as Playbook)
        : { ...hosts.draft.playbook, name: options.name }
    const { roles = {}, vars = {} } = this.#playbook
    const names = Object.keys(this.#playbook.hosts)
    const inRole = (role: string): readonly string[] =>
      names.filter(name => this.#playbook.hosts[name]?.roles?.includes(role))
    const all = new Set(Object.values(this.#playbook.hosts).flatMap(host => host.roles ?? []))
    this.#known = {
      values: mergeHostAndRoleVars(this.#playbook.hosts, roles),
      roles: Object.fromEntries([...all].map(role => [role, inRole(role)])),
      names,
    }
    this.#vars = new PlaybookVariables(vars as VariableMap, this.#known)
    const { inventory, beside } = hosts ?? {}
    const written = [
      ...[...(inventory?.groups.values() ?? [])].map(group => group.vars),
      ...[inventory?.hosts, beside?.groups, beside?.hosts].flatMap(some => [...(some?.values() ?? [])]),
    ]
    for (const values of written)
      for (const [name, { value }] of values)
        if (name.startsWith('ansible_')) continue
        else if (isSecretVariable(name, value)) this.#vars.secrets.add(name)
        else if (!this.#isDefined(name))
          this.#vars.lost.set(name, 'it uses more Jinja than a plain variable name')
    this.#tasks = new TaskConverter(this.#vars, (name, text) => this.#write(name, text))
  }

  #isDefined(name: string): boolean {
    const { vars = {}, hosts, roles = {} } = this.#playbook
    return [{ vars }, ...Object.values(hosts), ...Object.values(roles)].some(scope =>
      Object.hasOwn(scope.vars ?? {}, name),
    )
  }

  #write(name: string, text: string): string {
    const base = `templates/${(name.split('/').at(-1) ?? name).replace(/\.j2$/, '')}`
    for (let i = 1; ; i++) {
      const path = `${base}${i === 1 ? '' : `-${i}`}.liquid`
      if ((this.#templates.get(path) ?? text) !== text) continue
      this.#templates.set(path, text)
      return path
    }
  }

  /** Converts the list of plays at this location. */
  all(location: SourceLocation): readonly OwnStep[] {
    const plays = valueAt(location)
    if (!Array.isArray(plays)) return []
    this.#tasks.find(plays as Json)
    return plays.flatMap((_, i): readonly OwnStep[] => {
      const here = childLocation(location, i)
      const play = asMap(valueAt(here))
      try {
        const other = play['import_playbook'] ?? play['ansible.builtin.import_playbook']
        if (other === undefined) return this.#play(here, play, plays.length === 1)
        const unsupported = Object.keys(play).find(
          key => !/^(name|tags|(ansible\.builtin\.)?import_playbook)$/.test(key),
        )
        if (unsupported !== undefined) throw new UnsupportedError(`'import_playbook' with '${unsupported}'`)
        return this.#importPlaybook(other)
      } catch (error) {
        if (!(error instanceof UnsupportedError)) throw error
        return [this.#tasks.refused(getPlayTitle(play), error.message, here)]
      }
    })
  }

  /** Converts the plays of the file named by `import_playbook`. */
  #importPlaybook(file: Json): readonly OwnStep[] {
    const { beside } = this.#options
    const path = beside.find(stringifyValue(file), 'tasks')?.path
    if (path === undefined || this.#depth > 10)
      throw new UnsupportedError(`'${stringifyValue(file)}' cannot be read`)
    this.#depth += 1
    const steps = this.all({ source: loadSourceFile(path, beside), path: [] })
    this.#depth -= 1
    return steps
  }

  #play(location: SourceLocation, play: VariableMap, isOnly: boolean): readonly OwnStep[] {
    const unsupported = Object.keys(play).find(key => !SUPPORTED_PLAY_KEYS.has(key))
    if (unsupported !== undefined) throw new UnsupportedError(`'${unsupported}' of a play`)
    if (hasNeverTag(play)) throw new UnsupportedError("its tag 'never' keeps it from running")
    if (!['linear', 'free', undefined].includes(play['strategy'] as string | undefined))
      throw new UnsupportedError("'strategy'")
    const hosts = this.#hostsOf(play['hosts'])
    const atOnce = [play['serial'] ?? []].flat() as readonly Json[]
    if (atOnce.length > 1) throw new UnsupportedError("'serial' with several sizes: 'atOnce' has one")
    if (!atOnce.every(size => /^([1-9]\d*|([1-9]\d?|100)%)$/.test(stringifyValue(size))))
      throw new UnsupportedError("'serial' that is neither a number nor a share")
    this.#login(play['remote_user'])
    this.#becomes ||= play['become'] === true
    const targets = this.#matchHosts(hosts)
    const { values } = this.#known
    this.#vars.here = targets.map(name => values[name] ?? {})
    const around = this.#buildContext(play, targets[0])
    this.#tasks.handlers.length = 0
    this.#tasks.handle(childLocation(location, 'handlers'), around)
    const steps = [
      ...this.#tasks.steps(childLocation(location, 'pre_tasks'), around),
      ...this.#tasks.flush(),
      ...this.#roles(childLocation(location, 'roles'), around),
      ...this.#tasks.steps(childLocation(location, 'tasks'), around),
      ...this.#tasks.flush(),
      ...this.#tasks.steps(childLocation(location, 'post_tasks'), around),
      ...this.#tasks.flush(),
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
    return [{ name: this.#tasks.named(getPlayTitle(play)), ...group, steps }]
  }

  /** Builds the context that all tasks of a play inherit. */
  #buildContext(play: VariableMap, first: string | undefined): InheritedContext {
    const { beside } = this.#options
    const files = [play['vars_files'] ?? []].flat().map(file => {
      const path = typeof file === 'string' ? beside.find(file, 'vars')?.path : undefined
      if (path === undefined)
        throw new UnsupportedError(`the values in '${stringifyValue(file)}' cannot be read`)
      if (beside.read(path)?.startsWith('$ANSIBLE_VAULT') === true) {
        this.#vars.secrets.add(ENCRYPTED)
        return {}
      }
      return asMap(loadSourceFile(path, beside).value)
    })
    const own = Object.assign(
      {},
      ...[asMap(play['vars']), ...files].map(values => this.#vars.declare(values, false)),
    ) as VariableMap
    for (const prompt of [play['vars_prompt'] ?? []].flat())
      this.#vars.asked.add(stringifyValue(asMap(prompt)['name']))
    const names = withLocalVariables(own, this.#vars.names)
    const user = play['become_user']
    const env = convertEnvironment(play['environment'], names)
    return {
      names,
      beside,
      isHandler: false,
      becomes: play['become'] === true || (play['become'] === undefined && this.#isRoot()),
      ...(typeof user === 'string' && { user: convertString(user, names) ?? 'root' }),
      ...(env !== undefined && { env }),
      when: [],
      notify: [],
      ...(first !== undefined && this.#options.hosts !== undefined && { first }),
    }
  }

  /** Lists the hosts that match the given host or role names, in playbook order. */
  #matchHosts(selection: readonly string[] | undefined): readonly string[] {
    return Object.entries(this.#playbook.hosts)
      .filter(
        ([name, { roles = [] }]) =>
          selection === undefined || [name, ...roles].some(label => selection.includes(label)),
      )
      .map(([name]) => name)
  }

  /** True if tasks run as root without `become` in the play. */
  #isRoot(): boolean {
    const { hosts, ssh } = this.#playbook
    const becomes = this.#options.hosts?.inventory.groups.get('all')?.vars.get('ansible_become')?.value
    return (
      becomes === true || Object.values(hosts).every(({ user }) => (user ?? ssh?.user ?? 'root') === 'root')
    )
  }

  #login(user: Json | undefined): void {
    const { hosts, ssh } = this.#playbook
    if (typeof user !== 'string' || user === 'root' || ssh !== undefined) return
    if (Object.values(hosts).some(host => host.user !== undefined)) return
    Object.assign(this.#playbook, { ssh: { user, sudo: 'nopasswd' } })
  }

  /** Converts a play's `hosts` pattern to role and host names. Returns undefined for all hosts. */
  #hostsOf(pattern: Json | undefined): readonly string[] | undefined {
    const names = [pattern ?? []]
      .flat()
      .flatMap(part => stringifyValue(part).split(/[,:]/))
      .map(part => part.trim())
    if (names.length === 0 || names.includes('')) throw new UnsupportedError("the play has no 'hosts'")
    if (names.includes('localhost') || names.includes('127.0.0.1'))
      throw new UnsupportedError('it runs on this machine, and steps run on hosts')
    const unsupported = names.find(name => !/^[\w.-]+$/.test(name) && name !== '*')
    if (unsupported !== undefined)
      throw new UnsupportedError(`hosts by the pattern '${unsupported}': name roles and hosts`)
    if (names.includes('all') || names.includes('*')) return undefined
    return names.map(name => this.#hostOrRole(name))
  }

  #hostOrRole(name: string): string {
    const hosts: { [name: string]: HostSpec } = this.#playbook.hosts
    const role = toRoleName(name)
    if (Object.values(hosts).some(host => host.roles?.includes(role))) return role
    if (Object.hasOwn(hosts, name)) return name
    if (this.#options.hosts !== undefined)
      throw new UnsupportedError(`no host of the inventory is in '${name}'`)
    // Without an inventory, add a placeholder host whose address the user fills in.
    hosts[`${role}1`] = { address: null, roles: [role] } as unknown as HostSpec
    return role
  }

  #roles(location: SourceLocation, around: InheritedContext): readonly OwnStep[] {
    return [valueAt(location) ?? []].flat().flatMap((entry, i): readonly OwnStep[] => {
      const given = typeof entry === 'string' ? { role: entry } : asMap(entry)
      const { role, name = role, vars, ...more } = given
      const [keywords, params] = [true, false].map(wantKeywords =>
        Object.fromEntries(Object.entries(more).filter(([key]) => isKeyword(key) === wantKeywords)),
      )
      const task: VariableMap = {
        include_role: { name: name ?? null },
        ...keywords,
        vars: { ...asMap(vars), ...params },
      }
      return this.#tasks.task(childLocation(location, i), task, around)
    })
  }

  done(steps: readonly OwnStep[]): ImportedPlays {
    const { hosts, head } = this.#options
    const { asked, all, secrets } = this.#vars
    // Drop the inventory's notes about secrets, because the steps now refer to those secrets directly.
    const isObsolete = ({ path, text }: Remark): boolean =>
      path[0] === 'steps' || secrets.has(text.replace(/:.*/, ''))
    const remarks: Remark[] = (hosts?.draft.remarks ?? []).filter(remark => !isObsolete(remark))
    for (const name of asked) {
      all[name] ??= null
      remarks.push({
        path: ['vars', name],
        text: `nobody sets it: write it here, or give it with --set ${name}=…`,
        todo: true,
      })
    }
    const names = Object.keys(this.#playbook.hosts)
    if (hosts === undefined) {
      if (names.length === 0) Object.assign(this.#playbook.hosts, { server1: { address: null } })
      remarks.push({
        path: ['hosts'],
        text: 'write the addresses, or name the inventory: --inventory FILE',
        todo: true,
      })
    }
    const isNamed =
      this.#playbook.ssh !== undefined || Object.values(this.#playbook.hosts).some(({ user }) => user)
    if (hosts !== undefined && this.#becomes && !isNamed)
      remarks.push({
        path: ['hosts'],
        text: 'nobody is named who logs in: with Ansible it is whoever starts it, here root; name another one as in ssh: { user: ann, sudo: nopasswd }',
        todo: true,
      })
    const used = [...JSON.stringify(steps).matchAll(/secret\(\\"env:(\w+)\\"\)/g)].map(
      ([, name = '']) => name,
    )
    if (used.length > 0)
      remarks.push({
        path: ['steps'],
        text: `secrets are read from the environment: ${[...new Set(used)].join(', ')}`,
        todo: true,
      })
    for (const [text, stepNames] of this.#tasks.assumed)
      remarks.push({ path: ['steps'], text: `${text}: ${stepNames.join(', ')}`, todo: true })
    this.#remarkOpen(steps, ['steps'], remarks)
    const playbook = {
      ...this.#playbook,
      ...(Object.keys(all).length > 0 && { vars: all }),
      steps: [...steps],
    } as Playbook
    return {
      draft: { playbook, remarks, head },
      said: [...(hosts?.said ?? []), ...this.#tasks.said],
      templates: this.#templates,
    }
  }

  #remarkOpen(steps: readonly OwnStep[], path: Remark['path'], remarks: Remark[]): void {
    for (const [i, step] of steps.entries()) {
      const open = this.#tasks.open.get(step)
      if (open !== undefined)
        remarks.push({
          path: [...path, i],
          text: `not translated: ${open.why}`,
          original: open.original,
          todo: true,
        })
      if (step.steps !== undefined) this.#remarkOpen(step.steps, [...path, i, 'steps'], remarks)
    }
  }
}

function getPlayTitle(play: VariableMap): string {
  const { name, hosts } = play
  return typeof name === 'string' && name.trim() !== ''
    ? name.trim()
    : `Play on ${[hosts ?? 'hosts'].flat().map(stringifyValue).join(', ')}`
}
