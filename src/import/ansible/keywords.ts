import { isObject } from '../../plan/check.ts'
import { mapValues } from '../../plan/collections.ts'
import type { Json } from '../../plan/step.ts'
import type { CustomStep } from '../../playbook/generated/schema.gen.ts'
import { parseKeyValuePairs, joinBackslashContinuedLines } from './args.ts'
import { stringifyValue, fromPlaybookValue } from './celValue.ts'
import { decideTaskKeyword, parseBoolean, reportDecision } from './decisions.ts'
import type { VariableMap } from './samples.ts'
import type { Scope } from './scope.ts'
import { convertString, translateIfSingleExpression } from './strings.ts'
import { omitUndefined } from './task.ts'
import { UnsupportedError, fallBackIfUnsupported } from './unsupported.ts'
import { asList, asMap } from './variables.ts'
import { mergeVariables } from './vaultFiles.ts'

/** Settings that a task inherits from its enclosing block, role and play. */
export interface InheritedContext {
  readonly scope: Scope
  /**
   * Ansible's `become` keyword. The next two fields hold `become_user` and `remote_user`.
   * Variables such as `ansible_become` can override these keywords.
   */
  readonly becomes: boolean
  readonly user?: string
  readonly login?: string
  /** The names of the single-valued keywords, such as `become`, that the enclosing play, blocks and includes have set. */
  readonly keywords?: readonly string[]
  /**
   * The keywords that were already set at the innermost `import_role` or `include_role`.
   * The role's dependencies cannot override them.
   */
  readonly outranking?: readonly string[]
  readonly tags: readonly string[]
  /**
   * True if the task has the tag `always`, which overrides the tag `never`. The tag can be inherited, but not from
   * `include_tasks` or another dynamic include.
   */
  readonly isAlways?: boolean
  /** True below `no_log`. */
  readonly hidesOutput?: true
  /** True below `rescue` and `always`. */
  readonly cleansUp?: true
  /** True in a block that has `rescue`. */
  readonly isRescued?: true
  /**
   * Set if the enclosing play, block or include cannot be converted, and holds the reason.
   * Each task inside still gets its own stub step, and is counted in the import summary.
   */
  readonly refusal?: string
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
  /** The hosts of the Ansible play. Absent if the play cannot be converted. */
  readonly targets?: readonly string[]
  /** The task's hosts, divided into batches by `serial`. A `run_once` task runs on the first host of each batch. */
  readonly batches?: readonly (readonly string[])[]
  /** CEL condition that selects the hosts which the Ansible play targets. */
  readonly hostsCondition: string
}

export function addTags(
  inherited: readonly string[],
  { tags }: VariableMap,
  scope: Scope,
): readonly string[] {
  const own = asList(evaluateKeywordAtImport('tags', tags, scope)).flatMap(tag =>
    stringifyValue(tag).split(','),
  )
  return [...new Set([...inherited, ...own.map(tag => tag.trim()).filter(Boolean)])]
}

/** True for Ansible's task keywords. Any other key of a task is a module name. */
export function isKeyword(key: string): boolean {
  return decideTaskKeyword(key) !== undefined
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
  const [key, another] = Object.keys(task).filter(name => !isKeyword(name) && !name.startsWith('with_'))
  if (another !== undefined)
    throw new UnsupportedError(`the task names two modules, '${key}' and '${another}'`)
  const action = stringifyValue(task['action'] ?? task['local_action']).replace(
    /^\{\{ *ansible_pkg_mgr *\}\}/,
    'package',
  )
  const [, name = key, line] = /^([\w.]+)(?:\s+([^]*))?$/.exec(action) ?? []
  if (name === undefined) throw new UnsupportedError(action === '' ? 'the task names no module' : "'action'")
  const module = name.replace(
    /^(ansible\.(builtin|legacy|posix)|community\.(docker|general|mysql|postgresql))\./,
    '',
  )
  const given = line ?? task[name] ?? null
  const raw = typeof given === 'string' ? joinBackslashContinuedLines(given) : given
  if (typeof task['args'] === 'string')
    throw new UnsupportedError("'args' must be a literal map, not a variable")
  const extra = asMap(task['args'])
  if (typeof raw !== 'string') return { module, args: { ...extra, ...asMap(raw) } }
  if (FREE_FORM.test(module) && !/^(file|dir)=/.test(raw))
    return { module, args: { ...extra, _raw_params: raw } }
  const { pairs, rest } = parseKeyValuePairs(raw)
  if (rest !== '') throw new UnsupportedError('its arguments do not all have the form key=value')
  return { module, args: { ...extra, ...pairs } }
}

