import { randomBytes } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { serveSimulatedClusterOverSsh, type SimulatedCluster } from '../../support/simulatedCluster.ts'
import { abandon } from '../../../src/cli/commands/abandon.ts'
import { apply } from '../../../src/cli/commands/apply.ts'
import { history } from '../../../src/cli/commands/history.ts'
import { lock } from '../../../src/cli/commands/lock.ts'
import { resume } from '../../../src/cli/commands/resume.ts'
import { rollback } from '../../../src/cli/commands/rollback.ts'
import { captureIo } from './captureIo.ts'
import { custodyText } from '../../simulation/faults/custodyText.ts'
import { interceptCommands } from './wrapSessions.ts'
import { copyExamplesForSuite } from '../../support/tempFolder.ts'

/** One story of several people on one pretend cluster, over real SSH. */

const file = 'minimal.yml'
const password = `canary-${randomBytes(9).toString('hex')} '$&%`
const folder = copyExamplesForSuite()
let all = ''
let out = ''
let cluster: SimulatedCluster
let fail = false
const sent: string[] = []

const injectFaults = interceptCommands((line, _, options) => {
  sent.push(line.argv.join(' '))
  if (!fail || !/dtr:\S+ install/.test(line.argv.join(' '))) return undefined
  options.onLine('err', `FATA[0001] password was ${password}`)
  return { code: 1, stdout: '', stderr: `FATA[0001] password was ${password}\n` }
})

beforeAll(async () => {
  const say = (text: string): void => {
    out += text
    all += text
  }
  const io = captureIo(folder, {
    out: say,
    err: say,
    interactive: true,
    env: { UCP_ADMIN_PASSWORD: password, CI_JOB_URL: 'https://ci.example/job/7' },
    question: () => Promise.resolve('n'),
  }).io
  const { topology } = await loadValidPlaybook(file, io)
  cluster = await serveSimulatedClusterOverSsh(topology, io, { speedFactor: 2000, spoil: injectFaults })
})
afterAll(() => cluster.close())

const run = async (command: (io: Io) => Promise<number>): Promise<number> => {
  out = ''
  return command(cluster.io)
}
const running = { output: 'plain' as const, parallel: 4 }
const applying = (io: Io, runsDir = 'runs') =>
  apply({ ...running, file, dryRun: false, yes: true, runsDir }, io)

it('what is frozen is not touched, and says who froze it and why', async () => {
  expect(await run(io => lock({ what: 'freeze', file, reason: 'audit', json: false }, io))).toBe(0)
  const before = sent.length
  await expect(run(io => applying(io))).rejects.toMatchObject({
    exit: 'locked',
    message: expect.stringMatching(/frozen by \S+@\S+ since .*ci\.example\/job\/7: audit/) as string,
  })
  expect(sent).toHaveLength(before)
  expect(existsSync(join(folder, 'runs'))).toBe(false)
  await run(io => lock({ what: 'status', file, json: false }, io))
  expect(out).toMatch(/^\S+,\S+: frozen by [^\n]+\n$/)
  expect(await run(io => lock({ what: 'release', file, json: false }, io))).toBe(0)
  await run(io => lock({ what: 'status', file, json: false }, io))
  expect(out).toMatch(/^(\S+: free\n)+$/)
})

it('break needs a reason', async () => {
  await expect(run(io => lock({ what: 'break', file, json: false }, io))).rejects.toMatchObject({
    exit: 'usage',
  })
})

it('a run that fails gives its hosts back, and hosts remember it', async () => {
  fail = true
  expect(await run(io => applying(io))).toBe(15)
  fail = false
  await run(io => lock({ what: 'status', file, json: false }, io))
  expect(out).toMatch(/^(\S+: free\n)+$/)
  expect(await run(io => history({ file, runsDir: 'runs', json: false }, io))).toBe(0)
  expect(out).toMatch(
    /froze[^]*released[^]*began[^]*ended \(failed\) \S+-minimal-1\w{4} plan [0-9a-f]{12} https:\/\/ci/,
  )
})

