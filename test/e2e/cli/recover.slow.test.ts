import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { ensureEngineState } from '../../../src/simulated/state/docker.ts'
import { simulateReplicaCrash, getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { recover, type RecoverArgs } from '../../../src/cli/commands/recover.ts'
import { resume } from '../../../src/cli/commands/resume.ts'
import type { Connect } from '../../../src/hosts/session.ts'
import { serializeSimulationWithoutJobsAndTimestamps } from '../../../src/simulator/outcomes.ts'
import { type Standing, standing } from './standing.ts'

/** Over real SSH, one story: whole, a replica lost, looked at, refused, saved, brought back. */

let cluster: Standing
const args: RecoverArgs = {
  scenario: 'dtr-replica-loss',
  file: 'dtr-ha.yml',
  dryRun: false,
  yes: false,
  output: 'plain',
  parallel: 4,
  runsDir: 'runs',
}

/** Commands that fail instead of being run. */
let failingCommands = /^$/
const injectFaults =
  (connect: Connect): Connect =>
  async host => {
    const session = await connect(host)
    return {
      ...session,
      exec: (line, options) =>
        failingCommands.test(line.argv.join(' '))
          ? Promise.resolve({ code: 1, stdout: '', stderr: 'spoilt\n' })
          : session.exec(line, options),
    }
  }

beforeAll(async () => {
  cluster = await standing('dtr-ha', injectFaults)
})
afterAll(() => cluster.close())

it('refuses what makes no sense with exit 64, and names the nearest recipe', async () => {
  await expect(
    cluster.run(io => recover({ ...args, scenario: 'dtr-replica-los' }, io)),
  ).rejects.toMatchObject({
    exit: 'usage',
    help: 'did you mean dtr-replica-loss?',
  })
  const { file: _file, ...alone } = args
  await expect(cluster.run(io => recover(alone, io))).rejects.toMatchObject({
    exit: 'usage',
    message: 'recover needs a playbook',
  })
  await expect(cluster.run(io => recover(args, io))).rejects.toMatchObject({
    exit: 'usage',
    help: 'runbook recover dtr-replica-loss dtr-ha.yml --yes, or --dry-run to see the plan',
  })
})

it('refuses a whole cluster with exit 12 and lists the recipes, none of which fits', async () => {
  const before = serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)
  await expect(cluster.run(io => recover({ ...args, dryRun: true }, io))).rejects.toMatchObject({
    exit: 'refused',
    message: expect.stringMatching(/^a safety rule refused the plan: RB0862\n/) as string,
  })
  const { file: _file, ...rest } = args
  const shown = await cluster.run(io => recover({ ...rest, scenario: 'dtr-ha.yml' }, io))
  expect(shown.code).toBe(0)
  expect(shown.out).toMatch(/no recipe fits the state of the hosts[^]*dtr-replica-loss[^]*ucp-manager-loss/)
  expect(shown.out).not.toContain('->')
  expect(serializeSimulationWithoutJobsAndTimestamps(cluster.simulation) === before).toBe(true)
})

it('marks the recipe that fits, shows its plan, and saves it without changing anything', async () => {
  const members = getSimulatedDtr(cluster.simulation)?.members ?? {}
  simulateReplicaCrash(cluster.simulation, Object.keys(members).find(id => members[id]?.host === 'd2') ?? '')
  const before = serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)
  const { file: _file, ...rest } = args
  const shown = await cluster.run(io => recover({ ...rest, scenario: 'dtr-ha.yml' }, io))
  expect(shown.out).toMatch(
    /-> dtr-replica-loss[^]*1\. if the replica's containers or Docker Engine have stopped/,
  )
  expect(shown.err).toContain('next: runbook recover dtr-replica-loss dtr-ha.yml --dry-run')
  const plan = await cluster.run(io => recover({ ...args, dryRun: true, out: 'back.json' }, io))
  expect(plan.code).toBe(0)
  expect(plan.out).toMatch(/\+ Start the DTR replica +d2,/)
  expect(readFileSync(join(cluster.folder, 'back.json'), 'utf8')).toContain('"dtr.start@d2"')
  expect(serializeSimulationWithoutJobsAndTimestamps(cluster.simulation) === before).toBe(true)
})

