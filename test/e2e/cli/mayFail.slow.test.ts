import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { apply } from '../../../src/cli/commands/apply.ts'
import { resume } from '../../../src/cli/commands/resume.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import {
  servePlaybookOverSsh,
  serveSimulatedClusterOverSsh,
  type SimulatedCluster,
} from '../../support/simulatedCluster.ts'
import { captureIo } from './captureIo.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

/** One story on three pretend hosts. Each test goes on where the one before ended. */

const file = 'site.yml'
const playbook = `runbook: 1
name: patches
hosts:
  w1: { address: 198.51.100.11 }
  w2: { address: 198.51.100.12 }
  w3: { address: 198.51.100.13 }
steps:
  - name: Check
    command: { shell: test -e /srv/ready && touch /srv/checked, creates: /srv/checked }
  - name: Patch
    file: { path: /srv/patched, content: "1" }
`
const folder = createTempFolder()
let output = ''
let cluster: SimulatedCluster

beforeAll(async () => {
  writeFileSync(join(folder, file), playbook)
  const { io } = captureIo(folder, { out: text => void (output += text), err: text => void (output += text) })
  cluster = await servePlaybookOverSsh(file, io)
})
afterAll(() => cluster.close())

const running = { output: 'plain' as const, parallel: 10, runsDir: 'runs' }
const applying = (mayFail?: number): Promise<number> => {
  output = ''
  return apply(
    { ...running, file, dryRun: false, yes: true, ...(mayFail !== undefined && { mayFail }) },
    cluster.io,
  )
}
const files = (host: string): { [path: string]: { content: string; mode: string } } =>
  cluster.simulation.hosts[host]?.files ?? {}
const patched = (): readonly string[] =>
  ['w1', 'w2', 'w3'].filter(host => files(host)['/srv/patched'] !== undefined)

it('goes on without a host that does not answer, if one may fail', async () => {
  const lost = cluster.simulation.hosts['w3']
  if (lost === undefined) throw new Error('there is no w3')
  for (const host of ['w1', 'w2', 'w3']) files(host)['/srv/ready'] = { content: '', mode: '0644' }
  lost.up = false
  await expect(applying()).rejects.toMatchObject({ exit: 'unreachable' })
  await expect(applying(0)).rejects.toMatchObject({ exit: 'unreachable' })
  expect(patched()).toEqual([])
  expect(await applying(1)).toBe(15)
  expect(output).toContain(
    'w3 did not answer, and nothing was done there: run the same command again later, or for them alone with --only w3\n',
  )
  expect(patched()).toEqual(['w1', 'w2'])
  lost.up = true
  expect(await applying(1)).toBe(0)
  expect(patched()).toEqual(['w1', 'w2', 'w3'])
})

it('goes on without a host that fails, and a resume does what is missing', async () => {
  for (const host of ['w1', 'w2', 'w3']) {
    for (const path of ['/srv/patched', '/srv/checked']) Reflect.deleteProperty(files(host), path)
    if (host === 'w1') Reflect.deleteProperty(files(host), '/srv/ready')
  }
  expect(await applying(1)).toBe(15)
  expect(patched()).toEqual(['w2', 'w3'])
  files('w1')['/srv/ready'] = { content: '', mode: '0644' }
  output = ''
  const run = readdirSync(join(folder, 'runs')).sort().at(-1) ?? ''
  expect(await resume({ ...running, run, yes: true, replan: false }, cluster.io)).toBe(0)
  expect(patched()).toEqual(['w1', 'w2', 'w3'])
})

it('does all but one of fifty hosts where that one is down, and names it', async () => {
  const hosts = Array.from({ length: 50 }, (_, i) => `h${String(i + 1)}`)
  const many = `runbook: 1
name: fifty
hosts:
${hosts.map((host, i) => `  ${host}: { address: 198.51.100.${String(i + 100)} }`).join('\n')}
steps:
  - name: Patch
    atOnce: 10
    mayFail: 1
    steps:
      - { name: Release, file: { path: /srv/patched, content: "1" } }
`
  writeFileSync(join(folder, 'fifty.yml'), many)
  const { io } = captureIo(folder, { out: text => void (output += text), err: text => void (output += text) })
  const { topology } = await loadValidPlaybook('fifty.yml', io)
  const fifty = await serveSimulatedClusterOverSsh(topology, io, { speedFactor: 2000 })
  try {
    const lost = fifty.simulation.hosts['h17']
    if (lost === undefined) throw new Error('there is no h17')
    lost.up = false
    output = ''
    const code = await apply({ ...running, file: 'fifty.yml', dryRun: false, yes: true }, fifty.io)
    expect(code, output.slice(-600)).toBe(15)
    expect(output).toContain('h17 did not answer')
    expect(output).toContain('--only h17')
    const done = hosts.filter(host => fifty.simulation.hosts[host]?.files['/srv/patched'] !== undefined)
    expect(done).toEqual(hosts.filter(host => host !== 'h17'))
  } finally {
    await fifty.close()
  }
})
