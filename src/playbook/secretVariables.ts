import { isObject } from '../plan/check.ts'
import { getOwn, mapValues } from '../plan/collections.ts'
import { suggestName } from '../plan/nearest.ts'
import { findSopsReference } from '../plan/sopsFile.ts'
import type { Json } from '../plan/step.ts'
import type { NamedValues } from '../plan/valuesByFile.ts'
import type { Path } from './placed.ts'
import type { ReportFinding } from './problem.ts'
import type { Topology } from './topology.ts'

const VARIABLE = /^\$\{\{ *vars\.([\w.]+) *\}\}$/
const SECRET_CALL = /^\$\{\{ *secret\((["'])(env:\w+|(?:file|age|cmd|prompt):[^\\]+?)\1\) *\}\}$/
/** These sections hold user-defined data. A key named `secret` in them is ordinary data, not a reference to a secret. */
const FREE_SECTIONS = ['vars', 'hostVars', 'facts', 'steps', 'services']
const MAX_ALIASES = 10

/**
 * A secret setting may refer to a variable, as in `sudoPassword: ${{ vars.pw }}`. Replaces each such expression with the secret
 * reference that the variable holds, such as `env:PW`.
 */
export function withSecretsOfVariables(topology: Topology, report: ReportFinding): Topology {
  const { vars = {}, hostVars = {} } = topology
  const reported = new Set<string>()
  const replace = (node: Json, path: Path): Json => {
    if (Array.isArray(node)) return node.map((item: Json, i) => replace(item, [...path, i]))
    if (!isObject(node)) return node
    const { secret } = node
    const name = typeof secret === 'string' ? VARIABLE.exec(secret)?.[1] : undefined
    if (name === undefined) return mapValues(node, (member, key) => replace(member, [...path, key]))
    const host = path[0] === 'hosts' ? String(path[1]) : undefined
    const visible = host === undefined ? vars : { ...vars, ...getOwn(hostVars, host) }
    const reference = findReference(name, visible, MAX_ALIASES)
    if (reference !== undefined) return { ...node, secret: reference }
    const exists = lookUp(name, visible) !== undefined
    const message = `'vars.${name}' ${exists ? 'is not a secret' : 'has no value'} for ${host ?? 'the whole playbook'}`
    const help = exists
      ? 'keep it in a SOPS file under \'varsFiles\' whose name has no expression, or set it to ${{ secret("env:NAME") }}'
      : suggestName(name, Object.keys(visible), 'vars')
    if (!reported.has(name)) report('RB0222', path, message, help)
    reported.add(name)
    return node
  }
  const replaceInSection = (section: Json, key: string): Json =>
    FREE_SECTIONS.includes(key) || !JSON.stringify(section).includes('"secret":"${{')
      ? section
      : replace(section, [key])
  return mapValues(topology as unknown as NamedValues, replaceInSection) as unknown as Topology
}

function lookUp(name: string, vars: NamedValues): Json | undefined {
  const getMember = (value: Json | undefined, key: string) =>
    isObject(value) ? getOwn(value, key) : undefined
  return name.split('.').reduce(getMember, vars)
}

/** Returns the secret reference in a variable. Follows aliases such as `password: ${{ vars.vault_password }}`. */
function findReference(name: string, vars: NamedValues, aliasesLeft: number): string | undefined {
  const value = lookUp(name, vars)
  if (typeof value !== 'string' || aliasesLeft === 0) return undefined
  const alias = VARIABLE.exec(value)?.[1]
  if (alias !== undefined) return findReference(alias, vars, aliasesLeft - 1)
  return findSopsReference(value) ?? SECRET_CALL.exec(value)?.[2]
}
