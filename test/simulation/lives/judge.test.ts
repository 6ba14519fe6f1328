import { expect, test } from 'vitest'
import type { Fact } from '../../../src/plan/fact.ts'
import { tryParseQueryOutput } from '../../../src/run/observe.ts'
import type { Redact } from '../../../src/run/redact.ts'
import { byOutput } from './cache.ts'
import { listChanges } from './openList.ts'
import { listUnmetExpectations } from './story.ts'

test('the cache of parsed answers masks the secrets that each command knows', () => {
  const parse = byOutput(tryParseQueryOutput)
  const fact = { name: 'echo', parse: (exit, _, mask) => mask?.(exit.stdout) } as Fact
  const parseMasking = (secret: string) =>
    parse(fact, { code: 0, stdout: 'one two', stderr: '' }, undefined, {
      redact: { text: (text: string) => text.replace(secret, '***') } as Redact,
    })
  expect([parseMasking('one'), parseMasking('two')]).toEqual(['*** two', 'one ***'])
})

test('the open list differs if a listed life passes, or if another life shows a listed fault', () => {
  const listed = new Map([['data: gone', ['a', 'b']]])
  expect(listChanges(listed, listed)).toEqual([])
  expect(listChanges(listed, new Map([['data: gone', ['a', 'c']]]))).toEqual([
    '+ data: gone',
    '+   - c',
    '- data: gone',
    '-   - b',
  ])
})

test('a story must show its expectations in order, and nothing that is to happen never', () => {
  const story = ['apply => 12 RB0869', 'backup create => 0', 'apply => 0 dtr.join@d2']
  expect(listUnmetExpectations(story, ['apply 12', 'apply 0 dtr.join', 'never restore'])).toEqual([])
  expect(listUnmetExpectations(story, ['dtr.join', 'backup create'])).toEqual(['backup create'])
  expect(listUnmetExpectations(story, ['dtr.join@d1', 'never RB0869'])).toEqual([
    'dtr.join@d1',
    'never RB0869',
  ])
})
