import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'

export async function requireConfirmation(question: string, io: Io): Promise<void> {
  const answer = await io.question(`${question} [y/N] `)
  if (!/^y(es)?$/i.test(answer.trim()))
    throw new CommandError('unanswered', 'the plan was not confirmed; nothing was changed')
}
