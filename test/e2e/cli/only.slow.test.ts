import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { beforeAll, expect, it } from 'vitest'
import { abandon } from '../../../src/cli/commands/abandon.ts'
import { apply } from '../../../src/cli/commands/apply.ts'
import { plan } from '../../../src/cli/commands/plan.ts'
import { resume } from '../../../src/cli/commands/resume.ts'
import { getOsState } from '../../../src/os/bareHost.ts'
import { readSimulatedHostState } from '../../../src/steps/kinds/simulatedState.ts'
import { parseOnlyFlag } from '../../../src/workflow/observe/onlyFlag.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { simulatePlaybook, type DirectCluster } from '../../support/simulatedCluster.ts'
import { captureIo } from './captureIo.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

/** One story on four pretend hosts. Each test goes on where the one before ended. */

const file = 'site.yml'
const playbook = `runbook: 1
name: shop
hosts:
  w1: { address: 198.51.100.11, roles: [web] }
  w2: { address: 198.51.100.12, roles: [web] }
  db1: { address: 198.51.100.13, roles: [data] }
  db2: { address: 198.51.100.14, roles: [data] }
steps:
  - name: Schema
    hosts: [data]
    file: { path: /srv/schema, content: "1" }
  - name: Shop
    hosts: [web]
    steps:
      - name: Release
        file: { path: /srv/release, content: "1" }
      - name: Application
        onChange: [Release]
        command: { argv: [touch, /srv/restarted] }
  - name: data
    hosts: [w1]
    file: { path: /srv/data, content: "1" }
`
const folder = createTempFolder()
let out = ''
let err = ''
let cluster: DirectCluster

beforeAll(async () => {
  writeFileSync(join(folder, file), playbook)
  const { io } = captureIo(folder, { out: text => void (out += text), err: text => void (err += text) })
  cluster = await simulatePlaybook(file, io)
})

const running = { output: 'plain' as const, parallel: 10, runsDir: 'runs' }
const planning = (only?: string, more: { readonly out?: string; readonly without?: string } = {}) => {
  out = err = ''
  const args = { file, format: 'text' as const, offline: false, detailedExitcode: true, ...more }
  return plan({ ...args, ...(only !== undefined && { only }) }, cluster.io)
}
const applying = (only?: string, named = file, mayFail?: number) => {
  out = err = ''
  const args = {
    ...running,
    file: named,
    dryRun: false,
    yes: true,
    ...(mayFail !== undefined && { mayFail }),
  }
  return apply({ ...args, ...(only !== undefined && { only }) }, cluster.io)
}
/** Returns the plan and the verbose log of the last run. */
const fullLog = (): string =>
  readFileSync(resolve(cluster.io.cwd, /full log: (\S+)/.exec(err)?.[1] ?? ''), 'utf8')
const has = (path: string): readonly string[] =>
  Object.keys(cluster.simulation.hosts).filter(
    host => cluster.simulation.hosts[host]?.files[path] !== undefined,
  )
const up = (name: string, is: boolean): void => {
  const host = cluster.simulation.hosts[name]
  if (host) host.up = is
}
const kept = (name: string): unknown => {
  const run = readdirSync(join(folder, 'runs')).sort().at(-1) ?? ''
  return JSON.parse(readFileSync(join(folder, 'runs', run, name), 'utf8'))
}

it.each([
  ['wbe', "nothing here is called 'wbe'", "did you mean 'web'?"],
  ['Relase', "nothing here is called 'Relase'", "did you mean 'Release'?"],
  ['data', "'data' is a role and also a step", 'write host:data or step:data'],
  ['host:Release', "no host and no role is called 'Release'", /w1/],
  ['step:web', "no step is called 'web'", /Release/],
  ['Release on w1', "nothing here is called 'Release on w1'", "did you mean 'Release'?"],
  ['db1,Release', 'none of the chosen steps runs on db1', /w1, w2/],
  ['', '--only is empty', /host/],
])('refuses %j, and says what to write', async (only, message, help) => {
  await expect(planning(only)).rejects.toMatchObject({
    exit: 'usage',
    message: expect.stringContaining(message) as string,
    help: expect.stringMatching(help) as string,
  })
})

it('hosts and roles: others are neither asked nor locked, and nothing is said of them', async () => {
  up('w2', false)
  up('db2', false)
  expect(await planning('w1,db1', { out: 'saved.json' })).toBe(2)
  expect(out).toContain('2 hosts queried')
  expect(out).not.toMatch(/RB0860|w2|db2/)
  expect(err).toBe('next: runbook apply saved.json\n')
  expect(await planning('db1')).toBe(2)
  expect(err).toBe('next: runbook apply site.yml --only db1\n')
  expect(await applying('db1')).toBe(0)
  expect(out).not.toMatch(/left out|db2/)
  expect(has('/srv/schema')).toEqual(['db1'])
  expect(has('/srv/release')).toEqual([])
  expect(kept('plan.json')).toMatchObject({ only: { chosen: ['db1'], hosts: ['db1'] } })
})

