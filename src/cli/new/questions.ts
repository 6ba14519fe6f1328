import { isIP } from 'node:net'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatFlagName } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { findSchemaAt } from '../../playbook/schemaAt.ts'

interface Question {
  /** Lines that are printed once, before the question. */
  readonly intro?: string
  readonly text: string
  readonly fallback: string
  /** Describes a valid answer, such as 'the name of a user'. Shown when the user's answer is invalid. */
  readonly expected: string
  readonly accepts: (answer: string) => boolean
}

/**
 * Returns the answer to a question. If the user passed `flag`, its value is the answer. Otherwise we prompt the user, or use the
 * question's default when running non-interactively.
 */
export type Ask = (flag: string, question: Question) => Promise<string>

export function createAsk(flags: { readonly [flag: string]: unknown }, isAsking: boolean, io: Io): Ask {
  return async (flag, { intro, text, fallback, expected, accepts }) => {
    const given = flags[flag]
    if (typeof given === 'string') {
      if (accepts(given)) return given
      throw new CommandError('usage', `${formatFlagName(flag)} cannot be '${given}'`, `give ${expected}`)
    }
    if (isAsking && intro !== undefined) io.err(intro)
    while (isAsking) {
      const answer = (await io.question(`${text} [${fallback}]: `)).trim() || fallback
      if (accepts(answer)) return answer
      io.err(`  expected ${expected}\n`)
    }
    return fallback
  }
}

/**
 * Builds a question for the value of a playbook key, such as 'ssh.user'. Answers must match that key's pattern in the JSON
 * schema.
 */
export function buildKeyQuestion(text: string, fallback: string, path: string, expected: string): Question {
  const { pattern = '^\\S+$' } = findSchemaAt(path.split('.'), {}) ?? {}
  return { text, fallback, expected, accepts: answer => new RegExp(pattern, 'u').test(answer) }
}

export function buildAddressQuestion(text: string, fallback: string, expected: string): Question {
  const { accepts } = buildKeyQuestion(text, fallback, 'hosts.any.address', expected)
  // The schema accepts any mix of digits and dots as a DNS name, such as `10.0.0`. In an answer, that is a mistyped IP address or
  // a number, so reject it.
  const isAddress = (answer: string): boolean =>
    accepts(answer) && (/[a-z]/i.test(answer) || isIP(answer) > 0)
  return { text, fallback, expected, accepts: isAddress }
}

/** Prints a numbered list of options and asks the user to choose. The answer can be the option's name or its number. */
export async function askChoice<Name extends string>(
  ask: Ask,
  flag: string,
  text: string,
  options: { readonly [name in Name]: { readonly about: string } },
): Promise<Name> {
  const names = Object.keys(options) as Name[]
  const width = Math.max(...names.map(name => name.length))
  const list = names.map((name, i) => `  ${i + 1}  ${name.padEnd(width)}  ${options[name].about}\n`).join('')
  const find = (answer: string) => names.find((name, i) => answer === name || answer === String(i + 1))
  const answer = await ask(flag, {
    intro: `${text}\n${list}`,
    text: 'Number or name',
    fallback: names[0] ?? '',
    expected: `one of ${names.join(', ')}`,
    accepts: typed => find(typed) !== undefined,
  })
  return find(answer) as Name
}