const SINGLE_VALUED = /^(become|become_user|delegate_to|ignore_errors|remote_user)$/

/** Applies Ansible's inheritable keywords, such as `become` and `environment`. `when` is handled separately. */
export function inheritKeywords(task: VariableMap, inherited: InheritedContext): InheritedContext {
  const { scope } = inherited
  rejectOrWarnOfKeywords(task, decideTaskKeyword, scope)
  if (task['async'] !== undefined) {
    if (!/^[1-9]\d*$/.test(stringifyValue(task['poll'] ?? 1)))
      throw new UnsupportedError("'async' with 'poll: 0' is not supported")
    scope.warn("'async' is left out: the step has its own time limit")
  }
  if (evaluateBooleanKeyword(task, 'delegate_facts', scope) === true)
    throw new UnsupportedError("'delegate_facts'")
  // `sudo` and `sudo_user` are the keywords of Ansible before 2.9.
  const target = task['become_user'] ?? task['sudo_user']
  const user = target === undefined ? inherited.user : convertString(stringifyValue(target), scope)
  const becomes = evaluateBooleanKeyword(task, 'become', scope) ?? evaluateBooleanKeyword(task, 'sudo', scope)
  if (becomes === undefined && !inherited.becomes && task['sudo_user'] !== undefined)
    scope.warnOutcomeMayDiffer(
      "'sudo_user' without 'sudo' is ignored; some versions of Ansible switch to that user",
    )
  const env = convertEnvironment(task['environment'], scope)
  const login = evaluateKeywordAtImport('remote_user', task['remote_user'], scope)
  const { ignoresErrors, runsOnce, ...rest } = inherited
  const { connection, local_action: localAction, delegate_to: host = inherited.delegate } = task
  if (!/^(|local|paramiko|smart|ssh)$/.test(stringifyValue(connection)))
    throw new UnsupportedError("'connection'")
  const delegate = connection === 'local' || localAction !== undefined ? 'localhost' : host
  return {
    ...rest,
    keywords: [...(inherited.keywords ?? []), ...Object.keys(task).filter(key => SINGLE_VALUED.test(key))],
    becomes: becomes ?? inherited.becomes,
    ...(user !== undefined && { user }),
    ...(login !== undefined && { login: stringifyValue(login) }),
    ...(task['no_log'] !== undefined && parseBoolean(task['no_log']) !== false && { hidesOutput: true }),
    tags: addTags(inherited.tags, task, scope),
    ...(addTags([], task, scope).includes('always') && { isAlways: true }),
    ...(env !== undefined && { env: { ...inherited.env, ...env } }),
    ...((readIgnoreErrors(task, scope) ?? ignoresErrors) && { ignoresErrors: true }),
    ...((evaluateBooleanKeyword(task, 'run_once', scope) ?? runsOnce) && { runsOnce: true }),
    ...(delegate !== undefined && { delegate: stringifyValue(delegate) }),
    notify: task['notify'] === undefined ? inherited.notify : asList(task['notify']),
  }
}

/**
 * Warns about each Ansible keyword that the conversion ignores.
 * @throws UnsupportedError if a keyword makes the conversion impossible
 */
export function rejectOrWarnOfKeywords(
  keywords: VariableMap,
  decide: typeof decideTaskKeyword,
  scope: Scope,
): void {
  for (const [key, value] of Object.entries(keywords)) {
    const decision = decide(key, value)
    if (decision?.effect === 'refused') throw new UnsupportedError(`'${key}': ${decision.reason}`)
    const { text, weight } = (decision && reportDecision(`'${key}'`, decision)) ?? {}
    if (text !== undefined && weight !== undefined) scope.warn(text, weight)
  }
}

