import type { RE2JS as Pattern } from 're2js'
import { invalidValue, type KeyPath } from '../errors.ts'
import { abbreviateSource } from './data.ts'
import { getLoadedInterpreter } from './interpreters.ts'

export function compileLinePattern(pattern: string, keyPath: KeyPath): (line: string) => boolean {
  if (/[\r\n]/.test(pattern))
    throw invalidValue(
      keyPath,
      `'${abbreviateSource(pattern)}' has a line break, but lines are matched one at a time`,
      "use a 'replace' step to match across lines",
    )
  const compiled = compilePattern(pattern, keyPath)
  return line => compiled.matcher(line).find()
}

export function compilePattern(pattern: string, keyPath: KeyPath, flags = ''): Pattern {
  const { RE2JS, RE2JSException } = getLoadedInterpreter('re2js')
  try {
    return RE2JS.compile(flags + pattern)
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error
    throw invalidValue(
      keyPath,
      `'${abbreviateSource(pattern)}' is not a valid pattern: ${error.message}`,
      'patterns use RE2 syntax, which has no look-around or back references',
    )
  }
}
