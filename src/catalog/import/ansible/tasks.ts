import type { Json } from '../../../plan/step.ts'
import type { OwnStep } from '../../../playbook/schema.gen.ts'
import { carried, left, type Said } from '../outcome.ts'
import { withoutSecrets } from '../secrets.ts'
import {
  type Around,
  argsOf,
  becomingOf,
  isNever,
  conditionsOf,
  environmentOf,
  keywordsOf,
  MODULES,
  moduleOf,
  requireTold,
  shortName,
  textsOf,
} from './keywords.ts'
import { canFollow, followingOf } from './changes.ts'
import { mapOf, type Values, type Vars, withOwn } from './names.ts'
import { pairsOf } from './args.ts'
import { below, originalOf, type Source, sourceOf, type Spot, valueAt } from './source.ts'
import type { Beside, Site } from './task.ts'
import { wordsOf } from './texts.ts'
import { shown } from './meaning.ts'
import { Untold } from './untold.ts'

/** The reason why a task could not be converted, and its original YAML. */
export interface Open {
  readonly why: string
  readonly original: string
}

interface Handler {
  readonly spot: Spot
  readonly around: Around
}

/** Stops cycles of files that include each other. */
const DEEPEST = 20

/** Converts the tasks of one Ansible playbook to runbook steps. */
export class Tasks {
  /** Placeholder steps that the user has to rewrite by hand. */
  readonly open = new Map<OwnStep, Open>()
  readonly said: Said[] = []
  /** Maps each behaviour difference from Ansible to the names of the affected steps. */
  readonly assumed = new Map<string, string[]>()
  readonly handlers: Handler[] = []
  readonly #vars: Vars
  readonly #write: Site['write']
  readonly #taken = new Set<string>()
  readonly #atBoot = new Map<string, boolean>()
  /** Step names by the `register` variable of their task. */
  readonly #found = new Map<string, string>()
  /** Steps since the last handler flush, with the handlers that they notify. */
  #causes: { readonly step: string; readonly topics: readonly string[] }[] = []
  #depth = 0

  constructor(vars: Vars, write: Site['write']) {
    this.#vars = vars
    this.#write = write
  }

  /** Scans tasks in advance for run-time variables (`register`, `set_fact`) and for services enabled at boot. */
  find(value: Json): void {
    if (typeof value !== 'object' || value === null) return
    for (const [key, child] of Object.entries<Json>(value)) {
      if (key === 'register' && typeof child === 'string') this.#vars.found.add(child)
      else if (/^(service|systemd(_service)?)$/.test(shortName(key))) {
        const { name, enabled } = typeof child === 'string' ? pairsOf(child).pairs : mapOf(child)
        if (typeof name === 'string' && enabled !== undefined)
          this.#atBoot.set(name, /^(yes|true|on|1)$/i.test(shown(enabled)))
      } else if (shortName(key) === 'set_fact')
        for (const name of Object.keys(typeof child === 'string' ? pairsOf(child).pairs : mapOf(child)))
          this.#vars.found.add(name)
      else this.find(child)
    }
  }

