import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { apply, type ApplyArgs } from '../../../src/cli/commands/apply.ts'
import { explain } from '../../../src/cli/commands/explain.ts'
import { inspect } from '../../../src/cli/commands/inspect.ts'
import { plan } from '../../../src/cli/commands/plan.ts'
import { planDiff } from '../../../src/cli/commands/planDiff.ts'
import { recover } from '../../../src/cli/commands/recover.ts'
import { resume } from '../../../src/cli/commands/resume.ts'
import { show } from '../../../src/cli/commands/show.ts'
import { status } from '../../../src/cli/commands/status.ts'
import { serializeSimulationWithoutJobsAndTimestamps } from '../../../src/simulator/outcomes.ts'
import { servePlaybookOverSsh, type SimulatedCluster } from '../../support/simulatedCluster.ts'
import { hideEarlierSigintListeners } from '../../support/ownSignals.ts'
import { captureIo, SUPPORT_ENDS } from './captureIo.ts'
import { interceptCommands } from './wrapSessions.ts'
import { copyExamplesForSuite } from '../../support/tempFolder.ts'

hideEarlierSigintListeners()

/** One story on one pretend cluster, over real SSH: each test goes on where the one before ended. */

const file = 'minimal.yml'
const password = 'canary-Pa55-phrase'
const folder = copyExamplesForSuite()
let out = ''
let err = ''
let answers: string[] = []
let cluster: SimulatedCluster
/** Called for each effect, with its words. Throws or answers an exit code to make it fail. */
let onExec: (words: string) => number | undefined = () => undefined

const injectFaults = interceptCommands((line, _, options) => {
  const code = onExec(line.argv.join(' '))
  if (code === undefined) return undefined
  options.onLine('err', 'FATA[0001] spoilt\u001B[31m')
  return { code, stdout: '', stderr: 'FATA[0001] spoilt\n' }
})

beforeAll(async () => {
  const io = captureIo(folder, {
    out: text => void (out += text),
    err: text => void (err += text),
    interactive: true,
    env: { UCP_ADMIN_PASSWORD: password },
    question: text => {
      err += text
      return Promise.resolve(answers.shift() ?? '')
    },
  }).io
  cluster = await servePlaybookOverSsh(file, io, injectFaults)
})
afterAll(() => cluster.close())

async function run(
  command: (io: Io) => Promise<number> | number,
  given: readonly string[] = [],
): Promise<{ code: number; out: string; err: string }> {
  out = ''
  err = ''
  answers = [...given]
  const code = await command(cluster.io)
  return { code, out, err }
}

const planArgs = { file, format: 'text' as const, offline: false, detailedExitcode: true }
const applyArgs: ApplyArgs = {
  file,
  dryRun: false,
  yes: false,
  output: 'plain',
  parallel: 4,
  runsDir: 'runs',
}
const runArgs = { output: 'plain' as const, parallel: 4, runsDir: 'runs' }

describe('on bare hosts', () => {
  it('does not write a plan or a snapshot over the playbook', async () => {
    const text = readFileSync(join(folder, file), 'utf8')
    const refused = { exit: 'usage', message: expect.stringContaining(`${file} already exists`) as string }
    await expect(run(io => plan({ ...planArgs, offline: true, out: file }, io))).rejects.toMatchObject(
      refused,
    )
    await expect(run(io => inspect({ file, out: file }, io))).rejects.toMatchObject(refused)
    expect(readFileSync(join(folder, file), 'utf8')).toBe(text)
  })

  it('plan shows the same bytes twice and changes nothing', async () => {
    const before = serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)
    const first = await run(io => plan({ ...planArgs, format: 'json', out: 'saved.json' }, io))
    const second = await run(io => plan({ ...planArgs, format: 'json' }, io))
    expect(first).toMatchObject({ code: 2, err: 'next: runbook apply saved.json\n' })
    expect(second.out).toBe(first.out)
    expect(serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)).toBe(before)
  })

  it('apply --dry-run lists commands, asks nothing, changes nothing', async () => {
    const before = serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)
    const observed = await run(io => apply({ ...applyArgs, dryRun: true, commands: true }, io))
    expect(observed.code).toBe(0)
    expect(observed.out).toMatch(/7 changes[^]*docker\/ucp:3\.2\.6[^]*docker\/dtr:2\.7\.6/)
    expect(serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)).toBe(before)
    expect(readdirSync(folder)).not.toContain('runs')
  })

  it('apply --dry-run --output json prints the document of plan', async () => {
    const observed = await run(io => apply({ ...applyArgs, dryRun: true, output: 'json' }, io))
    expect(observed.out).toBe((await run(io => plan({ ...planArgs, format: 'json' }, io))).out)
  })

  it('recover --output json lists the recipes as JSON', async () => {
    const { file: scenario, ...others } = applyArgs
    const observed = await run(io => recover({ ...others, scenario, output: 'json' }, io))
    expect(JSON.parse(observed.out)).toMatchObject({ format: 'runbook.recipes/1', unreachable: [] })
  })

  it('apply does nothing without a yes', async () => {
    const before = serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)
    await expect(run(io => apply(applyArgs, io), ['n'])).rejects.toMatchObject({ exit: 'unanswered' })
    expect(serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)).toBe(before)
  })

  it('apply names a missing secret before anything is done', async () => {
    const before = serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)
    await expect(run(io => apply({ ...applyArgs, yes: true }, { ...io, env: {} }))).rejects.toMatchObject({
      exit: 'unanswered',
      message: expect.stringContaining('UCP_ADMIN_PASSWORD is not set') as string,
    })
    expect(serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)).toBe(before)
  })
})

