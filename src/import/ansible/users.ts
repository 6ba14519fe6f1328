import type { Json } from '../../plan/step.ts'
import {
  type CelValue,
  createCelTernary,
  createLiteral,
  fromPlaybookValue,
  stringifyValue,
  getDefinedCondition,
} from './celValue.ts'
import { parseBoolean, TASK_USER_VARIABLES } from './decisions.ts'
import type { InheritedContext } from './keywords.ts'
import { resolveIgnoringRoleParams } from './names.ts'
import type { SampleHost } from './samples.ts'
import type { Scope } from './scope.ts'
import { LOGIN_USER } from './task.ts'
import { UnsupportedError } from './unsupported.ts'
import { listVarsIncludesWeakestFirst } from './variables.ts'
import { selectHosts } from './vaultOverrides.ts'

/**
 * Returns the user that runs a task, or undefined for root. As in Ansible, variables such as `ansible_become` override keywords
 * such as `become`. Those variables can differ between hosts, so the result may be an expression.
 * @param delegate the host named by `delegate_to`, if any
 */
export function findTaskUser(inherited: InheritedContext, delegate?: string): string | undefined {
  const { scope } = inherited
  const { store, situations } = scope.fields
  const hosts = store.hosts.filter(host =>
    delegate === undefined ? situations.some(one => one.host === host) : host.view.name === delegate,
  )
  const users = hosts.map(host => {
    const becomes =
      parseBoolean(evaluateLoginOrBecomeVariable(TASK_USER_VARIABLES.becomes, host, scope)) ??
      inherited.becomes
    const login = findLogin(host, inherited)
    const isOwnLogin = login === undefined || login === LOGIN_USER || login === host.view.user
    if (!isOwnLogin)
      scope.warn(
        `Ansible logs in as ${login} for this task; runbook logs in as the host's usual SSH user, who needs sudo`,
      )
    const target = becomes
      ? (evaluateLoginOrBecomeVariable(TASK_USER_VARIABLES.user, host, scope) ?? inherited.user ?? 'root')
      : login
    const user = becomes || !isOwnLogin ? stringifyValue(target) : LOGIN_USER
    const isRoot =
      (target ?? (!store.isExample && store.localHost === undefined && host.view.user)) === 'root'
    return { name: host.view.name, user, isRoot }
  })
  if (users.every(({ isRoot }) => isRoot)) return undefined
  const [[usual] = [''], ...others] = Map.groupBy(users, ({ user }) => user)
  if (others.length === 0) return usual
  const choice = others.reduce(
    (rest, [user, some]) =>
      createCelTernary(selectHosts(some.map(({ name }) => name)), fromPlaybookValue(user), rest),
    fromPlaybookValue(usual),
  )
  return `\${{ ${choice.cel} }}`
}

/**
 * Returns the SSH user that Ansible would use for a host. Returns undefined if none is configured, in which case Ansible would
 * use the name of the local user.
 */
export function findLogin(host: SampleHost, inherited: InheritedContext): string | undefined {
  const { scope, login: remoteUserKeyword } = inherited
  const isSetOutsideInventory = TASK_USER_VARIABLES.login.some(name => isSetByPlayOrTask(name, scope))
  try {
    const ansibleUser = evaluateLoginOrBecomeVariable(TASK_USER_VARIABLES.login, host, scope)
    return ansibleUser === undefined ? remoteUserKeyword : stringifyValue(ansibleUser)
  } catch (error) {
    // The SSH user in the inventory could not be imported, so it has to be filled in by hand. Refer to that future value.
    const willBeFilledInByHandInHostEntry = error instanceof UnsupportedError && !isSetOutsideInventory
    if (willBeFilledInByHandInHostEntry) return LOGIN_USER
    throw error
  }
}

function isSetByPlayOrTask(name: string, scope: Scope): boolean {
  const { store, vars, params } = scope.fields
  if (name in vars || name in params || store.setByTasks.has(name)) return true
  return listVarsIncludesWeakestFirst(name, scope).some(({ files }) =>
    files.some(({ values }) => name in values),
  )
}

/**
 * Evaluates a setting that has several variable names, such as `ansible_ssh_user` and `ansible_user`, for one host.
 * The first variable that has a value is used.
 */
function evaluateLoginOrBecomeVariable(
  aliases: readonly string[],
  host: SampleHost,
  scope: Scope,
): Json | undefined {
  for (const name of aliases) {
    const isParameter = Object.hasOwn(scope.fields.params, name)
    const variable = isParameter ? scope.resolve(name) : resolveIgnoringRoleParams(name, scope)
    if (variable === undefined) continue
    const value = evaluateOnHostOrNullIfUnset(variable, host, scope)
    const isUnset = value === null || value === ''
    if (isUnset) continue
    if (value === undefined || typeof value === 'object')
      throw new UnsupportedError(`the task's user depends on '${name}', which is unknown at import time`)
    return value
  }
  return undefined
}

/** Returns undefined if the value is unknown at import time. */
function evaluateOnHostOrNullIfUnset(variable: CelValue, host: SampleHost, scope: Scope): Json | undefined {
  const { cel } = createCelTernary(getDefinedCondition(variable), variable, createLiteral(null))
  return scope.onHost(host).evaluateIfSameEverywhere(cel)
}
