/** Tells which texts of hosts an expression may have in its result, also through variables, loop items and `with`. */
import type { ASTNode } from '@marcbachmann/cel-js'
import { ANY_NAME } from './deferredExpressions.ts'
import type { HostText, Scope } from './scope.ts'
import { DeferredValue } from './data.ts'

/** An input whose text may reach the result of an expression. One that only decides or is counted does not. */
export interface Flow {
  readonly from: 'facts' | 'vars' | 'machine' | 'item' | 'otherHost'
  readonly name: string
  readonly isQuoted: boolean
}

const TESTS = ['==', '!=', '<', '<=', '>', '>=', 'in', '&&', '||', '!_']
const FUNCTIONS_WITHOUT_TEXT =
  /^(?:size|int|double|toInt|has|digest|all|exists|contains|startsWith|endsWith)$/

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
  if ((node.op === 'call' || node.op === 'rcall') && FUNCTIONS_WITHOUT_TEXT.test(node.args[0])) return []
  const quotesEachItem = node.op === 'rcall' && node.args[0] === 'map' && isQuoteCall(node.args[2].at(-1))
  return listFlows(node.args, isQuoted || isQuoteCall(node) || quotesEachItem)
}

function listTexts(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value]
  if (typeof value !== 'object' || value === null || value instanceof DeferredValue) return []
  const keys = Array.isArray(value) ? [] : Object.keys(value)
  return [...keys, ...Object.values(value).flatMap(listTexts)]
}

function pick<T>(members: { readonly [name: string]: T } | undefined, name: string): readonly T[] {
  if (members === undefined) return []
  return name === ANY_NAME ? Object.values(members) : [members[name]].filter(member => member !== undefined)
}

export function listHostTexts(flows: readonly Flow[], scope: Scope): readonly HostText[] {
  const unquoted = (value: unknown): readonly HostText[] =>
    listTexts(value).map(text => ({ text, isQuoted: false }))
  const follow = ({ from, name }: Flow): readonly HostText[] => {
    if (from === 'facts' || from === 'machine') return unquoted(pick<unknown>(scope[from], name))
    if (from === 'item') return scope.hostTextsOfItem ?? []
    if (from === 'vars') return pick(scope.hostTextsOfVars, name).flat()
    return scope.hosts.flatMap(host => pick(host.hostTextsOfVars, name).flat())
  }
  return flows.flatMap(flow => (flow.isQuoted ? follow(flow).map(asQuoted) : follow(flow)))
}

const asQuoted = ({ text }: HostText): HostText => ({ text, isQuoted: true })
