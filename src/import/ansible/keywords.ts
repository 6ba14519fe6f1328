import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'
import { ModuleArgs, parseKeyValuePairs } from './args.ts'
import { LOGIN_USER } from './privileges.ts'
import { translateCondition } from './cel.ts'
import { commandModules } from './commandModules.ts'
import { fileModules } from './fileModules.ts'
import { type Loop, convertLoop } from './loops.ts'
import { type NameResolver, asLogicalTerm, stringifyValue } from './celValue.ts'
import { asMap, type VariableMap, withLocalVariables } from './variables.ts'
import { systemModules } from './systemModules.ts'
import type { ModuleConverter, TaskContext } from './task.ts'
import { convertString } from './strings.ts'
import { UnsupportedError } from './unsupported.ts'

/** Settings that a task inherits from its enclosing block, role and play. */
export interface InheritedContext extends Pick<
  TaskContext,
  'names' | 'beside' | 'role' | 'env' | 'isHandler'
> {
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
const UNSUPPORTED_KEYWORDS: { readonly [key: string]: string } = {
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

export const MODULES: { readonly [name: string]: ModuleConverter } = {
  ...fileModules,
  ...commandModules,
  ...systemModules,
}

/** Ansible skips tasks tagged `never` unless their tags are requested explicitly. */
export function hasNeverTag({ tags = null }: VariableMap): boolean {
  return [tags].flat().some(tag => stringifyValue(tag).split(',').includes('never'))
}

export function stripCollectionPrefix(module: string): string {
  return module.replace(/^(ansible\.(builtin|legacy|posix)|community\.general)\./, '')
}

export function getModuleName(task: VariableMap): string {
  const [module, another] = Object.keys(task).filter(key => !KEYWORDS.has(key) && !key.startsWith('with_'))
  if (task['action'] !== undefined || task['local_action'] !== undefined)
    throw new UnsupportedError("'action'")
  if (module === undefined) throw new UnsupportedError('it names no module')
  if (another !== undefined) throw new UnsupportedError(`it names two modules, '${module}' and '${another}'`)
  return module
}

/** Accepts module arguments as a map or as a `key=value` string. */
export function parseModuleArgs(task: VariableMap, module: string, names: NameResolver): ModuleArgs {
  const raw = task[module] ?? null
  const short = stripCollectionPrefix(module)
  const isFreeForm = ['command', 'shell', 'raw'].includes(short)
  const args: VariableMap =
    typeof raw !== 'string' ? asMap(raw) : isFreeForm ? { _raw_params: raw } : parseKeyValuePairs(raw).pairs
  if (typeof raw === 'string' && !isFreeForm && parseKeyValuePairs(raw).rest !== '')
    throw new UnsupportedError(`'${parseKeyValuePairs(raw).rest}' does not have the form key=value`)
  return new ModuleArgs({ ...asMap(task['args']), ...args }, names)
}

export interface TaskKeywords {
  readonly loop?: Loop
  readonly site: Pick<TaskContext, 'names' | 'user' | 'env'>
  readonly when?: string
  readonly notify: readonly string[]
  readonly retries?: number
  readonly hosts?: readonly string[]
}

export function isKeyword(key: string): boolean {
  return KEYWORDS.has(key)
}

export function rejectUnsupportedKeywords(task: VariableMap): void {
  for (const [key, why] of Object.entries(UNSUPPORTED_KEYWORDS))
    if (task[key] !== undefined && task[key] !== false) throw new UnsupportedError(why)
  if (task['check_mode'] === true) throw new UnsupportedError("'check_mode: yes', which changes nothing")
}

export function convertKeywords(
  task: VariableMap,
  inherited: InheritedContext,
  module: string,
): TaskKeywords {
  rejectUnsupportedKeywords(task)
  const changed = task['changed_when']
  if (changed !== undefined && typeof changed !== 'boolean')
    throw new UnsupportedError("'changed_when': a 'goal' says what is so afterwards")
  const taskNames = withLocalVariables(asMap(task['vars']), inherited.names)
  const loop = convertLoop(task, taskNames)
  const names = loop?.names ?? taskNames
  const when = [...inherited.when, ...convertConditions(task['when'], names)]
  const env = convertEnvironment(task['environment'], names) ?? inherited.env
  if (env !== undefined && !['command', 'shell', 'raw'].includes(module))
    throw new UnsupportedError("'environment'")
  if (task['run_once'] === true && inherited.first === undefined) throw new UnsupportedError("'run_once'")
  const retries = convertRetries(task)
  return {
    ...(loop && { loop }),
    site: { names, ...resolveTaskUser(task, { ...inherited, names }), ...(env && { env }) },
    ...(when.length > 0 && { when: joinConditions(when) }),
    notify: changed === false ? [] : [...inherited.notify, ...toConstantStrings(task['notify'], names)],
    ...(retries !== undefined && { retries }),
    ...(task['run_once'] === true && inherited.first !== undefined && { hosts: [inherited.first] }),
  }
}

export function convertConditions(when: Json | undefined, names: NameResolver): readonly string[] {
  const condition = when === undefined || when === null ? undefined : translateCondition(when, names)
  return condition === undefined ? [] : [condition]
}

function joinConditions(when: readonly string[]): string {
  if (when.includes('false')) return 'false'
  const [first = '', ...others] = when
  return others.length === 0 ? first : when.map(asLogicalTerm).join(' && ')
}

export function resolveBecome(
  task: VariableMap,
  inherited: InheritedContext,
): Pick<InheritedContext, 'becomes' | 'user'> {
  const { become = inherited.becomes, become_user } = task
  if (typeof become !== 'boolean') throw new UnsupportedError("'become' that differs by host")
  const user = typeof become_user === 'string' ? convertString(become_user, inherited.names) : inherited.user
  return { becomes: become, ...(user !== undefined && { user }) }
}

/** Returns the user that runs the task, or no user for root. */
function resolveTaskUser(task: VariableMap, inherited: InheritedContext): { readonly user?: string } {
  const { becomes, user } = resolveBecome(task, inherited)
  if (!becomes) return { user: LOGIN_USER }
  return user === undefined || user === 'root' ? {} : { user }
}

export function convertEnvironment(
  value: Json | undefined,
  names: NameResolver,
): { readonly [name: string]: string } | undefined {
  if (value === undefined || value === null) return undefined
  if (!isObject(value)) throw new UnsupportedError("'environment' must be a map")
  return Object.fromEntries(
    Object.entries(value).map(([name, item]) => [
      name,
      typeof item === 'string' ? (convertString(item, names) ?? '') : stringifyValue(item),
    ]),
  )
}

export function toConstantStrings(value: Json | undefined, names: NameResolver): readonly string[] {
  if (value === undefined || value === null) return []
  const items = Array.isArray(value) ? (value as readonly Json[]) : [value]
  return items.map(item => {
    const text = convertString(stringifyValue(item), names) ?? ''
    if (text.includes('${{')) throw new UnsupportedError(`'${stringifyValue(item)}' differs by host`)
    return text
  })
}

/** Converts only `until: result is succeeded`, which is a plain retry on failure. */
function convertRetries({ until, retries, delay }: VariableMap): number | undefined {
  if (until === undefined) return undefined
  if (
    !/^\s*\w+ is (succeeded|success|not failed)\s*$/.test(stringifyValue(until)) ||
    (delay !== undefined && delay !== 5)
  )
    throw new UnsupportedError("'until': 'retries' tries again what failed, and 'waitFor' waits")
  return typeof retries === 'number' ? retries : 3
}
