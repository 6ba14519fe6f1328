import type { RE2JS as Pattern } from 're2js'
import { abbreviateSource } from '../language/data.ts'
import { invalidValue, type StepError } from '../errors.ts'
import { getStepTool } from '../language/interpreters.ts'

/** Compiles an RE2 pattern into a test for one line. @throws StepError if the pattern is invalid or contains a line break */
export function compileLinePattern(pattern: string, at: StepError['path']): (line: string) => boolean {
  if (/[\r\n]/.test(pattern))
    throw invalidValue(
      at,
      `'${abbreviateSource(pattern)}' has a line break, but lines are matched one at a time`,
      "a 'replace' step matches across lines",
    )
  const compiled = compilePattern(pattern, at)
  return line => compiled.matcher(line).find()
}

/** @throws StepError if the RE2 pattern is invalid */
export function compilePattern(pattern: string, at: StepError['path'], flags = ''): Pattern {
  const { RE2JS, RE2JSException } = getStepTool('re2js')
  try {
    return RE2JS.compile(flags + pattern)
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error
    throw invalidValue(
      at,
      `'${abbreviateSource(pattern)}' is no pattern: ${error.message}`,
      'patterns are those of RE2: no look-around, no back references',
    )
  }
}
