import { type CelValue, asOperand, createLiteral, fromPlaybookValue } from './celValue.ts'
import type { Scope } from './scope.ts'
import { UnsupportedError } from './unsupported.ts'

const STRING_OR_REFERENCE = /"(?:[^"\\]|\\.)*"|(?<![\w.])(has\()?(vars|facts|host|machine)\.(\??)(\w+)(\))?/g

/**
 * Rewrites an expression so that all hosts get the value that it has on `hostName`, as `hostvars[hostName]` does in Ansible.
 * Facts in the expression are queried on that host.
 */
export function asEvaluatedOnHost(value: CelValue, hostName: string, scope: Scope): CelValue {
  const { store } = scope.fields
  const host = store.hosts.find(({ view }) => view.name === hostName)
  if (host === undefined)
    throw new UnsupportedError(`a value is read from '${hostName}', which is not a host of the playbook`)
  const rewriteReference = (root: string, name: string, isTest: boolean): string | undefined => {
    if (root === 'facts') return store.facts.askOn(name, hostName)
    if (root === 'host') return createLiteral(host.view[name as 'name']).cel
    if (root === 'machine')
      throw new UnsupportedError("a value that depends on another host's system facts is not supported")
    const definition = host.vars[name] ?? store.playbookVars[name]
    const variesByHost = store.hosts.some(({ vars }) => Object.hasOwn(vars, name))
    if (!variesByHost && !JSON.stringify(definition ?? null).includes('${{')) return undefined
    if (isTest) return String(definition !== undefined)
    if (definition === undefined) return `refuse("${name} is not defined on ${hostName}")`
    return rewrite(asOperand(fromPlaybookValue(definition)))
  }
  const rewrite = (cel: string): string =>
    cel.replaceAll(STRING_OR_REFERENCE, (whole, ...parts: (string | undefined)[]) => {
      const [test, root, optional, name = '', end = ''] = parts
      const rewritten = root && rewriteReference(root, name, test !== undefined)
      if (rewritten === undefined) return whole
      if (optional || (test && !end))
        throw new UnsupportedError(`reading '${name}' from another host is not supported in this form`)
      return test ? rewritten : rewritten + end
    })
  const { cel, definedIf, condition, readField, optional, ...rest } = value
  return {
    ...rest,
    cel: rewrite(cel),
    ...(definedIf !== undefined && { definedIf: rewrite(definedIf) }),
    ...(condition !== undefined && { condition: rewrite(condition) }),
    ...(readField !== undefined && { readField: key => asEvaluatedOnHost(readField(key), hostName, scope) }),
  }
}
