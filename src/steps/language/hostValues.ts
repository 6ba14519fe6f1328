/**
 * Taint tracking: finds out which untrusted strings from hosts can end up in an expression's result. This includes strings that
 * get there indirectly, through variables, loop items and the `with` parameters of included files.
 */
import type { ASTNode } from '@marcbachmann/cel-js'
import { ANY_NAME } from './deferredExpressions.ts'
import type { HostText, Scope } from './scope.ts'
import { type DataMap, DeferredValue } from './data.ts'

/**
 * An input of an expression whose value may end up in the result. In `a ? b : c`, this applies to `b` and `c`, but not to `a`.
 */
export interface Flow {
  readonly from: 'facts' | 'vars' | 'machine' | 'item' | 'otherHost'
  readonly name: string
  readonly isQuoted: boolean
  /** True if the input is only used to compute a number or a hash, so that it cannot inject any characters. */
  readonly isTextless?: true
}

const TESTS = ['==', '!=', '<', '<=', '>', '>=', 'in', '&&', '||', '!_']
const TESTING_FUNCTIONS = /^(?:has|all|exists|contains|startsWith|endsWith)$/
const FUNCTIONS_WITHOUT_TEXT = /^(?:size|int|double|toInt|digest)$/
const TEXTLESS: HostText = { text: '', isQuoted: false, isTextless: true }

const isNode = (value: unknown): value is ASTNode =>
  typeof value === 'object' && value !== null && 'op' in value
const isQuoteCall = (node: ASTNode | undefined): boolean => node?.op === 'call' && node.args[0] === 'quote'

function findSection(node: ASTNode): Flow['from'] | undefined {
  if (node.op === '.' && node.args[1] === 'vars') return 'otherHost'
  const name = node.op === 'id' ? node.args : undefined
  return name === 'facts' || name === 'vars' || name === 'machine' || name === 'item' ? name : undefined
}

export function listFlows(node: unknown, isQuoted = false): readonly Flow[] {
  if (Array.isArray(node)) return node.flatMap(child => listFlows(child, isQuoted))
  if (!isNode(node) || TESTS.includes(node.op)) return []
  const whole = findSection(node)
  if (whole) return [{ from: whole, name: ANY_NAME, isQuoted }]
  if (node.op === '?:') return listFlows(node.args.slice(1), isQuoted)
  if (node.op === '.' || node.op === '.?' || node.op === '[]') {
    const [object, member] = node.args
    const from = findSection(object)
    const literalName = typeof member === 'string' ? member : member.op === 'value' && String(member.args)
    return from ? [{ from, name: literalName || ANY_NAME, isQuoted }] : listFlows(object, isQuoted)
  }
  const called = node.op === 'call' || node.op === 'rcall' ? node.args[0] : ''
  if (TESTING_FUNCTIONS.test(called)) return []
  if (FUNCTIONS_WITHOUT_TEXT.test(called))
    return listFlows(node.args).map(flow => ({ ...flow, isTextless: true }))
  const quotesEachItem = node.op === 'rcall' && node.args[0] === 'map' && isQuoteCall(node.args[2].at(-1))
  return listFlows(node.args, isQuoted || isQuoteCall(node) || quotesEachItem)
}

function listTexts(value: unknown): readonly HostText[] {
  if (typeof value === 'string') return [{ text: value, isQuoted: false }]
  if (value === null || value instanceof DeferredValue) return []
  if (typeof value !== 'object') return [TEXTLESS]
  const keys = Array.isArray(value) ? [] : Object.keys(value)
  return [...keys, ...Object.values<unknown>(value as DataMap)].flatMap(listTexts)
}

function pick<T>(members: { readonly [name: string]: T } | undefined, name: string): readonly T[] {
  if (members === undefined) return []
  return name === ANY_NAME ? Object.values(members) : [members[name]].filter(member => member !== undefined)
}

export function listHostTexts(flows: readonly Flow[], scope: Scope): readonly HostText[] {
  const follow = ({ from, name, isTextless }: Flow): readonly HostText[] => {
    if (from === 'facts' || from === 'machine')
      return isTextless ? [TEXTLESS] : listTexts(pick<unknown>(scope[from], name))
    if (from === 'item') return scope.hostTextsOfItem ?? []
    if (from === 'vars') return pick(scope.hostTextsOfVars, name).flat()
    return scope.hosts.flatMap(host => pick(host.hostTextsOfVars, name).flat())
  }
  return flows.flatMap(flow => {
    const texts = follow(flow)
    if (flow.isTextless) return texts.length > 0 ? [TEXTLESS] : []
    return flow.isQuoted ? texts.map(asQuoted) : texts
  })
}

const asQuoted = (text: HostText): HostText => ({ ...text, isQuoted: true })
