import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { CommandError } from '../../../src/adapters/terminal/exit.ts'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { joinRepeatedListFlags } from '../../../src/cli/flags.ts'
import { apply, type ApplyArgs } from '../../../src/cli/commands/apply.ts'
import { importFile } from '../../../src/cli/commands/import.ts'
import { plan } from '../../../src/cli/commands/plan.ts'
import { resume } from '../../../src/cli/commands/resume.ts'
import type { SavedPlan } from '../../../src/plan/saved.ts'
import { simulatePlaybook, type DirectCluster } from '../../support/simulatedCluster.ts'
import { captureIo } from './captureIo.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

const file = 'site.yml'
const head = `runbook: 1
name: shop
hosts:
  db1: { address: 198.51.100.13, roles: [data] }
  w1: { address: 198.51.100.11, roles: [web] }
  w2: { address: 198.51.100.12, roles: [web] }
`
const folder = createTempFolder()
const write = (rest: string): void => writeFileSync(join(folder, file), head + rest)
const put = (name: string, more = ''): string =>
  `{ name: ${name}, file: { path: /srv/${name}, content: x }, ${more} }`
let output = ''
let cluster: DirectCluster

beforeAll(async () => {
  write(`steps: [${put('first')}]`)
  const { io } = captureIo(folder, { out: text => void (output += text), err: text => void (output += text) })
  cluster = await simulatePlaybook(file, io)
})

const running = { output: 'plain' as const, parallel: 10, runsDir: 'runs' }
const applying = (more: Partial<ApplyArgs> = {}, io: Partial<Io> = {}): Promise<number> => {
  output = ''
  return apply({ ...running, file, dryRun: false, yes: true, ...more }, { ...cluster.io, ...io })
}
const has = (path: string): boolean => cluster.simulation.hosts['w1']?.files[path] !== undefined

describe("Ansible's flags", () => {
  const select = async (flags: Pick<ApplyArgs, 'tags' | 'skipTags' | 'limit' | 'only'>) => {
    write(`steps:
  - ${put('base')}
  - ${put('audit', 'tags: always')}
  - ${put('wipe', 'tags: [never, wipe]')}
  - { name: Shop, hosts: [web], tags: [shop], steps: [${put('config', 'tags: [config]')}, ${put('cache')}], always: [${put('open', 'tags: [door]')}] }
  - { name: restart, hosts: [web], onChange: [config], command: { argv: [touch, /srv/restarted] } }
`)
    output = ''
    await plan(
      { file, format: 'text', offline: true, detailedExitcode: false, out: 'plan.json', ...flags },
      cluster.io,
    )
    const { steps } = (JSON.parse(readFileSync(join(folder, 'plan.json'), 'utf8')) as SavedPlan).plan
    const own = steps.filter(({ kind }) => kind.startsWith('step.'))
    const listOnce = (words: readonly string[]): string => [...new Set(words)].join(' ')
    return {
      steps: listOnce(own.map(({ id }) => id.replace(/.*:/, ''))),
      hosts: listOnce(own.map(({ host }) => host).sort()),
    }
  }

  it.each([
    [{}, 'base audit config cache open restart'],
    [{ tags: 'shop' }, 'audit config cache open restart'],
    [{ tags: 'config' }, 'audit config open restart'],
    [{ tags: 'wipe, door' }, 'audit wipe open'],
    [{ tags: 'all,wipe' }, 'base audit wipe config cache open restart'],
    [{ tags: 'untagged' }, 'base audit restart'],
    [{ tags: 'config', skipTags: 'always,door' }, 'config restart'],
    [{ skipTags: 'shop' }, 'base audit restart'],
    [{ only: 'cache' }, 'cache open'],
  ])('%j selects %s', async (flags, steps) => expect((await select(flags)).steps).toBe(steps))

  it.each([
    ['web', 'w1 w2'],
    ['w1,db1', 'db1 w1'],
    ['w1:db1', 'db1 w1'],
    ['!w1', 'db1 w2'],
    ['all:!web', 'db1'],
    ['*1:&web', 'w1'],
    ['web[-1]', 'w2'],
    ['all[0:1]', 'db1 w1'],
    ['@hosts.txt', 'db1 w2'],
  ])('--limit %s selects %s', async (limit, hosts) => {
    writeFileSync(join(folder, 'hosts.txt'), 'w2\ndb1\n')
    expect((await select({ limit })).hosts).toBe(hosts)
  })

  it.each([
    [{ skipTags: 'shpo' }, "no step has the tag 'shpo'"],
    [{ tags: '' }, '--tags is empty'],
    [{ limit: 'web:!w9' }, "no host and no role matches 'w9'"],
    [{ limit: 'web:&data' }, 'leaves no host'],
  ])('refuses %j', (flags, message) => expect(select(flags)).rejects.toThrow(message))

  it('names what is left out, in the plan and after the run of the saved plan', async () => {
    await select({ tags: 'config', limit: 'w1' })
    const names = 'steps left out: base; wipe; cache\nhosts left out: db1, w2\n'
    expect(output).toContain(names)
    await plan(
      {
        file,
        format: 'text',
        offline: false,
        detailedExitcode: false,
        out: 'plan.json',
        tags: 'config',
        limit: 'w1',
      },
      cluster.io,
    )
    expect(await applying({ plan: 'plan.json' })).toBe(0)
    expect(output.slice(output.indexOf('shop: done'))).toContain(names)
    expect(['/srv/restarted', '/srv/cache'].map(has)).toEqual([true, false])
  })

  it('adds up repeated tags', () =>
    expect(joinRepeatedListFlags('apply x -t a --skip-tags=c --tags b -y'.split(' '))).toEqual(
      'apply x --tags=a,b --skip-tags=c -y'.split(' '),
    ))
})