it('names a chosen host that does not answer, and how to go on without it', async () => {
  await expect(planning('web')).rejects.toMatchObject({
    exit: 'unreachable',
    help: expect.stringMatching(/--without w2 /) as string,
  })
  expect(await planning('web', { without: 'w2' })).toBe(2)
  expect(out).toContain('w2 is skipped, not removed')
  expect(err).toBe('next: runbook apply site.yml --without w2 --only web\n')
  up('w2', true)
  up('db2', true)
})

it('a step: what follows it is owed, in this plan and in later ones, until a whole apply does it', async () => {
  expect(await planning('Release', { out: 'saved.json' })).toBe(2)
  expect(out).toContain('2 hosts queried')
  expect(out).toMatch(/\nleft for the next apply: Application on w1, w2\n/)
  await expect(applying('w1', 'saved.json')).rejects.toMatchObject({
    exit: 'stale',
    message: expect.stringContaining('--only changed from Release to w1') as string,
  })
  expect(await applying(undefined, 'saved.json')).toBe(0)
  expect(has('/srv/release')).toEqual(['w1', 'w2'])
  expect(has('/srv/data')).toEqual([])
  expect(await planning('w1,Release')).toBe(0)
  expect(out).toMatch(/\nleft for the next apply: Application on w1\n/)
  expect(await planning('step:data')).toBe(2)
  expect(await planning()).toBe(2)
  expect(out).toContain('pending since run')
  expect(out).not.toContain('left for the next apply')
  expect(await applying('Shop')).toBe(0)
  expect(await planning('Shop')).toBe(0)
  expect(out).not.toContain('left for the next apply')
})

it('a run keeps the choice when it is resumed by a new plan', async () => {
  const { hosts } = cluster.simulation
  for (const host of Object.values(hosts)) Reflect.deleteProperty(host.files, '/srv/release')
  expect(await applying('w2,Release')).toBe(0)
  const run = readdirSync(join(folder, 'runs')).sort().at(-1) ?? ''
  Reflect.deleteProperty(hosts['w2']?.files ?? {}, '/srv/release')
  out = ''
  expect(await resume({ ...running, run, yes: true, replan: true }, cluster.io)).toBe(0)
  expect(has('/srv/release')).toEqual(['w2'])
  expect(kept('plan.json')).toMatchObject({ only: { chosen: ['Release', 'w2'], hosts: ['w2'] } })
})

