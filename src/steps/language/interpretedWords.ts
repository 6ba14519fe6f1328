/** Finds the arguments that a shell or another interpreter runs as code. */
import type { Value } from '../../plan/step.ts'

type FindCode = (args: readonly Value[]) => readonly Value[]

const COMMAND_OPTION = /^-[a-z]*c$|^--(?:session-)?command(?:=|$)/

/** Each program that runs some of its arguments as code, with the function that finds them. */
const INTERPRETERS: readonly (readonly [RegExp, FindCode])[] = [
  [/^(?:ba|da|a|k|mk|z|t?c|fi)?sh$/, findScriptOfShell],
  [/^(?:su|sg|flock)$/, findValueOfOption(COMMAND_OPTION)],
  // In `runuser -u USER PROGRAM -c …`, the `-c` is an option of PROGRAM, so runuser does not run its value as code.
  [/^runuser$/, args => (args.includes('-u') ? [] : findValueOfOption(COMMAND_OPTION)(args))],
  [/^python[\d.]*$/, findValueOfLeadingOption(/^-[A-Za-z]*c$/)],
  [/^(?:perl|ruby|node)$/, findValueOfLeadingOption(/^-[a-z]*[eE]$|^--eval\b/)],
  [/^php$/, findValueOfLeadingOption(/^-r$/)],
  [/^env$/, findValueOfLeadingOption(/^-[a-z]*S$|^--split-string(?:=|$)/)],
  // The remote shell gets all words after the destination, joined by blanks.
  [/^ssh$/, args => dropOptions(dropOptions(args, SSH_OPTION_WITH_VALUE).slice(1), SSH_OPTION_WITH_VALUE)],
]

const SHELL_OPTION_WITH_VALUE = /^[-+][A-Za-z]*[oO]$|^--(?:rcfile|init-file)$/
const SSH_OPTION_WITH_VALUE = /^-[46AaCfGgKkMNnqsTtVvXxYy]*[BbcDEeFIiJLlmOoPpQRSWw]$/

/** Returns the literal text at the start of an argument, up to the first secret or run-time value that is inserted into it. */
function getLiteralStart(word: Value = ''): string {
  if (typeof word === 'string') return word
  return 'join' in word ? getLiteralStart(word.join[0]) : ''
}

function dropOptions(args: readonly Value[], takesValue = /^$/): readonly Value[] {
  const first = getLiteralStart(args[0])
  return /^[-+]/.test(first) ? dropOptions(args.slice(takesValue.test(first) ? 2 : 1), takesValue) : args
}

/** Returns the script in `sh -c SCRIPT ARGS…`. The remaining arguments are not run as code. */
function findScriptOfShell(args: readonly Value[]): readonly Value[] {
  const operands = dropOptions(args, SHELL_OPTION_WITH_VALUE)
  const options = args.slice(0, args.length - operands.length)
  return options.some(word => /^-[A-Za-z]*c/.test(getLiteralStart(word))) ? operands.slice(0, 1) : []
}

function findValueOfOption(option: RegExp): FindCode {
  return args => {
    const words = args.map(word => getLiteralStart(word))
    const position = words.findIndex(word => option.test(word))
    if (position < 0) return []
    const start = words[position]?.includes('=') ? position : position + 1
    return args.slice(start, start + 1)
  }
}

/**
 * Like `findValueOfOption`, but ignores options after the first positional argument. In `python app.py -c x`, the `-c` belongs to
 * app.py and not to python.
 */
function findValueOfLeadingOption(option: RegExp): FindCode {
  return args => findValueOfOption(option)(args.slice(0, args.length - dropOptions(args).length + 1))
}

/**
 * Lists the arguments that an interpreter would run as code, such as the script of `sh -c`. We look for an interpreter at every
 * position, because programs such as `sudo`, `timeout` and `docker exec` can start one.
 */
export function listInterpretedWords(argv: readonly Value[]): readonly Value[] {
  return argv.flatMap((word, i) => {
    const program = typeof word === 'string' ? word.slice(word.lastIndexOf('/') + 1) : ''
    const [, findCode] = INTERPRETERS.find(([name]) => name.test(program)) ?? []
    return findCode?.(argv.slice(i + 1)) ?? []
  })
}