describe('an imported task that is not converted', () => {
  it('is planned, and keeps any apply from beginning until it is left out by name', async () => {
    writeFileSync(
      join(folder, 'hosts.ini'),
      'db1 ansible_host=198.51.100.13\nw1 ansible_host=198.51.100.11\nw2 ansible_host=198.51.100.12\n',
    )
    writeFileSync(
      join(folder, 'shop.yml'),
      `- hosts: all
  tasks:
  - { copy: { dest: /srv/imported, content: x, mode: "0644" }, tags: config }
  - { name: Pool, zfs: name=x, when: inventory_hostname == "w2" }
  - { name: Swap, mount: { path: swap, state: absent } }`,
    )
    output = ''
    expect(
      await importFile({ file: 'shop.yml', inventory: 'hosts.ini', out: file, force: true }, cluster.io),
    ).toBe(10)
    expect(output).toMatch(/Swap: not carried over: 'swap' is not a plain absolute path[^]*1 of 3 tasks/)
    expect(await applying({ dryRun: true })).toBe(0)
    expect(output).toContain("'Pool' was not translated from Ansible")
    for (const flags of [{}, { tags: 'config' }])
      await expect(applying(flags)).rejects.toThrow(
        /not translated from Ansible, first 'Pool on w2'; nothing was done/,
      )
    expect(has('/srv/imported')).toBe(false)
    expect(await applying({ skipTags: 'unconverted' })).toBe(0)
    expect(has('/srv/imported')).toBe(true)
  })
})

