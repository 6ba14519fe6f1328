import { copyFileSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, it } from 'vitest'
import { apply } from '../../../src/cli/commands/apply.ts'
import { history } from '../../../src/cli/commands/history.ts'
import { plan } from '../../../src/cli/commands/plan.ts'
import { simulatePlaybook, type DirectCluster } from '../../support/simulatedCluster.ts'
import { captureIo, SUPPORT_ENDS } from './captureIo.ts'
import { copyExamplesForSuite } from '../../support/tempFolder.ts'

/** One story on one pretend cluster with a worker that is dead at first. Each test goes on where the one before ended. */

const file = 'dtr-ha.yml'
const folder = copyExamplesForSuite()
let out = ''
let err = ''
let cluster: DirectCluster

beforeAll(async () => {
  const io = captureIo(folder, {
    out: text => void (out += text),
    err: text => void (err += text),
  }).io
  cluster = await simulatePlaybook(file, io)
  up('w2', false)
})

function up(name: string, is: boolean): void {
  const host = cluster.simulation.hosts[name]
  if (host) host.up = is
}

const planning = { file, format: 'text' as const, offline: false, detailedExitcode: true }
const applying = (without?: string) => {
  out = err = ''
  const args = { file, dryRun: false, yes: true, output: 'plain' as const, parallel: 10, runsDir: 'runs' }
  return apply({ ...args, ...(without !== undefined && { without }) }, cluster.io)
}

it('a dead host blocks, and is named', async () => {
  await expect(applying()).rejects.toMatchObject({
    exit: 'unreachable',
    message: expect.stringContaining('w2') as string,
    help: expect.stringMatching(/--without w2/) as string,
  })
})

it('the plan says what is left undone, and asks the dead host nothing', async () => {
  out = err = ''
  expect(await plan({ ...planning, without: 'w2', out: 'saved.json' }, cluster.io)).toBe(2)
  expect(out.replaceAll(/\s+/g, ' ')).toMatch(
    /RB0860\] w2 is skipped, not removed; left undone: docker\.engine@w2 \(runs on w2\), ucp\.join@w2 \(runs on w2\)/,
  )
  const saved = JSON.parse(readFileSync(join(folder, 'saved.json'), 'utf8')) as {
    plan: { without: unknown; quorums: { voters: unknown[] }[]; steps: { id: string }[] }
  }
  expect(saved.plan.without).toMatchObject({ hosts: ['w2'] })
  expect(saved.plan.steps.some(step => step.id === 'dtr.join@d3')).toBe(true)
  expect(err).toBe(`${SUPPORT_ENDS}next: runbook apply saved.json\n`)
  expect(saved.plan.quorums[0]?.voters).toHaveLength(3)
})

it('the command to type next says the same, and can be typed where a name has a space', async () => {
  copyFileSync(join(folder, file), join(folder, 'my site.yml'))
  err = ''
  await plan({ ...planning, file: 'my site.yml', without: 'w2' }, cluster.io)
  expect(err).toBe(`${SUPPORT_ENDS}next: runbook apply 'my site.yml' --without w2\n`)
})

it('an unknown host has a nearest name', async () => {
  await expect(plan({ ...planning, without: 'w9' }, cluster.io)).rejects.toMatchObject({
    exit: 'usage',
    message: expect.stringContaining("no host or site named 'w9'") as string,
  })
})

it('names those that are left out already beside another dead one, and no way out where no host would be left', async () => {
  up('w1', false)
  const planned = (without?: string) =>
    plan({ ...planning, ...(without !== undefined && { without }) }, cluster.io)
  await expect(planned('w2')).rejects.toMatchObject({
    help: expect.stringMatching(/--without w2,w1 /) as string,
  })
  const names = Object.keys(cluster.simulation.hosts)
  for (const name of names) up(name, false)
  await expect(planned()).rejects.toMatchObject({ exit: 'unreachable', help: 'nothing was changed' })
  await expect(planned(names.join(','))).rejects.toMatchObject({ exit: 'usage' })
  for (const name of names) up(name, !/w[12]/.test(name))
  up('w1', true)
})

it('two of three managers out are refused: the whole group counts', async () => {
  await expect(plan({ ...planning, without: 'm2,m3,w2' }, cluster.io)).rejects.toMatchObject({
    exit: 'refused',
    message: expect.stringMatching(/RB0861.*at most 1 of 3 members of swarm managers/) as string,
  })
})

it('everything that does not need it is done, journalled and reported', async () => {
  expect(await applying('w2')).toBe(0)
  expect(out.slice(-600)).toMatch(/left out: w2; 2 steps skipped/)
  const [run = ''] = readdirSync(join(folder, 'runs'))
  const journal = readFileSync(join(folder, 'runs', run, 'journal.jsonl'), 'utf8')
  expect(journal.split('\n')[0]).toContain('"without":["w2"]')
  out = ''
  expect(await history({ runsDir: 'runs', json: false }, cluster.io)).toBe(0)
  expect(out).toMatch(/without w2/)
})

it('once it is back, what was left undone is done, and nothing else', async () => {
  up('w2', true)
  expect(await applying()).toBe(0)
  expect(out.slice(-300)).toMatch(/\b3 changes/)
  expect(await applying()).toBe(0)
  expect(out).toMatch(/no changes/)
})

it('of a built cluster one manager may be out: its majority is left, and only its custom steps wait', async () => {
  up('m3', false)
  expect(await plan({ ...planning, without: 'm3' }, cluster.io)).toBe(0)
  up('m3', true)
})

it('of a built cluster one replica may be out, and all else can be changed meanwhile', async () => {
  up('d3', false)
  expect(await plan({ ...planning, without: 'd3' }, cluster.io)).toBe(0)
  await expect(plan(planning, cluster.io)).rejects.toMatchObject({ exit: 'unreachable' })
  up('d3', true)
})
