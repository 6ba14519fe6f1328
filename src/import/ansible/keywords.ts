import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'
import { parseKeyValuePairs } from './args.ts'
import { stringifyValue } from './celValue.ts'
import type { VariableMap } from './samples.ts'
import type { Scope } from './scope.ts'
import { convertString, translateIfSingleExpression } from './strings.ts'
import { LOGIN_USER } from './task.ts'
import { UnsupportedError } from './unsupported.ts'
import { asList, asMap } from './variables.ts'
import { mergeVariables } from './vaultFiles.ts'

/** Settings that a task inherits from its enclosing block, role and play. */
export interface InheritedContext {
  readonly scope: Scope
  /** True if the Ansible task may switch users, because it has `become` or logs in as root. */
  readonly becomes: boolean
  /** The value of `become_user`. */
  readonly user?: string
  readonly env?: { readonly [name: string]: string }
  /** The `when` conditions of enclosing blocks and imports, as functions because Ansible re-evaluates them for every task. */
  readonly when: readonly ((scope: Scope) => string)[]
  readonly notify: readonly Json[]
  readonly ignoresErrors?: true
  /** For handlers: the steps that trigger the handler when they change something. */
  readonly causes?: readonly string[]
  readonly runsOnce?: true
  /** The unconverted value of `delegate_to`. */
  readonly delegate?: string
  /** The hosts of the Ansible play, if there is an inventory. `run_once` tasks run on the first. */
  readonly targets?: readonly string[]
  /** CEL condition that selects the hosts which the Ansible play targets. */
  readonly onHosts: string
}

/** Ansible's task keywords. Any other key of a task is a module name. */
const KEYWORDS = new Set(
  `action always any_errors_fatal args async become become_exe become_flags become_method become_user block changed_when
  check_mode collections connection debugger delay delegate_facts delegate_to diff environment failed_when ignore_errors
  ignore_unreachable listen local_action loop loop_control module_defaults name no_log notify poll port register remote_user
  rescue retries run_once static tags throttle timeout until vars when`.split(/\s+/),
)

/** Keywords that cannot be converted, each with the explanation shown to the user. */
const UNSUPPORTED_KEYWORDS: { readonly [key: string]: string } = {
  become_flags: "'become_flags'",
  ignore_unreachable: "'ignore_unreachable': a group has 'mayFail'",
  module_defaults: "'module_defaults'",
  port: "'port'",
  remote_user: "'remote_user'",
  throttle: "'throttle': a group has 'atOnce'",
  timeout: "'timeout'",
}

/** Ansible skips tasks tagged `never` unless their tags are requested explicitly. */
export function hasNeverTag({ tags }: VariableMap): boolean {
  return asList(tags).some(tag => stringifyValue(tag).split(',').includes('never'))
}

export function isKeyword(key: string): boolean {
  return KEYWORDS.has(key)
}

export interface ModuleCall {
  /** Ansible module name without its collection prefix: 'copy' for 'ansible.builtin.copy'. */
  readonly module: string
  /** The module's arguments. A free-form command line or file name is stored under `_raw_params`. */
  readonly args: VariableMap
}

const FREE_FORM = /^(command|shell|raw|script|meta|include|(include|import)_(tasks|vars))$/

/** Finds the module of a task, and accepts its arguments as a map or as a `key=value` string. */
export function parseModuleCall(task: VariableMap): ModuleCall {
  const [key, another] = Object.keys(task).filter(name => !KEYWORDS.has(name) && !name.startsWith('with_'))
  if (another !== undefined) throw new UnsupportedError(`it names two modules, '${key}' and '${another}'`)
  const action = stringifyValue(task['action'] ?? task['local_action']).replace(
    /^\{\{ *ansible_pkg_mgr *\}\}/,
    'package',
  )
  const [, name = key, line] = /^([\w.]+)(?:\s+([^]*))?$/.exec(action) ?? []
  if (name === undefined) throw new UnsupportedError(action === '' ? 'it names no module' : "'action'")
  const module = name.replace(
    /^(ansible\.(builtin|legacy|posix)|community\.(general|mysql|postgresql))\./,
    '',
  )
  const raw = line ?? task[name] ?? null
  if (typeof task['args'] === 'string') throw new UnsupportedError("'args' that are given by a variable")
  const extra = asMap(task['args'])
  if (typeof raw !== 'string') return { module, args: { ...extra, ...asMap(raw) } }
  if (FREE_FORM.test(module) && !/^(file|dir)=/.test(raw))
    return { module, args: { ...extra, _raw_params: raw } }
  const { pairs, rest } = parseKeyValuePairs(raw)
  if (rest !== '') throw new UnsupportedError('its arguments do not all have the form key=value')
  return { module, args: { ...extra, ...pairs } }
}

