import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, it } from 'vitest'
import { simulateReplicaCrash, getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { simulatePlaybook, type DirectCluster } from '../../support/simulatedCluster.ts'
import { apply } from '../../../src/cli/commands/apply.ts'
import { rollback } from '../../../src/cli/commands/rollback.ts'
import { captureIo } from './captureIo.ts'
import { interceptCommands } from './wrapSessions.ts'
import { copyExamplesForSuite } from '../../support/tempFolder.ts'

/** The way back from a registry that grew, on one pretend cluster. Each test goes on where the one before ended. */

const folder = copyExamplesForSuite()
const captured = captureIo(folder)
let cluster: DirectCluster
const ran: string[] = []
let fails: RegExp | undefined
const injectFaults = interceptCommands((line, host) => {
  const words = line.argv.join(' ')
  ran.push(`${host.name} ${words}`)
  if (fails?.test(`${host.name} ${words}`) !== true) return undefined
  return { code: 1, stdout: '', stderr: 'spoilt\n' }
})

beforeAll(async () => {
  const three = readFileSync(join(folder, 'dtr-ha.yml'), 'utf8')
  writeFileSync(
    join(folder, 'one.yml'),
    three.replace(/\n( +)- host: d2\n[^]*?- host: d3[^\n]*(\n\1 +\S[^\n]*)*/, ''),
  )
  cluster = await simulatePlaybook('dtr-ha.yml', captured.io, injectFaults)
})

const running = { output: 'plain' as const, parallel: 10, runsDir: 'runs', yes: true }
const applying = (file: string): Promise<number> => {
  captured.clear()
  ran.length = 0
  return apply({ ...running, file, dryRun: false }, cluster.io)
}
const back = (): Promise<number> => {
  captured.clear()
  ran.length = 0
  return rollback(running, cluster.io)
}
const members = (): readonly string[] =>
  Object.values(getSimulatedDtr(cluster.simulation)?.members ?? {})
    .map(({ host }) => host)
    .sort()

const donor = (): string =>
  Object.entries(getSimulatedDtr(cluster.simulation)?.members ?? {}).find(
    ([, { host }]) => host === 'd1',
  )?.[0] ?? ''

it('a join that failed and the one before it are undone: one removed through the donor, one only cleared', async () => {
  expect(await applying('one.yml')).toBe(0)
  expect(members()).toEqual(['d1'])
  fails = /^d3 [^]*dtr:\S+ join/
  expect(await applying('dtr-ha.yml')).toBe(15)
  fails = undefined
  expect(members()).toEqual(['d1', 'd2'])
  const code = await back()
  expect({ code, err: captured.err.slice(-600) }).toMatchObject({ code: 0 })
  expect(members()).toEqual(['d1'])
  expect(captured.out).toMatch(/Undo: Add a DTR replica \[cannot be undone\] +d2/)
  const removals = ran.filter(words => /runbook-dtr-leave/.test(words))
  expect(removals.join('\n')).toMatch(/remove[^]*--existing-replica-id/)
  expect(removals.every(words => words.startsWith('d1 '))).toBe(true)
  expect(JSON.stringify(removals)).not.toContain('Pa55')
})

it('a donor that is not well is not asked to remove anybody', async () => {
  fails = /^d3 [^]*dtr:\S+ join/
  expect(await applying('dtr-ha.yml')).toBe(15)
  fails = undefined
  simulateReplicaCrash(cluster.simulation, donor())
  expect(await back()).not.toBe(0)
  expect(members()).toEqual(['d1', 'd2'])
  expect(ran.filter(words => words.includes('runbook-dtr-leave'))).toEqual([])
})
