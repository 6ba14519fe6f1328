import { quote } from './quote.ts'
import type { Value } from './step.ts'

export type Encoding = Extract<Value, { as: string }>['as']

export const ENCODERS: { readonly [name in Encoding]: (text: string) => string } = {
  /** Percent-encodes all but the unreserved characters of RFC 3986, so that the result is safe anywhere in a URL. */
  url: text =>
    encodeURIComponent(text).replaceAll(
      /[!'()*]/g,
      char => `%${char.charCodeAt(0).toString(16).toUpperCase()}`,
    ),
  base64: text => Buffer.from(text).toString('base64'),
  shell: quote,
}

/** Wraps a value that is resolved at run time, such as a secret, so that it is encoded after it has been resolved. */
export function withEncoding(value: Value, encoding: Encoding | 'json'): Value {
  return encoding === 'json' ? { json: value } : { encoded: value, as: encoding }
}
