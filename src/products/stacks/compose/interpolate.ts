// Substitutes variables in a Compose file, as `docker stack deploy` does.
// That command supports less syntax than `docker compose`.
import { isObject } from '../../../plan/check.ts'
import { mapValues } from '../../../plan/collections.ts'
import { type Path, refuse } from './refusal.ts'

/**
 * Looks up a variable. `hasDefault` is true if the Compose file handles an unset variable, as in `${NAME:-x}`
 * or `${NAME:?error}`.
 */
export type Lookup = (name: string, hasDefault: boolean, path: Path) => string | undefined

const NAME = '[_a-z][_a-z0-9]*(?::?[-?][^}]*)?'
const VARIABLE = new RegExp(`\\$(?:(\\$)|(${NAME})|\\{(${NAME})\\}|)`, 'gi')

/** Substituting a variable normally gives a string. At these keys, Docker converts the string to a number or a boolean. */
const NUMBERS =
  /^services\.[^.]+\.((configs|secrets)\.\d+\.mode|healthcheck\.retries|deploy\.(replicas|\w+\.(parallelism|max_failure_ratio|max_attempts|max_replicas_per_node))|ports\.\d+\.(target|published)|ulimits\..*|oom_score_adj)$/
const BOOLEANS =
  /^services\.[^.]+\.(healthcheck\.disable|privileged|stdin_open|tty|(volumes\.\d+\.)?(read_only|volume\.nocopy))$|^(networks|volumes|secrets|configs)\.[^.]+\.(external|internal|attachable)$/

export function interpolate(value: unknown, lookup: Lookup, path: Path = []): unknown {
  if (Array.isArray(value)) return value.map((item, index) => interpolate(item, lookup, [...path, index]))
  if (isObject(value)) return mapValues(value, (member, key) => interpolate(member, lookup, [...path, key]))
  if (typeof value !== 'string' || !value.includes('$')) return value

  const key = path.map(part => (typeof part === 'number' ? '[]' : part)).join('.')
  const refuseFormat = (what: string): never =>
    refuse(
      `invalid interpolation format for ${key}: ${JSON.stringify(what)}; you may need to escape any $ with another $`,
      path,
    )
  const text = value.replace(VARIABLE, (_, dollar?: string, named?: string, braced?: string) => {
    if (dollar !== undefined) return dollar
    const expression = named ?? braced ?? refuseFormat(value)
    // Docker looks for the operators in this order, regardless of which operator comes first in the expression.
    const operator = [':-', '-', ':?', '?'].find(one => expression.includes(one))
    if (operator === undefined) return lookup(expression, false, path) ?? ''
    const name = expression.slice(0, expression.indexOf(operator))
    const [found, rest] = [lookup(name, true, path), expression.slice(name.length + operator.length)]
    if (found !== undefined && (found !== '' || !operator.startsWith(':'))) return found
    return operator.endsWith('-')
      ? rest
      : refuseFormat(`required variable ${name} is missing a value: ${rest}`)
  })

  const refuseCast = (reason: string): never =>
    refuse(`error while interpolating ${key}: failed to cast to expected type: ${reason}`, path)
  if (NUMBERS.test(path.join('.')))
    return (key.endsWith('ratio') ? /^[-+]?\d*\.?\d+$/ : /^[-+]?\d+$/).test(text)
      ? Number(text)
      : refuseCast(`parsing "${text}": invalid syntax`)
  if (!BOOLEANS.test(path.join('.'))) return text
  if (/^(y|yes|true|on)$/i.test(text)) return true
  return /^(n|no|false|off)$/i.test(text) ? false : refuseCast(`invalid boolean: ${text}`)
}
