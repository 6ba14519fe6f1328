import { getOwn } from '../../plan/collections.ts'
import { translateDynamicVariableLookup } from './builtins.ts'
import { isSecretName } from '../secrets.ts'
import { translateExpression, translateMember, toCelString } from './cel.ts'
import {
  type CelValue,
  createCall,
  createLiteral,
  fromPlaybookValue,
  requireOperand,
  stringifyValue,
} from './celValue.ts'
import type { Expression, CallArguments } from './expression.ts'
import { fillCelTemplate, bindCallArguments, translateFilter } from './filters.ts'
import { fillFormat } from './operators.ts'
import type { Scope } from './scope.ts'
import { createSecret, SECRET_NOT_COPIED } from './secretValues.ts'
import type { CelTemplate } from './simpleFilters.ts'
import { convertString } from './strings.ts'
import { UnsupportedError } from './unsupported.ts'
import { isEncrypted } from './vaultFiles.ts'

/** Whitespace that Python's `strip` removes. The space is escaped because the signatures below are split at spaces. */
const BLANKS = String.raw`"\u0020\t\r\n"`

const PYTHON_METHODS: { readonly [name: string]: CelTemplate } = {
  endswith: ['suffix', '#0.endsWith(#1)', 'truth'],
  find: ['sub', '#0.indexOf(#1)', 'number'],
  isdigit: ['', '#0.matches("^[0-9]+$")', 'truth'],
  items: ['', 'entries($0).map(pair, [pair.key, pair.value])', 'list'],
  iteritems: ['', 'entries($0).map(pair, [pair.key, pair.value])', 'list'],
  join: ['list', 'items($1).map(one, toText(one)).join(#0)', 'text'],
  keys: ['', 'items($0)', 'list'],
  lower: ['', '#0.lowerAscii()', 'text'],
  lstrip: [`chars=${BLANKS}`, 'trimStart(#0, #1)', 'text'],
  replace: ['old new', 'replace(#0, #1, #2)', 'text'],
  rstrip: [`chars=${BLANKS}`, 'trimEnd(#0, #1)', 'text'],
  split: ['sep', '#0.split(#1)', 'list'],
  splitlines: ['', 'lines(#0)', 'list'],
  startswith: ['prefix', '#0.startsWith(#1)', 'truth'],
  strip: [`chars=${BLANKS}`, 'trimEnd(trimStart(#0, #1), #1)', 'text'],
  upper: ['', '#0.upperAscii()', 'text'],
  values: ['', 'entries($0).map(pair, pair.value)', 'list'],
}

/** Translates a call of a function, such as `range(3)`, or of a method, such as `name.split('.')`. */
export function translateCall(call: Expression & { is: 'call' }, scope: Scope): CelValue {
  const { of: callee, given } = call
  if (callee.is === 'name') return translateRangeOrLookup(callee.name, call, scope)
  if (callee.is !== 'member' || callee.at.is !== 'value')
    throw new UnsupportedError('calling the result of an expression is not supported')
  const name = String(callee.at.value)
  const receiver = translateExpression(callee.of, scope)
  if (name === 'split' && given.length === 0)
    return createCall('words', [toCelString(receiver, scope)], 'list')
  if (name === 'format' && Object.keys(call.named).length === 0) {
    const values = given.map(node => translateExpression(node, scope))
    return fillFormat(receiver, '{}', values, scope)
  }
  const [key, fallback = { is: 'value', value: null } as const] = given
  if (name === 'get' && key !== undefined) {
    const member = translateMember(receiver, requireOperand(translateExpression(key, scope)), scope)
    return translateFilter(member, 'default', { given: [fallback], named: {} }, scope)
  }
  const method = getOwn(PYTHON_METHODS, name)
  if (method === undefined) throw new UnsupportedError(`calling '${name}' is not supported`)
  return fillCelTemplate(method, receiver, bindCallArguments(name, method[0], call, scope), scope)
}

