import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { execFileSync } from 'node:child_process'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { expandSteps } from '../../../src/procedures/customSteps/expand.ts'
import { extraFilesFact } from '../../../src/steps/kinds/prune.ts'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import { showValue } from '../../../src/plan/show.ts'
import { loadPlaybook } from '../../../src/playbook/read.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import { runReal } from './real.ts'
import { createSetup } from './toy.ts'

describe('a folder beside the playbook', () => {
  let root = ''
  beforeAll(async () => {
    await loadStepTools()
    root = mkdtempSync(join(tmpdir(), 'folder-'))
    mkdirSync(`${root}/site/css/.git`, { recursive: true })
    mkdirSync(`${root}/site/empty`)
    mkdirSync(`${root}/none`)
    // What the pretended controller sends.
    for (const name of ['css/a.css', 'run', 'index.html', 'index-html'])
      writeFileSync(`${root}/site/${name}`, `text of site/${name}\n`)
    chmodSync(`${root}/site/run`, 0o700)
    symlinkSync('css/a.css', `${root}/site/first.css`)
  })
  afterAll(() => rmSync(root, { recursive: true }))

  const load = (file: string, more = '', steps = '') => {
    writeFileSync(
      `${root}/site.yml`,
      `runbook: 1\nname: x\nhosts: { w1: { address: 198.51.100.1 } }\nsteps:\n  - name: Site\n${more}    file: ${file}\n${steps}`,
    )
    return loadPlaybook(`${root}/site.yml`)
  }
  const topologyOf = (file: string, more?: string, steps?: string): Topology => {
    const { topology, diagnostics } = load(file, more, steps)
    expect(diagnostics).toEqual([])
    if (topology === undefined) throw new Error('no topology')
    return topology
  }

  it('is a step for each file, folder and link, with its mode', () => {
    const [group] =
      topologyOf('{ path: /srv/site/, source: site, owner: www }', '    retries: 2\n').steps ?? []
    expect(group).toMatchObject({ name: 'Site', actions: [] })
    expect(group?.steps?.map(({ name }) => name)).toEqual([
      'Site css',
      'Site css/a.css',
      'Site empty',
      'Site first.css',
      expect.stringMatching(/^Site index-html \([0-9a-f]{6}\)$/),
      expect.stringMatching(/^Site index\.html \([0-9a-f]{6}\)$/),
      'Site run',
    ])
    expect(group?.steps?.every(({ retries }) => retries === 2)).toBe(true)
    const actions = group?.steps?.map(({ actions: [action] }) => action)
    expect(actions?.[0]).toMatchObject({ path: '/srv/site/css', state: 'directory', owner: 'www' })
    expect(actions?.[1]).toMatchObject({
      path: '/srv/site/css/a.css',
      source: { file: 'site/css/a.css' },
    })
    expect(actions?.[1]).not.toHaveProperty('mode')
    expect(actions?.[3]).toMatchObject({ path: '/srv/site/first.css', state: 'link', target: 'css/a.css' })
    expect(actions?.[6]).toMatchObject({ isExecutable: true })
    const [other] = topologyOf('{ path: /srv, source: site, mode: "0640" }').steps ?? []
    expect(
      other?.steps?.slice(0, 2).map(({ actions: [action] }) => action && 'mode' in action && action.mode),
    ).toEqual(['0750', '0640'])
  })

  it('is refused where it cannot be', () => {
    const listDiagnostics = (file: string) =>
      load(file).diagnostics.map(({ code, message }) => `${code} ${message}`)
    expect(listDiagnostics('{ path: /srv, source: none }')).toEqual(["RB0228 folder 'none' is empty"])
    expect(listDiagnostics('{ path: /srv, source: site, validate: { argv: [test] } }')).toEqual([
      "RB0228 'site' is a folder, so it cannot be used with 'validate'",
    ])
  })

  it('comes once, and takes away only what else is there, by name', async () => {
    const setup = createSetup(topologyOf('{ path: /srv/site, source: site, prune: true }'))
    const files = setup.simulation.hosts['w1']?.files ?? {}
    files['/srv/site/old/x'] = { content: 'x', mode: '0644' }
    files['/srv/site/old/'] = { content: '', mode: '0755' }
    files['/srv/other'] = { content: 'x', mode: '0644' }
    const first = await setup.apply()
    expect(first.how['step.file@w1:site-nothing-else']).toBe('changed')
    const gone = first.plan.steps.find(({ id }) => id === 'step.file@w1:site-nothing-else')
    expect(JSON.stringify(gone?.run)).toContain('"/srv/site/old"')
    expect(Object.keys(files).filter(name => name.startsWith('/srv/site/old'))).toEqual([])
    expect(files['/srv/other']).toBeDefined()
    expect(new Set(Object.values((await setup.apply()).how))).toEqual(new Set(['already']))
  })

  it('leaves what other steps put there, and settles', async () => {
    const more = [
      'file: { path: /srv/site/extra/deep/x, content: x }',
      'file: { path: /srv/site/data, state: directory }',
      'file: { path: /srv/site/now, state: link, target: css }',
      'file: { path: "/srv/site/${{ machine.hostname }}", content: x }',
      'command: { shell: "make -o /srv/site/made", unless: { argv: ["true"] } }',
    ]
    const steps = more.map((action, i) => `  - { name: More ${i}, ${action} }\n`).join('')
    const setup = createSetup(topologyOf('{ path: /srv/site, source: site, prune: true }', '', steps))
    const files = setup.simulation.hosts['w1']?.files ?? {}
    for (const name of ['data/of-a-program', 'made', 'extra/deep/old', 'old'])
      files[`/srv/site/${name}`] = { content: 'x', mode: '0644' }
    await setup.apply()
    expect(Object.keys(files)).toEqual(
      expect.arrayContaining(['/srv/site/data/of-a-program', '/srv/site/made']),
    )
    expect(Object.keys(files).filter(name => name.endsWith('old'))).toEqual([])
    expect(new Set(Object.values((await setup.apply()).how))).toEqual(new Set(['already']))
  })

  it('is taken care of alone too, beside steps that are not chosen', async () => {
    const more =
      '  - { name: Other, file: { path: "/srv/site/${{ machine.hostname }}-${{ facts.x }}", content: x } }\n'
    const facts = 'facts: { x: { argv: [hostname] } }\n'
    const topology = topologyOf('{ path: /srv/site, source: site, prune: true }', '', more + facts)
    const setup = createSetup({ ...topology, only: { chosen: ['Site'], hosts: ['w1'], steps: ['Site'] } })
    const how = (await setup.apply()).how
    expect(how['step.file@w1:site-nothing-else']).toBe('already')
  })

  it('is refused with prune where an archive or a repository has files there too', () => {
    const git = '  - { name: Code, git: { url: "https://x.example/a", path: /srv, version: v1 } }\n'
    const topology = topologyOf('{ path: /srv/site, source: site, prune: true }', '', git)
    expect(expandSteps(topology, new Map()).findings).toMatchObject([
      {
        code: 'RB0916',
        message: expect.stringMatching(/^step 'Code' also writes to \/srv\/site/) as string,
      },
    ])
  })

  it('says that the rest goes where the host was not asked', () => {
    const { selectedEntries: made } = expandSteps(
      topologyOf('{ path: /srv/site, source: site, prune: true }'),
      new Map(),
    )
    expect(made.at(-1)?.steps[0]?.run).toEqual([
      {
        ask: 'By hand on w1: delete the files in /srv/site that these steps did not create.',
        answer: { enum: ['yes'] },
      },
    ])
  })

  it('knows what else is in a real folder', () => {
    const keep = ['css', 'css/a.css', 'it s', 'data/']
    mkdirSync(`${root}/there/css`, { recursive: true })
    mkdirSync(`${root}/there/old/deep`, { recursive: true })
    mkdirSync(`${root}/there/data/deep`, { recursive: true })
    for (const name of ['css/a.css', 'css/b.css', 'it s', 'old/deep/x'])
      writeFileSync(`${root}/there/${name}`, '')
    const observe = (path: string) => {
      const args = { path: `${root}/${path}`, keep }
      return extraFilesFact.parse(runReal(extraFilesFact.probe(args)), args)
    }
    expect(observe('there')).toEqual({ others: ['css/b.css', 'old'] })
    expect(observe('nowhere')).toEqual({ others: [] })
    expect(observe('site.yml')).toBeUndefined()
  })

  it('can be an archive, which is unpacked', () => {
    execFileSync('tar', ['-czf', `${root}/site.tgz`, '-C', `${root}/site`, 'css'])
    const topology = topologyOf('{ path: /srv/css, source: site.tgz, extract: css }')
    const [step] = expandSteps(topology, new Map()).selectedEntries[0]?.steps ?? []
    const [send, unpack] = step?.run ?? []
    if (send === undefined || unpack === undefined || !('send' in send) || !('exec' in unpack))
      throw new Error('no ops')
    const [part, to] = [`${root}/part`, `${root}/unpacked`]
    execFileSync('cp', [`${root}/${send.send}`, part])
    const argv = unpack.exec.argv.map(word =>
      word === send.to ? part : word === '/srv/css' ? to : showValue(word),
    )
    expect(runReal({ argv })).toMatchObject({ code: 0 })
    expect(readdirSync(to)).toContain('a.css')
    expect(existsSync(part)).toBe(false)
  })
})