it('a host that is chosen leaves its balancer for its steps, and comes back', async () => {
  const { hosts } = cluster.simulation
  writeFileSync(
    join(folder, 'roll.yml'),
    playbook.slice(0, playbook.indexOf('steps:')).replace('shop', 'roll') +
      `steps:
  - name: New release
    hosts: [web]
    atOnce: 1
    drain: { on: [db2], haproxy: app }
    steps:
      - name: Release
        file: { path: /srv/rolled, content: "1" }
      - name: Application
        onChange: [Release]
        service: { name: chrony, state: restarted }
  - name: Store
    hosts: [data]
    file: { path: /srv/store, content: "1" }
`,
  )
  for (const name of ['w1', 'w2'])
    getOsState(cluster.simulation, name).services['chrony'] = { active: true, enabled: true }
  for (const name of ['w2', 'db1']) up(name, false)
  expect(await applying('w1', 'roll.yml')).toBe(0)
  expect(err).toMatch(/Take w1 out of app on db2[^]*Release \[w1[^]*Application \[w1[^]*Put w1 back/)
  expect(readSimulatedHostState(cluster.simulation, 'db2').drained).toEqual([])
  expect([has('/srv/rolled'), has('/srv/store')]).toEqual([['w1'], []])
  Reflect.deleteProperty(hosts['w1']?.files ?? {}, '/srv/rolled')
  expect(await applying('Release', 'roll.yml', 1)).toBe(15)
  expect(err).toContain('w2 did not answer, and nothing was done there: run the same command again later, or')
  expect(err).toContain('with --only w2,Release\n')
  Reflect.deleteProperty(hosts['w1']?.files ?? {}, '/srv/rolled')
  up('w2', true)
  expect(await applying('Release', 'roll.yml')).toBe(0)
  expect(out).toContain('left for the next apply: Application on w1, w2')
  expect(err).toMatch(/Take w1 out of app on db2 \[w1\][^]*Take w2 out of app on db2 \[w2\]/)
  up('db1', true)
  expect(await applying(undefined, 'roll.yml')).toBe(0)
  expect(fullLog()).toMatch(/Application \[pending since run/)
  expect(JSON.stringify(hosts)).not.toContain('owed/roll')
})

it('what follows a change on another host is told from both sides', async () => {
  writeFileSync(
    join(folder, 'far.yml'),
    playbook.slice(0, playbook.indexOf('steps:')).replace('shop', 'far') +
      `steps:
  - name: Certificate
    hosts: [db1]
    file: { path: /srv/certificate, content: "1" }
  - name: Reload
    hosts: [w1]
    onChange: [Certificate]
    service: { name: chrony, state: reloaded }
`,
  )
  up('w1', false)
  expect(await applying('db1', 'far.yml')).toBe(0)
  expect(out).toContain('left for the next apply: Reload on w1')
  up('w1', true)
  up('db1', false)
  expect(await applying('w1', 'far.yml')).toBe(0)
  expect(out.replaceAll(/\s+/g, ' ')).toMatch(/left undone, as --only leaves out db1: \S+reload /)
  up('db1', true)
  expect(await applying('Reload', 'far.yml')).toBe(0)
  expect(fullLog()).toMatch(/Reload \[pending since run/)
  expect(JSON.stringify(cluster.simulation.hosts)).not.toContain('owed/far')
})

it('a host that tells a fact is asked for the steps that use it', async () => {
  writeFileSync(
    join(folder, 'facts.yml'),
    playbook.slice(0, playbook.indexOf('steps:')).replace('shop', 'facts') +
      `facts:
  token: { host: db1, argv: [cat, /srv/token] }
steps:
  - name: Agent
    hosts: [web]
    file: { path: /srv/agent, content: "\${{ facts.token }}" }
  - name: Joined
    hosts: [web]
    when: facts.token != "none"
    file: { path: /srv/joined, content: "1" }
  - name: Plain
    hosts: [web]
    file: { path: /srv/plain, content: "1" }
`,
  )
  const { topology } = await loadValidPlaybook('facts.yml', cluster.io)
  for (const [only, out] of [
    ['Agent', ['db2']],
    ['Joined', ['db2']],
    ['w1', ['db2', 'w2']],
    ['w1,Plain', ['db1', 'db2', 'w2']],
  ] as const)
    expect([only, [...(await parseOnlyFlag(only, topology)).out].sort()]).toEqual([only, out])
  // What only hosts that were not asked could tell is no reason to do nothing.
  up('db1', false)
  up('w2', false)
  expect(await applying('w1,Plain', 'facts.yml')).toBe(0)
  up('db1', true)
  up('w2', true)
})

it('commands to type next repeat the choice', async () => {
  const args = { ...running, file, dryRun: false, yes: false, only: 'w1,Release' }
  await expect(apply(args, cluster.io)).rejects.toMatchObject({
    help: 'runbook apply site.yml --only w1,Release --yes, or --dry-run to see the plan',
  })
  for (const host of Object.values(cluster.simulation.hosts))
    Reflect.deleteProperty(host.files, '/srv/release')
  expect(await applying('w1,Release')).toBe(0)
  const run = readdirSync(join(folder, 'runs')).sort().at(-1) ?? ''
  err = ''
  await abandon({ run, runsDir: 'runs', yes: true }, cluster.io)
  expect(err).toContain('next: runbook plan site.yml --only Release,w1\n')
})

it('forms for reviewers say what was chosen and what stays owed, and a part can be rehearsed', async () => {
  for (const host of Object.values(cluster.simulation.hosts))
    Reflect.deleteProperty(host.files, '/srv/release')
  const args = { file, offline: false, detailedExitcode: true, only: 'Release' }
  for (const format of ['text', 'md', 'html'] as const) {
    out = ''
    expect(await plan({ ...args, format }, cluster.io)).toBe(2)
    expect(out).toMatch(/only Release\b/)
    expect(out).toContain('left for the next apply: Application on w1, w2')
  }
  out = ''
  await plan({ ...args, format: 'json' }, cluster.io)
  expect(JSON.parse(out)).toMatchObject({
    owed: [
      { name: 'Application', host: 'w1' },
      { name: 'Application', host: 'w2' },
    ],
  })
  out = ''
  const offline = { ...args, format: 'text' as const, offline: true, only: 'w1,Release' }
  expect(await plan({ ...offline, rehearse: true, faults: 3 }, cluster.io)).toBe(2)
  expect(out).toMatch(/rehearsed/)
})