describe('on the way', () => {
  it('apply stops at a failure, says why and whether the cluster is safe', async () => {
    onExec = words => (/dtr:\S+ install/.test(words) ? 1 : undefined)
    const observed = await run(io => apply({ ...applyArgs, yes: true, plan: 'saved.json' }, io))
    onExec = () => undefined
    expect(observed.code).toBe(15)
    expect(observed.out).toMatch(
      /Is the cluster safe\? `runbook status` reports: minimal: DOWN[^]*exit code 1 on [^]*\| FATA\[0001\] spoilt\nnext: runbook resume \S+-minimal-1\w{4} --runs-dir \S+\n$/,
    )
  })

  it('Ctrl-C lets what runs end, and the run can be resumed', async () => {
    let stopped = false
    onExec = words => {
      if (!stopped && /dtr:\S+ install/.test(words)) {
        stopped = true
        process.emit('SIGINT', 'SIGINT')
      }
      return undefined
    }
    const listeners = process.listenerCount('SIGINT')
    const observed = await run(io => resume(runArgs, io))
    onExec = () => undefined
    expect(observed.code).toBe(130)
    expect(observed.err).toContain('Ctrl-C: stops once the running steps end')
    expect(observed.out).toMatch(/stopped, [^]*next: runbook resume/)
    expect(process.listenerCount('SIGINT')).toBe(listeners)
  })

  it('resume goes on with the newest run to its end', async () => {
    const observed = await run(io => resume({ ...runArgs, output: 'json' }, io))
    expect(observed.code).toBe(0)
    const kinds = observed.out
      .trimEnd()
      .split('\n')
      .map(line => (JSON.parse(line) as { kind: string }).kind)
    expect([kinds[0], kinds.at(-1)]).toEqual(['run-started', 'run-ended'])
    expect(observed.err).toMatch(/: done, /)
    expect((await run(io => resume(runArgs, io))).out).toMatch(/is done already/)
  })

  it('no secret is in any file of the run', () => {
    for (const id of readdirSync(join(folder, 'runs'))) {
      for (const name of readdirSync(join(folder, 'runs', id))) {
        const text = readFileSync(join(folder, 'runs', id, name), 'utf8')
        expect(text).not.toContain(password)
        expect(text).not.toContain(Buffer.from(password).toString('base64').replace(/=+$/, ''))
      }
    }
  })
})

