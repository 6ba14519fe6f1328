import type { Json } from '../../plan/step.ts'
import type { OwnStep } from '../../playbook/schema.gen.ts'
import { reportCopied, reportDropped, type ImportReportEntry } from '../outcome.ts'
import { redactSecrets } from '../secrets.ts'
import {
  type InheritedContext,
  parseModuleArgs,
  resolveBecome,
  hasNeverTag,
  convertConditions,
  convertEnvironment,
  convertKeywords,
  MODULES,
  getModuleName,
  rejectUnsupportedKeywords,
  stripCollectionPrefix,
  toConstantStrings,
} from './keywords.ts'
import { supportsOnChange, parseChangeTrigger } from './changes.ts'
import { asMap, type VariableMap, type PlaybookVariables, withLocalVariables } from './variables.ts'
import { parseKeyValuePairs } from './args.ts'
import {
  childLocation,
  getRedactedSourceText,
  type Source,
  parseSource,
  type SourceLocation,
  valueAt,
} from './source.ts'
import type { PlaybookFiles, TaskContext } from './task.ts'
import { convertString } from './strings.ts'
import { stringifyValue } from './celValue.ts'
import { UnsupportedError } from './unsupported.ts'

/** The reason why a task could not be converted, and its original YAML. */
export interface UnconvertedTask {
  readonly why: string
  readonly original: string
}

interface Handler {
  readonly spot: SourceLocation
  readonly around: InheritedContext
}

/** Stops cycles of files that include each other. */
const MAX_INCLUDE_DEPTH = 20

/** Converts the tasks of one Ansible playbook to runbook steps. */
export class TaskConverter {
  /** Placeholder steps that the user has to rewrite by hand. */
  readonly open = new Map<OwnStep, UnconvertedTask>()
  readonly said: ImportReportEntry[] = []
  /** Maps each behaviour difference from Ansible to the names of the affected steps. */
  readonly assumed = new Map<string, string[]>()
  readonly handlers: Handler[] = []
  readonly #vars: PlaybookVariables
  readonly #write: TaskContext['write']
  readonly #taken = new Set<string>()
  readonly #atBoot = new Map<string, boolean>()
  /** Step names by the `register` variable of their task. */
  readonly #found = new Map<string, string>()
  /** Steps since the last handler flush, with the handlers that they notify. */
  #causes: { readonly step: string; readonly topics: readonly string[] }[] = []
  #depth = 0

  constructor(vars: PlaybookVariables, write: TaskContext['write']) {
    this.#vars = vars
    this.#write = write
  }

  /** Scans tasks in advance for run-time variables (`register`, `set_fact`) and for services enabled at boot. */
  find(value: Json): void {
    if (typeof value !== 'object' || value === null) return
    for (const [key, child] of Object.entries<Json>(value)) {
      if (key === 'register' && typeof child === 'string') this.#vars.found.add(child)
      else if (/^(service|systemd(_service)?)$/.test(stripCollectionPrefix(key))) {
        const { name, enabled } = typeof child === 'string' ? parseKeyValuePairs(child).pairs : asMap(child)
        if (typeof name === 'string' && enabled !== undefined)
          this.#atBoot.set(name, /^(yes|true|on|1)$/i.test(stringifyValue(enabled)))
      } else if (stripCollectionPrefix(key) === 'set_fact')
        for (const name of Object.keys(
          typeof child === 'string' ? parseKeyValuePairs(child).pairs : asMap(child),
        ))
          this.#vars.found.add(name)
      else this.find(child)
    }
  }

