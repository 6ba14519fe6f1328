import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { clusterPage, type ClusterRun, writeResults } from '../../bench/cluster/page.ts'
import { renderLookPage } from '../../bench/look/page.ts'

const situations = [{ id: 'there', title: 'there', most: 1.15 }]
const run = (side: ClusterRun['side'], seconds: number): ClusterRun => ({
  ...{ situation: 'there', round: 0, side, seconds },
  parts: [{ what: 'dtr.join', commands: seconds, waits: 0 }],
})
const made = (own: number): string =>
  clusterPage({
    ...{
      command: 'npm run bench -- cluster',
      date: 'today',
      minutes: 5,
      machine: ['2 processors'],
      situations,
    },
    runs: [run('script', 50), run('runbook', own)],
  })

const looked = (seconds: number): string => {
  const hosts = { m1: { start: 0.3, login: 0.2, answers: 0.4, rest: 0.1, cpu: 0.2 } }
  const plan = { verb: 'plan', on: 'lab', roundTripMs: 0, seconds, controllerCpu: 0.5, hosts } as const
  return renderLookPage({
    ...{
      command: 'npm run bench -- look',
      date: 'today',
      minutes: 5,
      machine: [],
      managers: ['m1'],
      fleetSize: 200,
    },
    runs: [
      plan,
      { ...plan, roundTripMs: 50, seconds: seconds + 0.6 },
      { ...plan, seconds: 0, wrong: 'ended with 2' },
    ],
  })
}

it('holds a look against its goals, without the runs that do not count', () => {
  expect(looked(1)).toContain('| `plan` | 1.00 (1) | 2 | PASS |')
  expect(looked(3)).toContain('| `plan` | 3.00 (1) | 2 | short |')
  expect(looked(1)).toContain('| `plan` with 50 ms to each host: more | 0.60 (1) | 0.5 | short |')
  expect(looked(1)).toContain('| `status` |  | 2 | not measured |')
  expect(looked(1)).toContain('| m1 | 0.30 | 0.20 | 0.40 | 0.10 | 0.20 |')
})

it('says how long a cluster takes in times of the script, and whether that is short enough', () => {
  expect(made(55)).toContain('| there | 50.0 (1) | 55.0 (1) | 1.10 (1) | 1.15 x | PASS |')
  expect(made(60)).toContain('| there | 50.0 (1) | 60.0 (1) | 1.20 (1) | 1.15 x | short |')
})

it('keeps the other part of the results, whichever is measured again', () => {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-results-'))
  const file = join(folder, 'RESULTS.md')
  const read = (): string => readFileSync(file, 'utf8')
  try {
    writeResults(file, { bench: 'first\n' })
    writeResults(file, { cluster: made(55) })
    writeResults(file, { bench: 'second\n' })
    expect(read()).toBe(`second\n${made(55)}`)
    writeResults(file, { look: looked(1) })
    writeResults(file, { cluster: made(60) })
    expect(read()).toBe(`second\n${made(60)}${looked(1)}`)
    writeResults(file, { look: looked(3) })
    expect(read()).toBe(`second\n${made(60)}${looked(3)}`)
  } finally {
    rmSync(folder, { recursive: true })
  }
})
