import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { listRatios, renderSection, type Section, writeSection } from '../../bench/results.ts'

const render = (heading: Section['heading'], ...values: number[]): string =>
  renderSection({ heading, about: 'About.', rows: [{ title: 'W1', values }], invalid: [] }, 'Today.')

it('compares runs of the same round, without those that do not count', () => {
  const runs = [55, 60, 1, 70].map((seconds, round) => ({
    round,
    seconds,
    ...(round === 2 && { wrong: 'ended with 2' }),
  }))
  const references = [50, 40, 50, 1].map((seconds, round) => ({
    round,
    seconds,
    ...(round === 3 && { wrong: 'no file' }),
  }))
  expect(listRatios(runs, references)).toEqual([1.1, 1.5])
})

it('gives the median with its spread, and has no row for what was not measured', () => {
  expect(render('Steps', 1, 1.1, 9)).toContain('| W1 | 1.10 (1.00-9.00) |')
  expect(render('Steps', 1.2)).toContain('| W1 | 1.20 (1) |')
  expect(render('Steps')).not.toContain('W1')
})

it('keeps the other sections of the results, whichever is measured again', () => {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-results-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'RESULTS.md')
  const [steps, cluster] = [render('Steps', 2), render('A whole cluster', 3)]
  for (const text of [render('A whole cluster', 1), render('Steps', 1), cluster, steps])
    writeSection(file, text)
  expect(readFileSync(file, 'utf8').replace(/^[^]*?\n(?=## )/, '')).toBe(`${steps}\n${cluster}`)
})
