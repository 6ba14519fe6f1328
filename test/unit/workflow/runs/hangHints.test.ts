import { expect, it } from 'vitest'
import type { Plan } from '../../../../src/plan/step.ts'
import type { Event } from '../../../../src/run/event.ts'
import { createLogView } from '../../../../src/views/lines.ts'
import { withHangHints } from '../../../../src/workflow/runs/hangHints.ts'
import { example } from '../../../simulation/sweep/examples.ts'

const JOIN = 'dtr.join@d3'
const plan: Plan = (await example('dtr-ha')).plan
const ops = plan.steps.find(({ id }) => id === JOIN)?.run ?? []
const command = { kind: 'op-started', op: ops.findIndex(op => 'exec' in op), shown: 'join' }

/** Plays 15 minutes of a join. Returns the seconds at which the abort was named. */
function hintedSeconds(eventsAt: (second: number) => readonly object[], reattached: string[] = []): number[] {
  const hinted: number[] = []
  let second = 0
  const write = (text: string): void => {
    if (text === `  runbook abort RUN ${JOIN}\n`) hinted.push(second)
  }
  const view = withHangHints(createLogView(plan, write), plan, 'RUN', reattached)
  for (; second <= 900; second += 10) {
    const at = new Date(second * 1000).toISOString()
    for (const event of eventsAt(second)) view.show({ at, step: JOIN, host: 'd3', ...event } as Event)
    view.tick(second * 1000)
  }
  return hinted
}

const begin = [{ kind: 'step-started', attempt: 1 }, command]

it('names the abort when a silent command takes longer than usual, and again every five minutes', () => {
  expect(hintedSeconds(second => (second === 0 ? begin : []))).toEqual([230, 530, 830])
})

it('names it later for a command that keeps printing', () => {
  const output = { kind: 'output', stream: 'out', line: 'waiting' }
  expect(hintedSeconds(second => (second === 0 ? begin : [output]))).toEqual([600, 900])
})

it('names it for the command of an earlier controller', () => {
  const resumed = { kind: 'run-started', run: 'RUN', name: 'dtr-ha', steps: 1, resumed: true }
  expect(hintedSeconds(second => (second === 0 ? [resumed] : []), [JOIN])).toEqual([230, 530, 830])
})

it('does not name it once the command has ended', () => {
  const ended = { kind: 'op-ended', op: command.op, code: 0 }
  expect(hintedSeconds(second => (second === 0 ? [...begin, ended] : []))).toEqual([])
})