/** Evaluates a keyword such as `tags` during the import. Throws unless the value is known and the same on all hosts. */
export function evaluateKeywordAtImport(
  key: string,
  given: Json | undefined,
  scope: Scope,
): Json | undefined {
  if (Array.isArray(given))
    return (given as readonly Json[]).flatMap(item => evaluateKeywordAtImport(key, item, scope) ?? [])
  if (typeof given !== 'string' || !/\{[{%]/.test(given)) return given ?? undefined
  const { cel, constant } =
    translateIfSingleExpression(given, scope) ?? fromPlaybookValue(convertString(given, scope))
  const valueOnAllHosts = scope.evaluateIfSameEverywhere(cel)
  if (valueOnAllHosts === undefined || isObject(valueOnAllHosts))
    throw new UnsupportedError(`an expression is not supported as the value of '${key}'`)
  const dependsOnVariables = constant === undefined
  if (dependsOnVariables)
    scope.warn(
      `'${key}' is fixed to ${stringifyValue(valueOnAllHosts)}, its value at import time, even if the variables change`,
    )
  return valueOnAllHosts ?? undefined
}

function evaluateBooleanKeyword(task: VariableMap, key: string, scope: Scope): boolean | undefined {
  const value = evaluateKeywordAtImport(key, task[key], scope)
  const truth = parseBoolean(value)
  if (value !== undefined && truth === undefined)
    throw new UnsupportedError(`'${key}' is neither true nor false`)
  return truth
}

function readIgnoreErrors(task: VariableMap, scope: Scope): boolean | undefined {
  const value = fallBackIfUnsupported(null, () => evaluateBooleanKeyword(task, 'ignore_errors', scope))
  if (value !== null) return value
  scope.warnOutcomeMayDiffer(
    "'ignore_errors' depends on the host or the run, and is left out: a failure stops the run",
  )
  return false
}

export function withTaskVariables(task: VariableMap, scope: Scope): Scope {
  const { vars, taskVars } = scope.fields
  const own = asMap(task['vars'])
  return scope.with({ vars: mergeVariables(vars, own), taskVars: { ...taskVars, ...own } })
}

function convertEnvironment(value: Json | undefined, scope: Scope): InheritedContext['env'] {
  if (value === undefined || value === null) return undefined
  if (!isObject(value)) return convertEnvironmentMapExpression(stringifyValue(value), scope)
  const toEnvironmentText = (item: Json): string => {
    if (typeof item === 'boolean') return item ? 'True' : 'False'
    const expression = translateIfSingleExpression(stringifyValue(item), scope)
    if (expression?.mayBeOmitted !== true) return convertString(stringifyValue(item), scope)
    scope.warn("an environment variable set to 'omit' becomes empty instead of unset")
    return `\${{ text(${expression.cel}) }}`
  }
  return mapValues(value, toEnvironmentText)
}

/** Converts `environment: "{{ proxy_env }}"` to one environment variable for each key that the map has at import time. */
function convertEnvironmentMapExpression(text: string, scope: Scope): InheritedContext['env'] {
  const { cel = 'null' } = translateIfSingleExpression(text, scope) ?? {}
  const keysIfMap = `kindOf(${cel}) == "map" ? dyn(items(${cel})) : null`
  const namesOnAllHosts = scope.evaluateIfSameEverywhere(keysIfMap)
  if (!Array.isArray(namesOnAllHosts))
    throw new UnsupportedError("'environment' must be a map with the same names on all hosts")
  scope.warn("names that are added to the map under 'environment' later are not passed on")
  if (namesOnAllHosts.length === 0) return undefined
  const readFromMap = (name: unknown): string => `\${{ text((${cel})[${JSON.stringify(name)}]) }}`
  return Object.fromEntries(namesOnAllHosts.map(name => [String(name), readFromMap(name)] as const))
}

const UNTIL_SUCCESS =
  /^\s*\w+( is (succeeded|success|successful|not failed)| ?\| ?(success|succeeded)|\.rc == 0|\.status == 200)\s*$/
const ANSIBLE_DEFAULT_RETRIES = 3
const LIMITS = { retries: 100, delay: 3600 }

/** Converts Ansible's `until: result is succeeded` with `retries` and `delay`. Other `until` conditions are not supported. */
export function convertUntil(
  task: VariableMap,
  scope: Scope,
): Pick<CustomStep, 'retries' | 'retryDelaySeconds'> {
  if (task['until'] === undefined) {
    if (task['retries'] !== undefined)
      scope.warnOutcomeMayDiffer("'retries' without 'until' is ignored, as in Ansible before 2.16")
    return {}
  }
  if (!UNTIL_SUCCESS.test(asList(task['until']).map(stringifyValue).join(' and ')))
    throw new UnsupportedError(
      "this 'until' is not supported: use 'retries' to repeat a failed step, or a 'waitFor' step",
    )
  const [retries = ANSIBLE_DEFAULT_RETRIES, retryDelaySeconds] = (['retries', 'delay'] as const).map(key => {
    const value = evaluateKeywordAtImport(key, task[key], scope)
    if (value === undefined) return undefined
    if (!(Number(value) >= 0)) throw new UnsupportedError(`'${key}' is not a number`)
    if (Number(value) > LIMITS[key])
      scope.warnOutcomeMayDiffer(`'${key}' is reduced to the maximum, ${LIMITS[key]}`)
    return Math.min(Math.ceil(Number(value)), LIMITS[key])
  })
  return omitUndefined({ retries, retryDelaySeconds })
}
