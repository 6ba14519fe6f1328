import { beforeAll, describe, expect, it } from 'vitest'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { canonicalJson } from '../../../../src/plan/canonical.ts'
import type { ActionSpec, FileSpec } from '../../../../src/playbook/steps.ts'
import { made, createSetup, step, topologyOf, toySecret, wrong } from '../toy.ts'

const file = (more: Partial<FileSpec>): FileSpec => ({
  kind: 'file',
  path: '/etc/motd',
  state: 'file',
  ...more,
})

describe('a file', () => {
  beforeAll(loadStepTools)

  it('has a goal over text, mode and owner', () => {
    const { goal, run } = made(
      file({ content: 'on ${{ host.name }}\n', mode: '640', owner: 'root', group: 'adm' }),
    )
    expect(goal).toMatchObject([
      { fact: 'step.file', is: { kind: 'file', mode: '0640', owner: 'root', group: 'adm' } },
    ])
    expect(run).toEqual([
      { write: '/etc/motd', content: 'on m1\n', mode: '0640' },
      { exec: { argv: ['chown', 'root:adm', '/etc/motd'] }, timeoutSeconds: 30 },
    ])
  })

  it('has the bits that are lost with the owner, and a folder none from the one above it', async () => {
    const tool = file({ content: 'x', mode: '4755', group: 'root' })
    expect(made(tool).run.slice(1)).toMatchObject([
      { exec: { argv: ['chown', ':root', '/etc/motd'] } },
      { exec: { argv: ['chmod', '4755', '/etc/motd'] } },
    ])
    expect((await createSetup(topologyOf([step(tool)])).apply()).how).toEqual({
      'step.file@m1:try-it': 'changed',
    })
    expect(made(file({ state: 'directory', mode: '0755' })).run).toMatchObject([
      { exec: { argv: ['install', '-d', '-m', '00755', '/etc/motd'] } },
    ])
  })

  it('comes from beside the playbook by its digest', () => {
    const source = { file: 'files/x', sha256: 'ab'.repeat(32) }
    expect(made(file({ source })).goal).toMatchObject([{ is: { sha256: source.sha256 } }])
    expect(made(file({ source })).run).toEqual([
      { write: '/etc/motd', content: source, mode: '0644', oldMode: 'keep' },
    ])
  })

  it('keeps a secret out of the plan and off the eyes of others', () => {
    const secretive = made(file({ content: 'token=${{ secret("env:TOKEN") }}\n' }))
    expect(secretive.run).toEqual([
      {
        write: '/etc/motd',
        content: { join: ['token=', { secret: 'env:TOKEN' }, '\n'] },
        mode: '0600',
        oldMode: 'narrow',
      },
    ])
    expect(secretive.goal).toMatchObject([
      { fact: 'step.same', is: { kind: 'file', private: true, same: true } },
    ])
  })

  it('is refused where it cannot be meant', () => {
    expect(wrong(file({}))).toMatchObject([
      expect.stringContaining("RB0903 steps.0.file: a file needs exactly one of 'content' and 'source'"),
    ])
    expect(wrong(file({ content: 'x', mode: '0999' }))).toMatchObject([
      expect.stringContaining('RB0907 steps.0.file.mode'),
    ])
    expect(wrong(file({ content: 'x', path: '/etc/../x' }))).toMatchObject([
      expect.stringContaining('RB0907 steps.0.file.path'),
    ])
    expect(wrong(file({ content: 'x', owner: '0;rm' }))).toMatchObject([
      expect.stringContaining('RB0907 steps.0.file.owner'),
    ])
    expect(wrong(file({ content: 'x', state: 'directory' }))).toMatchObject([
      expect.stringContaining('RB0903 steps.0.file.state'),
    ])
    for (const path of ['/', '/etc', '/var/lib'])
      expect(wrong(file({ path, state: 'absent' }))).toMatchObject([
        expect.stringContaining('is protected and cannot be removed'),
      ])
  })

  it('has a path that names it, where a folder may end with a slash', () => {
    const path = '/srv/new/'
    const [source, text] = [{ file: 'app.conf', sha256: 'ab'.repeat(32) }, 'x']
    const url = 'https://x.example/a'
    const [large, sha256] = [{ ...source, bytes: 9 }, source.sha256]
    const files: readonly ActionSpec[] = [
      file({ path, content: 'x' }),
      file({ path, source }),
      file({ path, source: large }),
      { kind: 'template', path, source, text, variables: {} },
      { kind: 'download', path, url },
    ]
    for (const spec of files)
      expect(wrong(spec)).toEqual([
        `RB0907 steps.0.${spec.kind}.path: '/srv/new/' names a folder, but a file is required`,
      ])
    const folders: readonly ActionSpec[] = [
      file({ path, state: 'directory' }),
      file({ path, state: 'absent' }),
      file({ path, source: large, extract: '.' }),
      { kind: 'download', path, url, sha256, extract: '.' },
      // It edits what is there, so nothing else can be meant.
      { kind: 'line', path, line: 'x', state: 'present', create: true },
    ]
    for (const spec of folders) expect(wrong(spec)).toEqual([])
  })

  it('is brought about once; a changed secret is seen, and seen nowhere else', async () => {
    const topology = topologyOf([
      step(file({ content: 'a\n' }), { name: 'text' }),
      step(file({ path: '/srv/x', state: 'directory', mode: '0750' }), { name: 'folder' }),
      step(file({ path: '/etc/token', content: '${{ secret("env:TOKEN") }}' }), { name: 'token' }),
      step(file({ path: '/etc/old/x', state: 'absent' }), { name: 'gone' }),
    ])
    const setup = createSetup(topology)
    const files = setup.simulation.hosts['m1']?.files ?? {}
    files['/etc/old/x/'] = { content: '', mode: '0755' }
    files['/etc/old/x/y'] = { content: 'z', mode: '0644' }
    const first = await setup.apply()
    expect(new Set(Object.values(first.how))).toEqual(new Set(['changed']))
    expect(files['/etc/token']).toEqual({ content: toySecret, mode: '0600' })
    expect(files['/srv/x/']?.mode).toBe('0750')
    expect(Object.keys(files).filter(path => path.startsWith('/etc/old'))).toEqual([])
    const second = await setup.apply()
    expect(new Set(Object.values(second.how))).toEqual(new Set(['already']))
    files['/etc/token'] = { content: 'another', mode: '0600' }
    expect((await setup.apply()).how).toMatchObject({
      'step.file@m1:token': 'changed',
      'step.file@m1:text': 'already',
    })
    expect(files['/etc/token'].content).toBe(toySecret)
    expect(canonicalJson(first.plan) + canonicalJson(first.events) + setup.heard.join()).not.toContain(
      toySecret,
    )
  })

  it('is seen in one batch, thirty at once', async () => {
    const specs = Array.from({ length: 30 }, (_, i) =>
      i % 3 === 0
        ? step(file({ path: `/srv/d${i}`, state: 'directory' }), { name: `folder ${i}` })
        : i % 3 === 1
          ? step(file({ path: `/srv/f${i}`, content: `file ${i} on \${{ machine.hostname }}\n` }), {
              name: `file ${i}`,
            })
          : step(
              { kind: 'command', argv: ['touch', `/srv/c${i}`], creates: `/srv/c${i}`, timeoutSeconds: 10 },
              { name: `command ${i}` },
            ),
    )
    const setup = createSetup(topologyOf(specs))
    await setup.apply()
    setup.probes.length = 0
    setup.heard.length = 0
    const { how } = await setup.apply()
    expect(new Set(Object.values(how))).toEqual(new Set(['already']))
    expect(setup.heard.filter(line => line.startsWith('exec'))).toEqual([])
    // The machine, what is owed, mounted and added to users there, whether a step is undecided, and one question a step. One host without an engine is asked neither time nor room.
    expect(setup.probes.map(batch => batch.length)).toEqual([5 + 30])
  })
})
