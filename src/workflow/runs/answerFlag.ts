import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { localUserName } from '../../hosts/login/localUser.ts'
import { getProperty } from '../../os/text.ts'
import type { Runtime } from '../../run/runtime.ts'
import { replayJournal } from './openCommands.ts'
import { formatRunArgument, type StoredRun } from './runFolder.ts'

/**
 * Gives the answer of `resume --answer` to the questions at which the run stopped, once each. The operator has seen no other
 * question, so a later pause is asked as usual, and so is a question whose values have changed.
 */
export function answerOpenQuestions(runtime: Runtime, run: StoredRun, answer: 'yes' | 'no', io: Io): Runtime {
  const open = [...replayJournal(run).steps.values()].flatMap(({ failure }) =>
    failure?.why === 'interrupted' ? (failure.unanswered ?? []) : [],
  )
  if (open.length === 0)
    throw new CommandError(
      'usage',
      `run ${run.at.id} has no open question to answer`,
      `runbook resume ${formatRunArgument(run.at, io.cwd)}`,
    )
  return {
    ...runtime,
    ask(question, schema, cancel) {
      const index = open.indexOf(runtime.redact.text(question))
      if (index < 0) return runtime.ask(question, schema, cancel)
      open.splice(index, 1)
      const affirmative = getProperty(schema, 'type') === 'boolean' ? true : 'yes'
      return Promise.resolve({ by: localUserName(), answer: answer === 'yes' ? affirmative : false })
    },
  }
}