/** Applies Ansible's inheritable keywords, such as `become` and `environment`. `when` is handled separately. */
export function inheritKeywords(task: VariableMap, inherited: InheritedContext): InheritedContext {
  for (const [key, why] of Object.entries(UNSUPPORTED_KEYWORDS))
    if (task[key] !== undefined && task[key] !== false) throw new UnsupportedError(why)
  if (task['check_mode'] === true) throw new UnsupportedError("'check_mode: yes', which changes nothing")
  const { scope } = inherited
  if (task['async'] !== undefined) {
    if (!/^[1-9]\d*$/.test(stringifyValue(task['poll'] ?? 1)))
      throw new UnsupportedError("'async' without waiting for the task")
    scope.warn("'async' is left out: the step has its own time limit")
  }
  if (evaluateBooleanKeyword(task, 'delegate_facts', scope) === true)
    throw new UnsupportedError("'delegate_facts'")
  const user =
    task['become_user'] === undefined
      ? inherited.user
      : convertString(stringifyValue(task['become_user']), scope)
  const env = convertEnvironment(task['environment'], scope)
  const { ignoresErrors, runsOnce, ...rest } = inherited
  const { connection, local_action: localAction, delegate_to: host = inherited.delegate } = task
  if (connection !== undefined && connection !== 'local') throw new UnsupportedError("'connection'")
  const delegate = (connection ?? localAction) === undefined ? host : 'localhost'
  return {
    ...rest,
    becomes: evaluateBooleanKeyword(task, 'become', scope) ?? inherited.becomes,
    ...(user !== undefined && { user }),
    ...(env !== undefined && { env: { ...inherited.env, ...env } }),
    ...((evaluateBooleanKeyword(task, 'ignore_errors', scope) ?? ignoresErrors) && { ignoresErrors: true }),
    ...((evaluateBooleanKeyword(task, 'run_once', scope) ?? runsOnce) && { runsOnce: true }),
    ...(delegate !== undefined && { delegate: stringifyValue(delegate) }),
    notify: task['notify'] === undefined ? inherited.notify : asList(task['notify']),
  }
}

function evaluateBooleanKeyword(task: VariableMap, key: string, scope: Scope): boolean | undefined {
  const text = stringifyValue(task[key] ?? undefined)
  if (text === '') return undefined
  if (/^(true|yes|false|no)$/i.test(text)) return /^(true|yes)$/i.test(text)
  const value = translateIfSingleExpression(text, scope)
  const [firstValue, ...otherValues] = value === undefined ? [] : scope.listValues(`isYes(${value.cel})`)
  if (typeof firstValue !== 'boolean' || otherValues.length > 0)
    throw new UnsupportedError(`'${key}' that is given by an expression`)
  if (value?.constant === undefined)
    scope.warn(`'${key}' is ${firstValue} by today's values, and does not follow a change of them`)
  return firstValue
}

export function withTaskVariables(task: VariableMap, scope: Scope): Scope {
  return scope.with({ vars: mergeVariables(scope.fields.vars, asMap(task['vars'])) })
}

/** Returns the user that runs the task, or undefined for root. */
export function getNonRootTaskUser({
  becomes: mayBecomeUser,
  user,
  scope,
}: InheritedContext): string | undefined {
  if (mayBecomeUser) return user === 'root' ? undefined : user
  const { situations, store } = scope.fields
  const logsInAsRoot = store.inventory.size > 0 && situations.every(({ host }) => host.view.user === 'root')
  return logsInAsRoot ? undefined : LOGIN_USER
}

function convertEnvironment(value: Json | undefined, scope: Scope): InheritedContext['env'] {
  if (value === undefined || value === null) return undefined
  if (!isObject(value)) return convertEnvironmentMapExpression(stringifyValue(value), scope)
  const toEnvironmentText = (item: Json): string => {
    if (typeof item === 'boolean') return item ? 'True' : 'False'
    const expression = translateIfSingleExpression(stringifyValue(item), scope)
    if (expression?.mayBeOmitted !== true) return convertString(stringifyValue(item), scope)
    scope.warn('an environment variable that Ansible omits is empty here')
    return `\${{ text(${expression.cel}) }}`
  }
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, toEnvironmentText(item)]))
}

/** Converts `environment: "{{ proxy_env }}"` to one environment variable for each key that the map has at import time. */
function convertEnvironmentMapExpression(text: string, scope: Scope): InheritedContext['env'] {
  const { cel = 'null' } = translateIfSingleExpression(text, scope) ?? {}
  const [names, ...otherValues] = scope.listValues(`kindOf(${cel}) == "map" ? dyn(items(${cel})) : null`)
  if (!Array.isArray(names) || otherValues.length > 0)
    throw new UnsupportedError("'environment' must be a map with the same names on all hosts")
  scope.warn("names that are added to the map under 'environment' later are not passed on")
  const entries = names.map(
    name => [String(name), `\${{ text((${cel})[${JSON.stringify(name)}]) }}`] as const,
  )
  return entries.length === 0 ? undefined : Object.fromEntries(entries)
}

const UNTIL_SUCCESS =
  /^\s*\w+( is (succeeded|success|successful|not failed)| ?\| ?(success|succeeded)|\.rc == 0|\.status == 200)\s*$/
const ANSIBLE_DEFAULT_RETRIES = 3
const MAX_RETRIES = 100

/** Converts Ansible's `until: result is succeeded` to a retry count. Other `until` conditions are not supported. */
export function convertUntilToRetryCount({ until, retries }: VariableMap): number | undefined {
  if (until === undefined) return undefined
  if (!UNTIL_SUCCESS.test(asList(until).map(stringifyValue).join(' and ')))
    throw new UnsupportedError("'until': 'retries' tries again what failed, and 'waitFor' waits")
  return typeof retries === 'number' ? Math.min(retries, MAX_RETRIES) : ANSIBLE_DEFAULT_RETRIES
}