it('what cannot be undone is said, and nothing is done about it', async () => {
  await expect(run(io => rollback({ ...running, yes: true, runsDir: 'runs' }, io))).rejects.toMatchObject({
    exit: 'refused',
  })
  expect(out).toMatch(/rollback stops at .*: the step has no undo/)
})

it('a copy that a host lost with its power is named, and another host has one', async () => {
  const [host = ''] = Object.keys(cluster.simulation.hosts).sort()
  const kept = cluster.simulation.hosts[host]?.custody?.kept ?? {}
  for (const name of Object.keys(kept)) {
    const before = kept[name] ?? ''
    kept[name] = ''
    await expect(
      run(io => resume({ ...running, run: file, fromHost: host, runsDir: 'elsewhere' }, io)),
    ).rejects.toMatchObject({
      exit: 'invalid',
      message: expect.stringMatching(/is damaged: .* empty/) as string,
    })
    kept[name] = before
  }
})

it('a copy with only the first chunk of a large plan is called incomplete, not damaged', async () => {
  const [host = ''] = Object.keys(cluster.simulation.hosts).sort()
  const kept = cluster.simulation.hosts[host]?.custody?.kept ?? {}
  const before = { ...kept }
  const fetchWithPlanOf = (bytes: number): Promise<unknown> => {
    for (const name of Object.keys(kept).filter(path => path.endsWith('/plan.kept')))
      kept[name] = `${gzipSync('{'.padEnd(bytes)).toString('base64')}\n`
    return run(io => resume({ ...running, run: file, fromHost: host, runsDir: 'elsewhere' }, io)).finally(
      () => Object.assign(kept, before),
    )
  }
  await expect(fetchWithPlanOf(1000)).rejects.toThrow('is damaged: its plan is not JSON')
  await expect(fetchWithPlanOf(262_144)).rejects.toThrow('is incomplete: the upload of its plan')
})

it('somebody else goes on with it from an empty folder', async () => {
  const hosts = Object.keys(cluster.simulation.hosts).sort()
  const code = await run(io =>
    resume({ ...running, run: file, fromHost: hosts[0] ?? '', runsDir: 'elsewhere', yes: true }, io),
  )
  expect(code).toBe(0)
  expect(out).toMatch(/fetched run \S+-minimal-1\w{4} from/)
  expect(await run(io => history({ runsDir: 'elsewhere', json: false }, io))).toBe(0)
  expect(out).toMatch(/-minimal-1\w{4} {2}done {2}\d+ changed/)
})

it('a run that is over can be given up, which changes nothing', async () => {
  expect(await run(io => abandon({ yes: true, runsDir: 'runs' }, io))).toBe(0)
})

it('the password is nowhere: not in files here, not on hosts, not in what was said or sent', () => {
  const files = (path: string): string[] =>
    readdirSync(path).flatMap(name => {
      const inner = join(path, name)
      return statSync(inner).isDirectory() ? files(inner) : [readFileSync(inner, 'utf8')]
    })
  const custody = Object.values(cluster.simulation.hosts).map(custodyText)
  expect(custody.join('\n')).toContain('run-started')
  const places = [
    all,
    ...sent,
    ...files(join(folder, 'runs')),
    ...files(join(folder, 'elsewhere')),
    ...custody,
  ]
  const forms = [
    password,
    Buffer.from(password).toString('base64').replace(/=+$/, ''),
    encodeURIComponent(password),
    JSON.stringify(password).slice(1, -1),
    password.replaceAll("'", `'\\''`),
    password.split(' ')[0] ?? password,
  ]
  expect(places.join('').length).toBeGreaterThan(10_000)
  for (const form of forms) expect(places.filter(place => place.includes(form))).toEqual([])
})