function translateRangeCall(call: CallArguments, scope: Scope): CelValue {
  const parameters = call.given.length === 1 ? 'stop' : 'start stop'
  const bounds = bindCallArguments('range', parameters, call, scope).map(requireOperand)
  return createCall('range', bounds.length === 1 ? ['0', ...bounds] : bounds, 'list')
}

function translateRangeOrLookup(name: string, call: CallArguments, scope: Scope): CelValue {
  if (name === 'range') return translateRangeCall(call, scope)
  const [plugin] = call.given
  if (name !== 'lookup' || plugin?.is !== 'value')
    throw new UnsupportedError(`calling '${name}' is not supported`)
  const kind = String(plugin.value).replace('ansible.builtin.', '')
  if (!/^(env|file|template|vars)$/.test(kind)) throw new UnsupportedError(`the lookup '${plugin.value}'`)
  const [, term = createLiteral('')] = bindCallArguments(name, 'plugin term', call, scope)
  if (kind === 'vars') return translateDynamicVariableLookup(term, scope)
  if (term.constant === undefined)
    throw new UnsupportedError(`the '${kind}' lookup needs a literal name, not a variable`)
  const text = stringifyValue(term.constant)
  if (kind === 'template') return translateTemplateLookup(text, scope)
  return kind === 'env' ? askUserForEnvValue(text, scope) : createLiteral(readPublicKeyFile(text, scope))
}

/** Replaces an environment lookup with an input that the user supplies. A plan must not depend on the machine that makes it. */
function askUserForEnvValue(name: string, scope: Scope): CelValue {
  if (isSecretName(name)) return createSecret(name)
  const variable = `env_${name.replaceAll(/\W/g, '_')}`
  const { store } = scope.fields
  const wasAlreadyRequired = store.unsetVariables.get(variable) === 'needed'
  store.requireInput(variable)
  scope.warn(`${name} is not read from the environment, but from the playbook variable '${variable}'`)
  const onUse: CelValue['onUse'] = use => {
    // Ansible returns '' for an unset environment variable.
    if (use === 'guarded' && !wasAlreadyRequired) store.makeInputDefaultToEmpty(variable)
  }
  return { cel: `vars.${variable}`, kind: 'text', onUse }
}

function translateTemplateLookup(name: string, scope: Scope): CelValue {
  const { resolving } = scope.fields
  const text = scope.readFile(name, 'templates')
  if (text === undefined || resolving.includes(name)) throw new UnsupportedError(`'${name}' cannot be read`)
  const unsupported = new UnsupportedError(`the 'template' lookup of '${name}' is not supported`)
  // We convert the template like an ordinary string in a task, so reject templates that Ansible's lookup treats differently.
  // For example, the lookup parses output that looks like a list or a map.
  const looksLikeListOrMap = /^(\[|\{(?![{%#]))/.test(text)
  const hasBackslashInTag = /\{[{%][^}]*\\/.test(text)
  const hasOptionsOrCrlf = text.startsWith('#jinja2') || text.includes('\r')
  if (isEncrypted(text) || looksLikeListOrMap || hasBackslashInTag || hasOptionsOrCrlf) throw unsupported
  const converted = convertString(text, scope.with({ resolving: [...resolving, name] }))
  if (converted.includes('secret("')) throw unsupported
  return { ...fromPlaybookValue(converted), kind: 'text' }
}

function readPublicKeyFile(name: string, scope: Scope): string {
  const text = scope.readFile(name, 'files')
  if (text === undefined) throw new UnsupportedError(`'${name}' cannot be read`)
  // The file's text will be copied into the playbook. Accept only public keys and certificates: anything else may be a secret.
  const onlyPublicKeysAndCertificates =
    /^(\s*(#.*|.*\b(ssh|ecdsa|sk)-[\w@.-]+ AAAA.*|-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----)\n?)+$/
  if (!onlyPublicKeysAndCertificates.test(text.trimEnd()))
    throw new UnsupportedError(`'${name}' contains more than public keys, and ${SECRET_NOT_COPIED}`)
  return text.trimEnd()
}