  /** Converts the list of tasks at this location. */
  steps(location: SourceLocation, inherited: InheritedContext): readonly OwnStep[] {
    const tasks = valueAt(location)
    if (tasks === undefined || tasks === null) return []
    if (!Array.isArray(tasks)) return [this.refused('Tasks', 'this is not a list of tasks', location)]
    return tasks.flatMap((_, i) => this.#step(childLocation(location, i), inherited))
  }

  /** Creates a placeholder for a task that cannot be converted. It has no action, so `runbook validate` rejects it. */
  refused(name: string, why: string, location: SourceLocation): OwnStep {
    const step = { name: this.named(name) }
    this.open.set(step, { why, original: getRedactedSourceText(location) })
    this.#report(location, step.name, reportDropped(why))
    return step
  }

  /** Converts the handlers that were notified since the last flush, in definition order. */
  flush(): readonly OwnStep[] {
    // Like Ansible, run the handlers of roles first.
    const all = [...this.handlers].sort(
      (a, b) => Number(b.around.role !== undefined) - Number(a.around.role !== undefined),
    )
    const converted = all.flatMap(({ spot: location, around: inherited }) => {
      const task = asMap(valueAt(location))
      const topics = [task['name'], ...[task['listen'] ?? []].flat()].map(String)
      const causes = this.#causes.filter(cause => cause.topics.some(topic => topics.includes(topic)))
      if (causes.length === 0) return []
      return this.#step(location, inherited).map(step => {
        const after = { ...step, onChange: [...new Set(causes.map(cause => cause.step))] }
        const open = this.open.get(step)
        if (open === undefined) return after
        // An unconverted handler stays a placeholder, so list its triggers in the explanation instead.
        this.open.set(step, {
          ...open,
          why: `${open.why}; it follows ${after.onChange.map(cause => `'${cause}'`).join(', ')}`,
        })
        return step
      })
    })
    this.#causes = []
    return converted
  }

  #report(
    { source, path }: SourceLocation,
    at: string,
    outcome: Pick<ImportReportEntry, 'became' | 'text'>,
  ): void {
    const { file } = source
    this.said.push({ line: source.lineOf(path), at, ...outcome, ...(file !== undefined && { file }) })
  }

  /** Returns a unique step name, appending a number if necessary. */
  named(wanted: string): string {
    const name = /[\p{L}\p{N}]/u.test(wanted) ? wanted : 'Step'
    for (let i = 1; ; i++) {
      const candidate = i === 1 ? name : `${name} (${i})`
      const key = candidate.toLowerCase().replaceAll(/[^\p{L}\p{N}]+/gu, '-')
      if (this.#taken.has(key)) continue
      this.#taken.add(key)
      return candidate
    }
  }

  #step(location: SourceLocation, inherited: InheritedContext): readonly OwnStep[] {
    return this.task(location, asMap(valueAt(location)), inherited)
  }

  /** @param values the task as written, or an equivalent task built from a `roles` entry */
  task(location: SourceLocation, values: VariableMap, inherited: InheritedContext): readonly OwnStep[] {
    if (hasNeverTag(values)) {
      this.#report(location, getTaskTitle(values), reportDropped("its tag 'never' keeps it from running"))
      return []
    }
    const asked = new Set(this.#vars.asked)
    try {
      if (values['block'] !== undefined) return this.#block(location, values, inherited)
      const module = stripCollectionPrefix(getModuleName(values))
      if (/^(include|import)_(tasks|role)$/.test(module)) return this.#included(location, values, inherited)
      if (module === 'meta') return this.#meta(values[getModuleName(values)])
      return this.#convertModuleCall(location, values, inherited)
    } catch (error) {
      if (!(error instanceof UnsupportedError)) throw error
      this.#vars.asked = asked
      const step = this.refused(getTaskTitle(values), error.message, location)
      const topics = [...inherited.notify, ...[values['notify'] ?? []].flat().map(String)]
      if (topics.length > 0) this.#causes.push({ step: step.name ?? '', topics })
      return [step]
    }
  }

  #meta(what: Json | undefined): readonly OwnStep[] {
    if (what !== 'flush_handlers') throw new UnsupportedError(`'meta: ${stringifyValue(what)}'`)
    return this.flush()
  }

  #convertModuleCall(
    location: SourceLocation,
    given: VariableMap,
    inherited: InheritedContext,
  ): readonly OwnStep[] {
    const trigger = parseChangeTrigger(given['when'] ?? [], this.#found)
    const task = trigger === undefined ? given : { ...given, when: trigger.rest }
    const module = getModuleName(task)
    const { site, loop, when, notify, retries, hosts } = convertKeywords(
      task,
      inherited,
      stripCollectionPrefix(module),
    )
    const title = getTaskTitle(task)
    const unneeded = (why: string): readonly OwnStep[] => {
      this.#report(location, title, reportDropped(why))
      return []
    }
    if (when === 'false') return unneeded('its condition never holds')
    const convert = MODULES[stripCollectionPrefix(module)]
    if (convert === undefined) throw new UnsupportedError(`the module '${module}'`)
    const args = parseModuleArgs(task, module, site.names)
    const assumed: string[] = []
    const { beside, role } = inherited
    const converted = convert(args, {
      ...site,
      ...(role !== undefined && { role }),
      beside,
      isHandler: inherited.isHandler || trigger !== undefined,
      atBoot: this.#atBoot,
      write: this.#write,
      assume: text => void assumed.push(text),
    })
    if ('unneeded' in converted) return unneeded(`not needed: ${converted.unneeded}`)
    args.end()
    if (trigger !== undefined && !supportsOnChange(converted))
      throw new UnsupportedError('only restarts and commands can be triggered by a change')
    const name = this.named(loop?.labelKey === undefined ? title : `${title} \${{ item.${loop.labelKey} }}`)
    for (const text of assumed) this.assumed.set(text, [...(this.assumed.get(text) ?? []), name])
    if (notify.length > 0) this.#causes.push({ step: name, topics: notify })
    if (typeof task['register'] === 'string' && task['changed_when'] !== false)
      this.#found.set(task['register'], name)
    this.#report(location, name, reportCopied(`steps.${name}`))
    return [
      {
        name,
        ...(hosts !== undefined && { hosts: [...hosts] }),
        ...(when !== undefined && { when }),
        ...(loop !== undefined && { forEach: loop.forEach }),
        ...(retries !== undefined && { retries }),
        ...(trigger !== undefined && { onChange: [...trigger.causes] }),
        ...converted,
      } as OwnStep,
    ]
  }

  /** Flattens a block: each task inside inherits the block's keywords. */
  #block(location: SourceLocation, block: VariableMap, inherited: InheritedContext): readonly OwnStep[] {
    for (const key of ['rescue', 'always', 'loop'])
      if (block[key] !== undefined) throw new UnsupportedError(`a block with '${key}'`)
    return this.steps(childLocation(location, 'block'), this.#inherit(block, inherited))
  }

  /** Builds the context that tasks inherit from a block or an include. */
  #inherit(task: VariableMap, inherited: InheritedContext): InheritedContext {
    rejectUnsupportedKeywords(task)
    if (task['run_once'] === true) throw new UnsupportedError("'run_once' around other tasks")
    const names = withLocalVariables(asMap(task['vars']), inherited.names)
    const env = convertEnvironment(task['environment'], names) ?? inherited.env
    return {
      ...inherited,
      names,
      ...resolveBecome(task, { ...inherited, names }),
      ...(env !== undefined && { env }),
      when: [...inherited.when, ...convertConditions(task['when'], names)],
      notify: [...inherited.notify, ...toConstantStrings(task['notify'], names)],
    }
  }

  #included(location: SourceLocation, task: VariableMap, inherited: InheritedContext): readonly OwnStep[] {
    const module = getModuleName(task)
    if (task['loop'] !== undefined || Object.keys(task).some(key => key.startsWith('with_')))
      throw new UnsupportedError('a loop around other tasks')
    const given = task[module] ?? null
    const args = typeof given === 'string' ? { file: given } : asMap(given)
    const inner = this.#inherit(task, inherited)
    if (module.endsWith('role')) {
      const { name, ...more } = args
      const [unsupported] = Object.keys(more)
      if (typeof name !== 'string' || unsupported !== undefined)
        throw new UnsupportedError(`'${module}' with '${unsupported ?? 'no name'}'`)
      return this.#role(name, location, inner, asMap(task['vars']))
    }
    const file = typeof args['file'] === 'string' ? convertString(args['file'], inner.names) : undefined
    if (file === undefined || file.includes('${{') || Object.keys(args).length > 1)
      throw new UnsupportedError(`'${module}' with more than a file`)
    const found = inherited.beside.find(file, 'tasks', inherited.role)
    if (found === undefined) throw new UnsupportedError(`there is no '${file}'`)
    return this.#read(found.path, inner)
  }

  #read(path: string, inherited: InheritedContext): readonly OwnStep[] {
    const source = loadSourceFile(path, inherited.beside)
    this.find(source.value)
    if (this.#depth > MAX_INCLUDE_DEPTH) throw new UnsupportedError(`'${path}' includes itself`)
    this.#depth += 1
    try {
      return this.steps({ source, path: [] }, inherited)
    } finally {
      this.#depth -= 1
    }
  }

  /**
   * Converts a role to a group of steps.
   * @param params role parameters, which override the role's own variables
   */
  #role(
    name: string,
    location: SourceLocation,
    inherited: InheritedContext,
    params: VariableMap,
  ): readonly OwnStep[] {
    const { beside } = inherited
    const read = (part: 'defaults' | 'vars' | 'meta'): VariableMap => {
      const path = beside.part(name, part)
      return path === undefined ? {} : asMap(loadSourceFile(path, beside).value)
    }
    const tasks = beside.part(name, 'tasks')
    const handlers = beside.part(name, 'handlers')
    if (tasks === undefined && handlers === undefined)
      throw new UnsupportedError(`the role '${name}' was not found next to the playbook`)
    if ([read('meta')['dependencies'] ?? []].flat().length > 0)
      throw new UnsupportedError(`the role '${name}' depends on other roles`)
    const roleVars = {
      ...this.#vars.declare(read('defaults'), true),
      ...this.#vars.declare(read('vars'), false),
      ...params,
    }
    const inner: InheritedContext = {
      ...inherited,
      role: name,
      names: withLocalVariables(roleVars, inherited.names),
    }
    if (handlers !== undefined) this.handle({ source: loadSourceFile(handlers, beside), path: [] }, inner)
    const steps = tasks === undefined ? [] : this.#read(tasks, inner)
    if (steps.length === 0) return []
    this.#report(location, name, reportCopied(`steps.${name}`))
    return [{ name: this.named(name), steps: [...steps] }]
  }

  /** Registers the list of handlers at this location. */
  handle(location: SourceLocation, inherited: InheritedContext): void {
    const all = valueAt(location)
    if (!Array.isArray(all)) return
    const inner = { ...inherited, isHandler: true, when: [], notify: [] }
    this.handlers.push(...all.map((_, i) => ({ spot: childLocation(location, i), around: inner })))
  }
}

export function loadSourceFile(path: string, { read }: PlaybookFiles): Source {
  const text = read(path)
  const source = text === undefined ? undefined : parseSource(text, path)
  if (source === undefined) throw new UnsupportedError(`'${path}' cannot be read`)
  if ('message' in source) throw new UnsupportedError(`${path}:${source.line}: ${source.message}`)
  return source
}

/** Returns the task's name, or else a title made of its module and first string argument. */
function getTaskTitle(task: VariableMap): string {
  const name = task['name']
  if (typeof name === 'string' && name.trim() !== '') return name.replaceAll(/\{\{\s*|\s*\}\}/g, '').trim()
  const module =
    Object.keys(task).find(key => Object.hasOwn(MODULES, stripCollectionPrefix(key))) ??
    Object.keys(task)[0] ??
    'Step'
  const args = task[module]
  const subject =
    typeof args === 'string' ? args : Object.values(asMap(args)).find(value => typeof value === 'string')
  const title = redactSecrets(`${stripCollectionPrefix(module)} ${subject ?? ''}`)
  return title
    .replaceAll(/\{\{|\}\}/g, ' ')
    .replaceAll(/\s+/g, ' ')
    .trim()
    .slice(0, 60)
}
