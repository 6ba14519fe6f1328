import { abbreviateSource } from '../language/data.ts'
import { invalidValue, type StepError } from '../errors.ts'
import { getStepTool } from '../language/interpreters.ts'

/** Compiles an RE2 pattern into a test for one line. @throws StepError if the pattern is invalid or contains a line break */
export function compileLinePattern(pattern: string, at: StepError['path']): (line: string) => boolean {
  const { RE2JS, RE2JSException } = getStepTool('re2js')
  try {
    if (/[\r\n]/.test(pattern))
      throw new RE2JSException('it has a line end, and one line is looked at after another')
    const compiled = RE2JS.compile(pattern)
    return line => compiled.matcher(line).find()
  } catch (error) {
    if (!(error instanceof RE2JSException)) throw error
    throw invalidValue(
      at,
      `'${abbreviateSource(pattern)}' is no pattern: ${error.message}`,
      'patterns are those of RE2: no look-around, no back references',
    )
  }
}