it('brings it back when somebody agrees, exactly as saved; then that plan is stale', async () => {
  await expect(cluster.run(io => recover(args, io), ['n'])).rejects.toMatchObject({ exit: 'unanswered' })
  const done = await cluster.run(io => recover({ ...args, plan: 'back.json' }, io), ['y'])
  expect(done.out).toMatch(/dtr-ha: done, \d+ changes?/)
  expect(done.code).toBe(0)
  await expect(
    cluster.run(io => recover({ ...args, plan: 'back.json', yes: true }, io)),
  ).rejects.toMatchObject({
    exit: 'refused',
  })
})

it('asks for the name of the cluster before what nothing undoes, and repairs what has lost its majority', async () => {
  const { members = {} } = getSimulatedDtr(cluster.simulation) ?? {}
  for (const [id, { host }] of Object.entries(members)) {
    if (host === 'd2') continue
    simulateReplicaCrash(cluster.simulation, id)
    const { containers, volumes } = ensureEngineState(cluster.simulation, host)
    for (const kind of [containers, volumes])
      for (const name of Object.keys(kind)) if (name.endsWith(`-${id}`)) Reflect.deleteProperty(kind, name)
  }
  const { file: _file, ...rest } = args
  const shown = await cluster.run(io => recover({ ...rest, scenario: 'dtr-ha.yml' }, io))
  expect(shown.out).toContain('-> dtr-majority-loss')
  const repair: RecoverArgs = { ...args, scenario: 'dtr-majority-loss' }
  await expect(cluster.run(io => recover(repair, io), ['y'])).rejects.toMatchObject({ exit: 'unanswered' })
  await expect(
    cluster.run(io => recover({ ...repair, yes: true, yesName: 'other' }, io)),
  ).rejects.toMatchObject({
    exit: 'unanswered',
  })
  failingCommands = /emergency-repair/
  const failed = await cluster.run(io => recover(repair, io), ['dtr-ha'])
  expect(failed.err).toContain('1 step cannot be undone. Type dtr-ha to continue')
  expect(failed.code).toBe(15)
  expect((await cluster.run(io => recover({ ...repair, yes: true }, io))).code).toBe(15)
})

it('makes a new plan of a recovery by its own recipe', async () => {
  failingCommands = /^$/
  const { output, parallel, runsDir } = args
  const done = await cluster.run(io => resume({ output, parallel, runsDir, replan: true }, io), ['dtr-ha'])
  expect(done.out).toContain('Rebuild DTR from the replica on')
  expect(done.out).toMatch(/dtr-ha: done, \d+ changes?/)
  expect(done.code).toBe(0)
})

it('says what is left to do when the hosts do not show that loss any more', async () => {
  const { output, parallel, runsDir } = args
  await expect(
    cluster.run(io => resume({ output, parallel, runsDir, replan: true }, io), ['dtr-ha']),
  ).rejects.toMatchObject({
    exit: 'refused',
    help: expect.stringMatching(/\nnext: runbook abandon \S+-dtr-ha-1\w{4} --runs-dir \S+$/) as string,
  })
})

it('takes a total loss for what a backup is for: looks first, and takes no flag that a restore does not', async () => {
  await expect(
    cluster.run(io => recover({ ...args, scenario: 'dtr-total-loss', without: 'd3', dryRun: true }, io)),
  ).rejects.toMatchObject({ exit: 'usage' })
  await expect(
    cluster.run(io => recover({ ...args, scenario: 'dtr-total-loss', dryRun: true }, io)),
  ).rejects.toMatchObject({
    exit: 'refused',
    message: expect.stringMatching(/^a safety rule refused the plan: RB0862\n/) as string,
  })
})
