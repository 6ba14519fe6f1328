import { expect, it } from 'vitest'
import { connectTo, isLeading, toFacts } from '../../../support/answers.ts'
import type { Fact } from '../../../../src/plan/fact.ts'
import { Unreachable } from '../../../../src/hosts/session.ts'
import { askTwice } from '../../../../src/workflow/observe/askTwice.ts'

const CODES = { answers: 0, fails: 1, 'times out': undefined, dies: undefined }

it.each<[string, (keyof typeof CODES)[], string]>([
  ['os.clock', ['answers'], 'answered'],
  ['os.clock', ['fails'], ''],
  ['os.clock', ['times out', 'answers'], 'answered'],
  ['os.clock', ['times out', 'times out'], 'the query was not answered (times out)'],
  ['volume.uses', ['fails', 'answers'], 'answered'],
  ['volume.uses', ['times out', 'fails'], 'the query exited with code 1 (fails)'],
  ['volume.uses', ['fails', 'dies'], 'the query exited with code 1 (fails)'],
])('asks for %s until the host %j', async (name, replies, outcome) => {
  const fact: Fact = {
    name,
    about: '',
    scope: 'host',
    probe: () => ({ argv: ['ask'] }),
    parse: ({ code }) => (code === 0 ? 'answered' : undefined),
  }
  const left = [...replies]
  const connection = connectTo(
    host => {
      const reply = left.shift() ?? expect.fail('asked once too often')
      if (reply === 'dies') throw new Unreachable(host, 'lost', '', '')
      return { code: CODES[reply], stdout: '', stderr: reply }
    },
    [fact],
  )
  const { facts, unanswered, unreachable } = await askTwice(
    [{ fact: name, host: 'm1' }],
    toFacts([isLeading('m1')]),
    connection,
  )
  expect([...facts.values(), ...unanswered.map(({ reason }) => reason)]).toEqual(outcome ? [outcome] : [])
  expect([left, unreachable.has('m1')]).toEqual([[], replies.includes('dies')])
})
