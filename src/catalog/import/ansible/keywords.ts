import { isObject } from '../../../plan/check.ts'
import type { Json } from '../../../plan/step.ts'
import { Args, pairsOf } from './args.ts'
import { LOGIN } from './becoming.ts'
import { conditionOf } from './cel.ts'
import { commandModules } from './commandModules.ts'
import { fileModules } from './fileModules.ts'
import { type Loop, loopOf } from './loops.ts'
import { type Names, term, shown } from './meaning.ts'
import { mapOf, type Values, withOwn } from './names.ts'
import { systemModules } from './systemModules.ts'
import type { Module, Site } from './task.ts'
import { wordsOf } from './texts.ts'
import { Untold } from './untold.ts'

/** Settings that a task inherits from its enclosing block, role and play. */
export interface Around extends Pick<Site, 'names' | 'beside' | 'role' | 'env' | 'isHandler'> {
  /** True if the task has root privileges, through its login or through `become`. */
  readonly becomes: boolean
  /** The value of `become_user`. */
  readonly user?: string
  /** Enclosing `when` conditions, already translated to CEL. */
  readonly when: readonly string[]
  readonly notify: readonly string[]
  /** First host of the play, if known. Used for `run_once`. */
  readonly first?: string
}

/** Ansible's task keywords. Any other key of a task is a module name. */
const KEYWORDS = new Set(
  `action always any_errors_fatal args async become become_exe become_flags become_method become_user block changed_when
  check_mode collections connection debugger delay delegate_facts delegate_to diff environment failed_when ignore_errors
  ignore_unreachable listen local_action loop loop_control module_defaults name no_log notify poll port register remote_user
  rescue retries run_once tags throttle timeout until vars when`.split(/\s+/),
)

/** Keywords that cannot be converted, each with the explanation shown to the user. */
const UNTOLD: { readonly [key: string]: string } = {
  action: "'action'",
  async: "'async'",
  connection: "'connection'",
  delegate_to: "'delegate_to': name the hosts of the step, or 'drain' around a change behind a balancer",
  failed_when: "'failed_when': 'exits' lists the exit codes that count as success",
  ignore_errors: "'ignore_errors': a group has 'mayFail'",
  ignore_unreachable: "'ignore_unreachable': a group has 'mayFail'",
  local_action: "'local_action': steps run on hosts",
  module_defaults: "'module_defaults'",
  port: "'port'",
  remote_user: "'remote_user'",
  throttle: "'throttle': a group has 'atOnce'",
  timeout: "'timeout'",
}

export const MODULES: { readonly [name: string]: Module } = {
  ...fileModules,
  ...commandModules,
  ...systemModules,
}

/** Ansible skips tasks tagged `never` unless their tags are requested explicitly. */
export function isNever({ tags = null }: Values): boolean {
  return [tags].flat().some(tag => shown(tag).split(',').includes('never'))
}

export function shortName(module: string): string {
  return module.replace(/^(ansible\.(builtin|legacy|posix)|community\.general)\./, '')
}

export function moduleOf(task: Values): string {
  const [module, another] = Object.keys(task).filter(key => !KEYWORDS.has(key) && !key.startsWith('with_'))
  if (task['action'] !== undefined || task['local_action'] !== undefined) throw new Untold("'action'")
  if (module === undefined) throw new Untold('it names no module')
  if (another !== undefined) throw new Untold(`it names two modules, '${module}' and '${another}'`)
  return module
}

/** Accepts module arguments as a map or as a `key=value` string. */
export function argsOf(task: Values, module: string, names: Names): Args {
  const raw = task[module] ?? null
  const short = shortName(module)
  const isFreeForm = ['command', 'shell', 'raw'].includes(short)
  const args: Values =
    typeof raw !== 'string' ? mapOf(raw) : isFreeForm ? { _raw_params: raw } : pairsOf(raw).pairs
  if (typeof raw === 'string' && !isFreeForm && pairsOf(raw).rest !== '')
    throw new Untold(`'${pairsOf(raw).rest}' does not have the form key=value`)
  return new Args({ ...mapOf(task['args']), ...args }, names)
}

