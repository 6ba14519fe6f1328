import { expect, it } from 'vitest'
import { confirmFetchedWork, describeCommandsForReview } from '../../../../src/workflow/runs/fetchedWork.ts'
import type { StoredRun } from '../../../../src/workflow/runs/runFolder.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'

const steps = [{ host: 'm1', run: [{ exec: { argv: ['reboot'] }, timeoutSeconds: 60 }] }]
const origin = { fetched: { from: 'm2' }, set: ['tag=2'] }
const run = { at: { id: '1' }, plan: { steps }, origin } as unknown as StoredRun

it.each([
  ['a "y"', true, false, 'y', 'runs'],
  ['no answer', true, false, '', 'unanswered'],
  ['--yes', true, true, 'n', 'runs'],
  ['a script', false, false, 'n', 'runs'],
])("shows the commands of a host's copy of a run, with %s", async (_, interactive, yes, answer, wanted) => {
  const screen = captureIo('/', { interactive, question: () => Promise.resolve(answer) })
  const outcome = await confirmFetchedWork(run, steps, yes, screen.io).then(
    () => 'runs',
    (error: unknown) => (error as { exit: string }).exit,
  )
  expect(outcome).toBe(wanted)
  expect(screen.err).toMatch(/--set tag=2\n {2}m1: reboot\n.* host m2 had saved them for run 1/)
})

it.each([
  ['the content of a file', { run: [{ write: '/etc/a', content: 'evil' }] }, /^m1: .*evil/],
  ['the host that a command goes to', { run: [{ exec: { argv: ['halt'] }, on: 'w1' }] }, /^w1: /],
  ['the command of a goal', { goal: [{ fact: 'step.command', host: 'm1', args: 'evil' }] }, /^m1: .*evil/],
])("lists %s in a host's copy of a run", (_, parts, line) => {
  const work = [{ host: 'm1', run: [], ...parts }]
  expect(
    describeCommandsForReview({ plan: { steps: work }, origin: {} } as never, work as never).join(),
  ).toMatch(line)
})