  /** Converts the list of tasks at this location. */
  steps(location: Spot, inherited: Around): readonly OwnStep[] {
    const tasks = valueAt(location)
    if (tasks === undefined || tasks === null) return []
    if (!Array.isArray(tasks)) return [this.refused('Tasks', 'this is not a list of tasks', location)]
    return tasks.flatMap((_, i) => this.#step(below(location, i), inherited))
  }

  /** Creates a placeholder for a task that cannot be converted. It has no action, so `runbook validate` rejects it. */
  refused(name: string, why: string, location: Spot): OwnStep {
    const step = { name: this.named(name) }
    this.open.set(step, { why, original: originalOf(location) })
    this.#report(location, step.name, left(why))
    return step
  }

  /** Converts the handlers that were notified since the last flush, in definition order. */
  flush(): readonly OwnStep[] {
    // Like Ansible, run the handlers of roles first.
    const all = [...this.handlers].sort(
      (a, b) => Number(b.around.role !== undefined) - Number(a.around.role !== undefined),
    )
    const converted = all.flatMap(({ spot: location, around: inherited }) => {
      const task = mapOf(valueAt(location))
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

  #report({ source, path }: Spot, at: string, outcome: Pick<Said, 'became' | 'text'>): void {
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

  #step(location: Spot, inherited: Around): readonly OwnStep[] {
    return this.task(location, mapOf(valueAt(location)), inherited)
  }

  /** @param values the task as written, or an equivalent task built from a `roles` entry */
  task(location: Spot, values: Values, inherited: Around): readonly OwnStep[] {
    if (isNever(values)) {
      this.#report(location, titleOf(values), left("its tag 'never' keeps it from running"))
      return []
    }
    const asked = new Set(this.#vars.asked)
    try {
      if (values['block'] !== undefined) return this.#block(location, values, inherited)
      const module = shortName(moduleOf(values))
      if (/^(include|import)_(tasks|role)$/.test(module)) return this.#included(location, values, inherited)
      if (module === 'meta') return this.#meta(values[moduleOf(values)])
      return this.#convertModuleCall(location, values, inherited)
    } catch (error) {
      if (!(error instanceof Untold)) throw error
      this.#vars.asked = asked
      const step = this.refused(titleOf(values), error.message, location)
      const topics = [...inherited.notify, ...[values['notify'] ?? []].flat().map(String)]
      if (topics.length > 0) this.#causes.push({ step: step.name ?? '', topics })
      return [step]
    }
  }

  #meta(what: Json | undefined): readonly OwnStep[] {
    if (what !== 'flush_handlers') throw new Untold(`'meta: ${shown(what)}'`)
    return this.flush()
  }

  #convertModuleCall(location: Spot, given: Values, inherited: Around): readonly OwnStep[] {
    const trigger = followingOf(given['when'] ?? [], this.#found)
    const task = trigger === undefined ? given : { ...given, when: trigger.rest }
    const module = moduleOf(task)
    const { site, loop, when, notify, retries, hosts } = keywordsOf(task, inherited, shortName(module))
    const title = titleOf(task)
    const unneeded = (why: string): readonly OwnStep[] => {
      this.#report(location, title, left(why))
      return []
    }
    if (when === 'false') return unneeded('its condition never holds')
    const convert = MODULES[shortName(module)]
    if (convert === undefined) throw new Untold(`the module '${module}'`)
    const args = argsOf(task, module, site.names)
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
    if (trigger !== undefined && !canFollow(converted))
      throw new Untold('only restarts and commands can be triggered by a change')
    const name = this.named(loop?.labelKey === undefined ? title : `${title} \${{ item.${loop.labelKey} }}`)
    for (const text of assumed) this.assumed.set(text, [...(this.assumed.get(text) ?? []), name])
    if (notify.length > 0) this.#causes.push({ step: name, topics: notify })
    if (typeof task['register'] === 'string' && task['changed_when'] !== false)
      this.#found.set(task['register'], name)
    this.#report(location, name, carried(`steps.${name}`))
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
  #block(location: Spot, block: Values, inherited: Around): readonly OwnStep[] {
    for (const key of ['rescue', 'always', 'loop'])
      if (block[key] !== undefined) throw new Untold(`a block with '${key}'`)
    return this.steps(below(location, 'block'), this.#inherit(block, inherited))
  }

  /** Builds the context that tasks inherit from a block or an include. */
  #inherit(task: Values, inherited: Around): Around {
    requireTold(task)
    if (task['run_once'] === true) throw new Untold("'run_once' around other tasks")
    const names = withOwn(mapOf(task['vars']), inherited.names)
    const env = environmentOf(task['environment'], names) ?? inherited.env
    return {
      ...inherited,
      names,
      ...becomingOf(task, { ...inherited, names }),
      ...(env !== undefined && { env }),
      when: [...inherited.when, ...conditionsOf(task['when'], names)],
      notify: [...inherited.notify, ...textsOf(task['notify'], names)],
    }
  }

  #included(location: Spot, task: Values, inherited: Around): readonly OwnStep[] {
    const module = moduleOf(task)
    if (task['loop'] !== undefined || Object.keys(task).some(key => key.startsWith('with_')))
      throw new Untold('a loop around other tasks')
    const given = task[module] ?? null
    const args = typeof given === 'string' ? { file: given } : mapOf(given)
    const inner = this.#inherit(task, inherited)
    if (module.endsWith('role')) {
      const { name, ...more } = args
      const [unsupported] = Object.keys(more)
      if (typeof name !== 'string' || unsupported !== undefined)
        throw new Untold(`'${module}' with '${unsupported ?? 'no name'}'`)
      return this.#role(name, location, inner, mapOf(task['vars']))
    }
    const file = typeof args['file'] === 'string' ? wordsOf(args['file'], inner.names) : undefined
    if (file === undefined || file.includes('${{') || Object.keys(args).length > 1)
      throw new Untold(`'${module}' with more than a file`)
    const found = inherited.beside.find(file, 'tasks', inherited.role)
    if (found === undefined) throw new Untold(`there is no '${file}'`)
    return this.#read(found.path, inner)
  }

  #read(path: string, inherited: Around): readonly OwnStep[] {
    const source = opened(path, inherited.beside)
    this.find(source.value)
    if (this.#depth > DEEPEST) throw new Untold(`'${path}' includes itself`)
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
  #role(name: string, location: Spot, inherited: Around, params: Values): readonly OwnStep[] {
    const { beside } = inherited
    const read = (part: 'defaults' | 'vars' | 'meta'): Values => {
      const path = beside.part(name, part)
      return path === undefined ? {} : mapOf(opened(path, beside).value)
    }
    const tasks = beside.part(name, 'tasks')
    const handlers = beside.part(name, 'handlers')
    if (tasks === undefined && handlers === undefined)
      throw new Untold(`the role '${name}' was not found next to the playbook`)
    if ([read('meta')['dependencies'] ?? []].flat().length > 0)
      throw new Untold(`the role '${name}' depends on other roles`)
    const roleVars = {
      ...this.#vars.declare(read('defaults'), true),
      ...this.#vars.declare(read('vars'), false),
      ...params,
    }
    const inner: Around = { ...inherited, role: name, names: withOwn(roleVars, inherited.names) }
    if (handlers !== undefined) this.handle({ source: opened(handlers, beside), path: [] }, inner)
    const steps = tasks === undefined ? [] : this.#read(tasks, inner)
    if (steps.length === 0) return []
    this.#report(location, name, carried(`steps.${name}`))
    return [{ name: this.named(name), steps: [...steps] }]
  }

  /** Registers the list of handlers at this location. */
  handle(location: Spot, inherited: Around): void {
    const all = valueAt(location)
    if (!Array.isArray(all)) return
    const inner = { ...inherited, isHandler: true, when: [], notify: [] }
    this.handlers.push(...all.map((_, i) => ({ spot: below(location, i), around: inner })))
  }
}

export function opened(path: string, { read }: Beside): Source {
  const text = read(path)
  const source = text === undefined ? undefined : sourceOf(text, path)
  if (source === undefined) throw new Untold(`'${path}' cannot be read`)
  if ('message' in source) throw new Untold(`${path}:${source.line}: ${source.message}`)
  return source
}

/** Returns the task's name, or else a title made of its module and first string argument. */
function titleOf(task: Values): string {
  const name = task['name']
  if (typeof name === 'string' && name.trim() !== '') return name.replaceAll(/\{\{\s*|\s*\}\}/g, '').trim()
  const module =
    Object.keys(task).find(key => Object.hasOwn(MODULES, shortName(key))) ?? Object.keys(task)[0] ?? 'Step'
  const args = task[module]
  const subject =
    typeof args === 'string' ? args : Object.values(mapOf(args)).find(value => typeof value === 'string')
  const title = withoutSecrets(`${shortName(module)} ${subject ?? ''}`)
  return title
    .replaceAll(/\{\{|\}\}/g, ' ')
    .replaceAll(/\s+/g, ' ')
    .trim()
    .slice(0, 60)
}
