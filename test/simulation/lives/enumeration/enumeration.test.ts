import { appendFileSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { listCases } from './cases.ts'
import { type Played, withShortestCases } from './report.ts'
import { appendResult, readResults } from './results.ts'

const count = (usesSymmetry: boolean, title: RegExp): number =>
  listCases(usesSymmetry).filter(one => title.test(one.title)).length

test('three members in eight states give all combinations, apart from the removal of all', () => {
  expect(count(false, /^dtr-replicas edit/)).toBe(8 ** 3 - 1)
  // Two members that are alike have 36 pairs of states.
  expect(count(true, /^dtr-replicas edit/)).toBe(8 * 36 - 1)
  expect(count(true, /^registry-members killed/)).toBe(8 ** 3 - 1)
})

test('the advice is followed during an outage, and otherwise only at the end of the life', () => {
  const lives = new Map(listCases().map(({ title, life }) => [title, life]))
  expect(lives.get('swarm-managers plain m1=off m2=wiped')).toBe(
    'swarm-ha: power-off m1; replace-disk m2; follow-advice',
  )
  expect(lives.get('swarm-managers plain m1=removed m2=back')).toBe(
    'swarm-ha: power-off m2; follow-advice; power-on m2; unlist m1 m4',
  )
})

test('only a case that loses data begins with a second backup', () => {
  const lives = new Map(listCases().map(({ title, life }) => [title, life]))
  const hasSecondBackup = (title: string) => lives.get(title)?.includes(': backup create; ')
  expect(hasSecondBackup('swarm-managers killed m1=wiped m2=renamed m3=back')).toBe(true)
  expect(hasSecondBackup('volume-nodes plain w2=replaced')).toBe(true)
  expect(hasSecondBackup('whole-sites registry-ha lose-storage')).toBe(true)
  expect(hasSecondBackup('swarm-managers plain m1=wiped m2=renamed m3=off')).toBe(false)
  expect(hasSecondBackup('whole-sites database lose-all-hosts')).toBe(false)
})

const play = (life: string, ...faults: string[]): Played => ({
  ...{ life, faults, recipes: [], seconds: 0, code: '' },
  ...{ group: '', title: '', isReordered: false },
})

test('a run goes on after a line that a kill has cut off, and the latest result counts', () => {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-results-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const path = join(folder, 'results.jsonl')
  appendResult(path, play('k: a', 'old'))
  appendFileSync(path, '\n{"life":"k: b","fau')
  appendResult(path, play('k: a'))
  expect([...readResults(path).values()]).toEqual([play('k: a')])
})

test('the open list gets the shortest case of each fault, under all faults of that case', () => {
  const listed = new Map([
    ['long', ['k: a; b; c']],
    ['short', ['k: a']],
  ])
  const played = [play('k: d; e; f', 'new'), play('k: d; e', 'new', 'short'), play('k: g', 'long')]
  expect(Object.fromEntries(withShortestCases(listed, played))).toEqual({
    long: ['k: g', 'k: a; b; c'],
    short: ['k: a', 'k: d; e'],
    new: ['k: d; e'],
  })
})