export interface Said {
  readonly loop?: Loop
  readonly site: Pick<Site, 'names' | 'user' | 'env'>
  readonly when?: string
  readonly notify: readonly string[]
  readonly retries?: number
  readonly hosts?: readonly string[]
}

export function isKeyword(key: string): boolean {
  return KEYWORDS.has(key)
}

export function requireTold(task: Values): void {
  for (const [key, why] of Object.entries(UNTOLD))
    if (task[key] !== undefined && task[key] !== false) throw new Untold(why)
  if (task['check_mode'] === true) throw new Untold("'check_mode: yes', which changes nothing")
}

export function keywordsOf(task: Values, inherited: Around, module: string): Said {
  requireTold(task)
  const changed = task['changed_when']
  if (changed !== undefined && typeof changed !== 'boolean')
    throw new Untold("'changed_when': a 'goal' says what is so afterwards")
  const taskNames = withOwn(mapOf(task['vars']), inherited.names)
  const loop = loopOf(task, taskNames)
  const names = loop?.names ?? taskNames
  const when = [...inherited.when, ...conditionsOf(task['when'], names)]
  const env = environmentOf(task['environment'], names) ?? inherited.env
  if (env !== undefined && !['command', 'shell', 'raw'].includes(module)) throw new Untold("'environment'")
  if (task['run_once'] === true && inherited.first === undefined) throw new Untold("'run_once'")
  const retries = retriesOf(task)
  return {
    ...(loop && { loop }),
    site: { names, ...userOf(task, { ...inherited, names }), ...(env && { env }) },
    ...(when.length > 0 && { when: joined(when) }),
    notify: changed === false ? [] : [...inherited.notify, ...textsOf(task['notify'], names)],
    ...(retries !== undefined && { retries }),
    ...(task['run_once'] === true && inherited.first !== undefined && { hosts: [inherited.first] }),
  }
}

export function conditionsOf(when: Json | undefined, names: Names): readonly string[] {
  const condition = when === undefined || when === null ? undefined : conditionOf(when, names)
  return condition === undefined ? [] : [condition]
}

function joined(when: readonly string[]): string {
  if (when.includes('false')) return 'false'
  const [first = '', ...others] = when
  return others.length === 0 ? first : when.map(term).join(' && ')
}

export function becomingOf(task: Values, inherited: Around): Pick<Around, 'becomes' | 'user'> {
  const { become = inherited.becomes, become_user } = task
  if (typeof become !== 'boolean') throw new Untold("'become' that differs by host")
  const user = typeof become_user === 'string' ? wordsOf(become_user, inherited.names) : inherited.user
  return { becomes: become, ...(user !== undefined && { user }) }
}

/** Returns the user that runs the task, or no user for root. */
function userOf(task: Values, inherited: Around): { readonly user?: string } {
  const { becomes, user } = becomingOf(task, inherited)
  if (!becomes) return { user: LOGIN }
  return user === undefined || user === 'root' ? {} : { user }
}

export function environmentOf(
  value: Json | undefined,
  names: Names,
): { readonly [name: string]: string } | undefined {
  if (value === undefined || value === null) return undefined
  if (!isObject(value)) throw new Untold("'environment' must be a map")
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [
      name,
      typeof item === 'string' ? (wordsOf(item, names) ?? '') : shown(item),
    ]),
  )
}

export function textsOf(value: Json | undefined, names: Names): readonly string[] {
  if (value === undefined || value === null) return []
  const items = Array.isArray(value) ? (value as readonly Json[]) : [value]
  return items.map(item => {
    const text = wordsOf(shown(item), names) ?? ''
    if (text.includes('${{')) throw new Untold(`'${shown(item)}' differs by host`)
    return text
  })
}

/** Converts only `until: result is succeeded`, which is a plain retry on failure. */
function retriesOf({ until, retries, delay }: Values): number | undefined {
  if (until === undefined) return undefined
  if (
    !/^\s*\w+ is (succeeded|success|not failed)\s*$/.test(shown(until)) ||
    (delay !== undefined && delay !== 5)
  )
    throw new Untold("'until': 'retries' tries again what failed, and 'waitFor' waits")
  return typeof retries === 'number' ? retries : 3
}