describe('on what was built', () => {
  it('a second apply asks nothing and changes nothing', async () => {
    const before = serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)
    const observed = await run(io => apply(applyArgs, io))
    expect(observed.code).toBe(0)
    expect(observed.out).toMatch(/no changes, all \d+ steps are already done[^]*done, 0 changes/)
    expect(serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)).toBe(before)
  })

  it('plan has nothing left to do', async () => {
    expect(await run(io => plan(planArgs, io))).toMatchObject({
      code: 0,
      err: `${SUPPORT_ENDS}next: runbook status ${file}\n`,
    })
  })

  it('a stale plan is refused with what moved on which host, before anything is done', async () => {
    const before = serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)
    for (const args of [{ plan: 'saved.json' }, { file: 'saved.json' }]) {
      await expect(run(io => apply({ ...applyArgs, yes: true, ...args }, io))).rejects.toMatchObject({
        exit: 'stale',
        message: expect.stringMatching(/hosts that changed: d1, m1\n {2}\S+@d1.* was .*, is /) as string,
      })
    }
    expect(serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)).toBe(before)
  })

  it('--replan shows the difference and asks, whatever --yes says', async () => {
    const before = serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)
    const args = { ...applyArgs, file: 'saved.json', yes: true, replan: true }
    await expect(run(io => apply(args, io), ['no'])).rejects.toMatchObject({ exit: 'unanswered' })
    expect(out).toMatch(/hosts that changed: d1, m1/)
    expect(serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)).toBe(before)
  })

  it('a tampered plan is refused before any host is asked', async () => {
    const text = readFileSync(join(folder, 'saved.json'), 'utf8').replace(
      'docker/ucp:3.2.6',
      'evil/ucp:3.2.6',
    )
    writeFileSync(join(folder, 'evil.json'), text)
    const nobody = { ...cluster.io, redirect: undefined }
    await expect(
      apply({ ...applyArgs, file: 'evil.json', yes: true }, nobody as unknown as Io),
    ).rejects.toMatchObject({
      exit: 'refused',
    })
  })

  it('inspect writes what plan --offline --from plans from, without a host', async () => {
    expect((await run(io => inspect({ file, out: 'snapshot.json' }, io))).code).toBe(0)
    const text = readFileSync(join(folder, 'snapshot.json'), 'utf8')
    expect(text).not.toContain(password)
    expect(text).not.toContain('SWMTKN')
    const away: Partial<Io> = { env: {} }
    const args = { ...planArgs, offline: true, from: 'snapshot.json', out: 'from.json' }
    const observed = await run(io => plan(args, { ...io, ...away }))
    expect(observed.out).toMatch(/no changes, all \d+ steps are already done\n[^]*as seen /)
    expect(observed.code).toBe(0)
    await run(io => plan({ ...planArgs, out: 'now.json' }, io))
    await run(io =>
      planDiff({ before: 'from.json', after: 'now.json', format: 'text', detailedExitcode: true }, io),
    )
    expect(out).toMatch(/^the same plan/)
  })

  it('show draws a saved plan as plan did', async () => {
    const drawn = (await run(io => plan({ ...planArgs, out: 'now.json' }, io))).out
    expect((await run(io => show({ plan: 'now.json', format: 'text' }, io))).out).toBe(drawn)
  })

  it('apply of a saved plan does exactly it', async () => {
    await run(io => plan({ ...planArgs, out: 'now.json' }, io))
    const observed = await run(io => apply({ ...applyArgs, file: 'now.json', yes: true, verbose: true }, io))
    expect(observed).toMatchObject({ code: 0 })
    expect(observed.out).toMatch(/Commands run as planned: 0 of 0\n/)
  })

  it('status says that all is well', async () => {
    expect((await run(io => status({ file, json: false }, io))).out).toMatch(/^minimal: ok\n/)
    expect(JSON.parse((await run(io => status({ file, json: true }, io))).out)).toMatchObject({
      state: 'ok',
      unreachable: {},
    })
  })

  it('a host that is down is named, with exit 11', async () => {
    const [name] = Object.keys(cluster.simulation.hosts)
    const host = cluster.simulation.hosts[name ?? '']
    if (host === undefined) throw new Error('the playbook has no host')
    host.up = false
    await expect(run(io => plan(planArgs, io))).rejects.toMatchObject({
      exit: 'unreachable',
      message: expect.stringContaining(name ?? '') as string,
    })
    const observed = await run(io => status({ file, json: false }, io))
    host.up = true
    expect(observed.code).toBe(11)
    expect(observed.out).toMatch(/^minimal: DOWN\..*\n\nd1 \(.*\): no answer/)
  })
})

describe('explain', () => {
  it.each([
    ['rb0312', /^RB0312 \(warning\): /],
    ['dtr.join', /^dtr\.join: [^]*Runs\n[^]*Done when\n/],
    ['docker.swarm', /^docker\.swarm: a question put to a host/],
  ])('%s', async (what, page) => expect((await run(io => explain({ what }, io))).out).toMatch(page))

  it('knows what was meant', async () => {
    await expect(run(io => explain({ what: 'dtr.jion' }, io))).rejects.toMatchObject({
      exit: 'usage',
      help: "did you mean 'dtr.join'?",
    })
  })
})