describe('a pause', () => {
  const pauses = (name: string): void =>
    write(`facts: { lag: { argv: [cat, /srv/lag], after: lag } }
steps:
  - { name: lag, hosts: [w1], file: { path: /srv/lag, content: ${name} } }
  - { name: First, hosts: [w1], pause: { message: "Lag is \${{ facts.lag }}. Go on?" } }
  - { name: Second, hosts: [w1], pause: { message: Sure?, always: true } }
  - ${put(name, 'hosts: [w1]')}
`)
  const nobody: Partial<Io> = {
    interactive: false,
    question: text => Promise.reject(new CommandError('unanswered', `nobody is there to answer: ${text}`)),
  }
  const answering = (answer: 'yes' | 'no') => resume({ ...running, answer }, { ...cluster.io, ...nobody })

  it('shows a value that is read during the run, and takes no', async () => {
    pauses('one')
    const asked: string[] = []
    const question = (text: string) => Promise.resolve(asked.push(text) > 1 ? 'yes' : 'no')
    expect(await applying({}, { interactive: true, question })).toBe(15)
    expect(asked).toEqual(['Lag is one. Go on? (yes / no) '])
    await expect(answering('yes')).rejects.toThrow('has no open question')
  })

  it('is answered by a later command, one question at a time', async () => {
    pauses('two')
    expect(await applying({}, nobody)).toBe(19)
    expect(output).toContain('--answer yes')
    expect(await answering('yes')).toBe(19)
    expect(has('/srv/two')).toBe(false)
    expect(await answering('no')).toBe(15)
    expect(await resume(running, { ...cluster.io, ...nobody })).toBe(19)
    expect(await answering('yes')).toBe(0)
    expect(has('/srv/two')).toBe(true)
  })

  it('is asked again if its value has changed since it was shown', async () => {
    pauses('three')
    await applying({}, nobody)
    Object.assign(cluster.simulation.hosts['w1']?.files['/srv/lag'] ?? {}, { content: 'high' })
    output = ''
    expect(await answering('yes')).toBe(19)
    expect(output).toContain('Lag is high')
  })

  it('ends on SIGTERM', async () => {
    pauses('four')
    const question: Io['question'] = (_, signal) =>
      new Promise((_, reject) => {
        signal?.addEventListener('abort', () => reject(new CommandError('interrupted', 'no answer')))
        process.emit('SIGTERM', 'SIGTERM')
        setTimeout(() => reject(new Error('the prompt went on')), 0)
      })
    expect(await applying({}, { interactive: true, question })).toBe(143)
    expect(output).not.toContain('the prompt went on')
  })
})

describe('a failed waitFor', () => {
  it.each([
    ['port: 81', /^ {2}waited \d+s for port 81 on w1: not listening$/],
    [
      'command: { argv: [test, -e, /srv/none] }',
      /^ {2}waited \d+s for the check's command on w1: exit 1, expected 0$/,
    ],
  ])('for %s says its cause once, in words', async (keys, cause) => {
    write(`steps: [{ name: Up, hosts: [w1], waitFor: { ${keys}, withinSeconds: 1 } }]`)
    expect(await applying()).toBe(15)
    const [, ...lines] = output.slice(output.indexOf('failed: Up')).trimEnd().split('\n')
    expect(lines).toEqual([expect.stringMatching(cause), expect.stringMatching(/^next:/)])
  })
})

describe('rollback', () => {
  const wait = '{ name: Up, waitFor: { port: 81, withinSeconds: 1 } }'

  it('is not promised by a plan with a step that has no undo', async () => {
    write(`steps: [{ name: All, hosts: [w1], steps: [${put('plain')}, ${wait}] }]`)
    await applying({ onFailure: 'rollback' })
    expect(output).toMatch(/a later rollback cannot undo step \d+ or the steps before it/)
    expect(output).not.toContain('nothing is irreversible')
  })

  it('undoes all that the plan calls reversible, across a pause and a cleanup', async () => {
    const make =
      '{ name: Make, command: { argv: [touch, /srv/made], creates: /srv/made, undo: { argv: [rm, /srv/made] } } }'
    const steps = [make, '{ name: Ask, pause: { message: Go? } }', wait]
    write(`steps: [{ name: All, hosts: [w1], steps: [${steps.join()}], always: [${put('reopened')}] }]`)
    expect(
      await applying(
        { onFailure: 'rollback' },
        { interactive: true, question: () => Promise.resolve('yes') },
      ),
    ).toBe(16)
    expect(output).toContain('nothing is irreversible')
    expect(output).toContain('cleaned up: reopened on w1')
    expect(['/srv/made', '/srv/reopened'].map(has)).toEqual([false, true])
  })
})
