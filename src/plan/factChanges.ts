import { canonicalJson } from './canonical.ts'
import { isObject } from './check.ts'
import type { Facts } from './fact.ts'
import type { HostName, Json } from './step.ts'

/** A difference in one fact between two readings. */
export interface FactChange {
  readonly host: HostName
  /** The fact's name and arguments, such as `web.node {"port":80}`. */
  readonly question: string
  /** Dotted path of the member that differs, or '' for the whole answer. */
  readonly at: string
  /** The old value as canonical JSON, 'nothing' for null, or 'could not be told' if unknown. */
  readonly was: string
  readonly is: string
}

const MAX_SHOWN_CHARS = 120

/** Returns the differences between two sets of facts, one per changed member, sorted by host. */
export function diffFacts(before: Facts, after: Facts): readonly FactChange[] {
  const keys = [...new Set([...before.keys(), ...after.keys()])].sort()
  return keys
    .flatMap(key => {
      const { host, question } = parseFactKey(key)
      return diffValues('', before.get(key), after.get(key)).map(leaf => ({ host, question, ...leaf }))
    })
    .sort((a, b) => (a.host === b.host ? 0 : a.host < b.host ? -1 : 1))
}

/** Formats a change as in `web.node@web-1 up was true, is false`. */
export function formatFactChange({ host, question, at, was, is }: FactChange): string {
  const [fact = '', ...args] = question.split(' ')
  const place = [`${fact}@${host}`, ...args, ...(at === '' ? [] : [at])].join(' ')
  return `${place} was ${was}, is ${is}`
}

export function parseFactKey(key: string): { readonly host: HostName; readonly question: string } {
  const [, fact = '', host = '', args = ''] = /^([^@]*)@([^ ]*)(?: ([^]*))?$/.exec(key) ?? []
  return { host, question: args === '' ? fact : `${fact} ${args}` }
}

function diffValues(
  at: string,
  was: Json | undefined,
  is: Json | undefined,
): { at: string; was: string; is: string }[] {
  if (isObject(was) && isObject(is)) {
    const keys = [...new Set([...Object.keys(was), ...Object.keys(is)])].sort()
    return keys.flatMap(key =>
      diffValues(
        at === '' ? key : `${at}.${key}`,
        Object.hasOwn(was, key) ? was[key] : undefined,
        Object.hasOwn(is, key) ? is[key] : undefined,
      ),
    )
  }
  const [a, b] = [formatAnswer(was), formatAnswer(is)]
  return a.whole === b.whole ? [] : [{ at, was: a.shown, is: b.shown }]
}

function formatAnswer(value: Json | undefined): { readonly whole: string; readonly shown: string } {
  const whole = value === undefined ? 'could not be told' : value === null ? 'nothing' : canonicalJson(value)
  return { whole, shown: whole.length <= MAX_SHOWN_CHARS ? whole : `${whole.slice(0, MAX_SHOWN_CHARS)}...` }
}
