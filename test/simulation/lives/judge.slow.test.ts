import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Fact } from '../../../src/plan/fact.ts'
import { tryParseQueryOutput } from '../../../src/run/observe.ts'
import type { Redact } from '../../../src/run/redact.ts'
import { byOutput } from './cache.ts'
import { listUnmetExpectations } from './judge/expectations.ts'
import { listChanges } from './openList.ts'

const read = (path: string): string => readFileSync(join(import.meta.dirname, path), 'utf8')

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

test("no file outside of the judge's folder applies a rule or ends a life", () => {
  const outside = readdirSync(import.meta.dirname).filter(name => /(?<!\.test)\.ts$/.test(name))
  expect(outside.filter(name => /judge\/rules\.ts'|\.judge\(|new DeadEnd/.test(read(name)))).toEqual([])
})

test.each([
  ['rules.ts', /^ {2}'?([a-z ]+)'?: \(/gm],
  ['interruptions.ts', /^ {2}'([\w.]+)': /gm],
  ['refusals.ts', /^ {2}['"](.+)['"]: \{$/gm],
  ['byHand.ts', /^ {4}answer: ['"](.+)['"],$/gm],
])("the judge's README names each entry of %s", (file, entry) => {
  const names = [...read(`judge/${file}`).matchAll(entry)].map(([, name = '']) => name)
  const readme = read('judge/README.md').replaceAll(/\s+/g, ' ')
  expect(names.length).toBeGreaterThan(5)
  expect(names.filter(name => !readme.includes(name))).toEqual([])
})
