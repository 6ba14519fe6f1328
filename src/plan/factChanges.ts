import { canonicalJson } from './canonical.ts'
import { isObject } from './check.ts'
import { getOwn } from './collections.ts'
import type { Facts } from './fact.ts'
import type { HostName, Json } from './step.ts'

/** A value of a host's state that changed between two times at which the host was queried. */
export interface FactChange {
  readonly host: HostName
  /** The name and arguments of the host query whose result changed, such as `web.node {"port":80}`. */
  readonly question: string
  /** Dotted path of the changed field within the query's result, or '' if the whole result changed. */
  readonly at: string
  /** The old value as JSON. The text 'nothing' stands for null, and 'unknown' for an unknown value. */
  readonly was: string
  readonly is: string
}

const MAX_SHOWN_CHARS = 120

export function diffFacts(before: Facts, after: Facts): readonly FactChange[] {
  const keys = [...new Set([...before.keys(), ...after.keys()])].sort()
  return keys
    .flatMap(key => {
      const { host, question } = parseFactKey(key)
      return diffValues('', before.get(key), after.get(key)).map(change => ({ host, question, ...change }))
    })
    .sort((a, b) => (a.host === b.host ? 0 : a.host < b.host ? -1 : 1))
}

export function formatFactChange(change: FactChange): string {
  const { host, question: query, at: memberPath, was: oldValue, is: newValue } = change
  const [fact = '', ...args] = query.split(' ')
  const subject = [`${fact}@${host}`, ...args, ...(memberPath === '' ? [] : [memberPath])].join(' ')
  return `${subject} was ${oldValue}, is ${newValue}`
}

export function parseFactKey(key: string): { readonly host: HostName; readonly question: string } {
  const [, fact = '', host = '', args = ''] = /^([^@]*)@([^ ]*)(?: ([^]*))?$/.exec(key) ?? []
  return { host, question: args === '' ? fact : `${fact} ${args}` }
}

export function listAnsweringHosts(facts: Facts): ReadonlySet<HostName> {
  return new Set([...facts.keys()].map(key => parseFactKey(key).host))
}

function diffValues(
  memberPath: string,
  before: Json | undefined,
  after: Json | undefined,
): { at: string; was: string; is: string }[] {
  if (isObject(before) && isObject(after)) {
    const keys = [...new Set([...Object.keys(before), ...Object.keys(after)])].sort()
    return keys.flatMap(key =>
      diffValues(memberPath === '' ? key : `${memberPath}.${key}`, getOwn(before, key), getOwn(after, key)),
    )
  }
  const [oldText, newText] = [formatAnswer(before), formatAnswer(after)]
  return oldText.whole === newText.whole ? [] : [{ at: memberPath, was: oldText.shown, is: newText.shown }]
}

function formatAnswer(value: Json | undefined): { readonly whole: string; readonly shown: string } {
  const whole = value === undefined ? 'unknown' : value === null ? 'nothing' : canonicalJson(value)
  return { whole, shown: whole.length <= MAX_SHOWN_CHARS ? whole : `${whole.slice(0, MAX_SHOWN_CHARS)}...` }
}
