import { expect, it, onTestFinished } from 'vitest'
import { confirmPlan, requireClusterName } from '../../../../src/adapters/terminal/consent.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import { CommandError } from '../../../../src/adapters/terminal/exit.ts'
import type { Io } from '../../../../src/adapters/terminal/io.ts'
import { plainStyle } from '../../../../src/views/layout.ts'
import { bare, half, report } from '../../views/sample.ts'
import { converting } from '../../steps/converting.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { noteChangedHost, openChangeLog } from '../../../../src/adapters/terminal/changeLog.ts'

/** What is said on stderr when a plan is asked about on a terminal of so many lines. */
async function asked(answer: string, rows: number, more: Partial<Io> = {}): Promise<string> {
  const terminal = { stream: { rows }, style: plainStyle, unicode: false } as unknown as Io['terminal']
  const question = (): Promise<string> => Promise.resolve(answer)
  const person = captureIo('/', { interactive: true, terminal, question, ...more })
  const finding = { code: 'RB0999', severity: 'warning', message: 'look', path: [] } as const
  await confirmPlan(report(half, { findings: [{ finding }] }), person.io)
  return person.err
}

it('says once more what a plan comes to where its beginning has left the screen', async () => {
  expect(await asked('y', 200)).toBe('')
  expect(await asked('y', 10)).toMatch(/^\nsite: 2 changes[^]*\n1 warning: see the top of the plan\n$/)
})

it.each(['y', 'Y', 'yes', ' YES '])('takes %j for a yes', async answer => {
  await expect(asked(answer, 200)).resolves.toBe('')
})

it.each(['', 'n', 'site'])('takes %j for a no', async answer => {
  await expect(asked(answer, 200)).rejects.toMatchObject({ exit: 'unanswered' })
})

it('asks for the name where what cannot be undone runs only because of an earlier step', async () => {
  await loadStepTools()
  const { plan, facts } = converting()
  const questions: string[] = []
  const question = (text: string): Promise<string> => {
    questions.push(text)
    return Promise.resolve('y')
  }
  const { io } = captureIo('/', { interactive: true, question })
  const agreed = confirmPlan({ ...report(bare), plan, facts, forecasts: forecastPlan(plan, facts) }, io)
  await expect(agreed).rejects.toMatchObject({ exit: 'unanswered' })
  expect(questions).toEqual(['\n1 step cannot be undone. Type toy to continue: '])
})

it('passes a cancelled prompt on, since an earlier plan of the command may have changed hosts', async () => {
  const cancelled = new CommandError('interrupted', 'the prompt was cancelled')
  await expect(asked('', 200, { question: () => Promise.reject(cancelled) })).rejects.toBe(cancelled)
})

it('does not claim that nothing was changed if a later plan of a command is declined', async () => {
  onTestFinished(openChangeLog('runbook repair'))
  const question = () => Promise.resolve('n')
  await expect(asked('', 200, { question })).rejects.toThrow('nothing was changed')
  noteChangedHost('d1')
  await expect(asked('', 200, { question })).rejects.toThrow('nothing more was changed')
})

it('asks nothing about a plan in which nothing is to run', async () => {
  const person = captureIo('/')
  await confirmPlan({ ...report(bare), forecasts: [] }, person.io)
  expect(person.err).toBe('')
})

it('advises to name the cluster by a flag that the command knows', async () => {
  const help = async (args: Parameters<typeof requireClusterName>[2]): Promise<unknown> =>
    requireClusterName(report(half), 'All goes', args, captureIo('/').io).catch(
      (error: unknown) => (error as CommandError).help,
    )
  expect(await help({})).toBe('confirm in advance with --yes-name site')
  // `resume --replan` of a reset or a restore.
  expect(await help({ continues: ['run'] })).toBe('confirm in advance with --yes')
})
