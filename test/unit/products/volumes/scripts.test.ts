import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { beforeEach, describe, expect, it } from 'vitest'
import { exit } from '../../../../src/os/exit.ts'
import { copyScript } from '../../../../src/products/volumes/copyScripts.ts'
import { countScript, dumpScript, loadScript } from '../../../../src/products/volumes/dumpScripts.ts'
import { anonymousFact } from '../../../../src/products/volumes/facts.ts'
import * as scripts from '../../../../src/products/volumes/scripts.ts'
import { findProgram, whyMissing } from '../../../support/programs.ts'
import type { Bench } from '../../procedures/sh.ts'
import { testBench } from '../../procedures/testBench.ts'
import { ENGINE } from './engine.ts'

const [FIRST, SECOND] = ['a'.repeat(64), 'b'.repeat(64)]

let sh: Bench
beforeEach(() => {
  sh = testBench(ENGINE)
  for (const folder of ['containers', 'image', 'volumes/db/_data/empty'])
    mkdirSync(join(sh.dir, folder), { recursive: true })
  writeFileSync(join(sh.dir, 'containers/1'), 'shop|shop_db|true\n')
})

function installShell(shell: string): void {
  symlinkSync(findProgram(shell) ?? '', join(sh.dir, 'image/sh'))
  for (const name of ['cat', 'gzip']) symlinkSync(findProgram(name) ?? '', join(sh.dir, 'image', name))
}

/** Adds a task of shop_db with an anonymous volume, and returns the path of a file in that volume. Lower ids are newer. */
function addTask(id: string, volume: string, { isRunning = true, startedMs = 0, named = '' } = {}): string {
  const folder = join(sh.dir, 'volumes', volume, '_data')
  const started = new Date(Date.now() + (startedMs || -60_000)).toISOString()
  mkdirSync(folder, { recursive: true })
  const lines = `shop|shop_db|${isRunning}|${started}|${started}|${named} \n${volume}|${folder}|/var/lib/my data\n`
  writeFileSync(join(sh.dir, 'containers', id), lines)
  return join(folder, 'table')
}

describe('a copy', () => {
  it('names the files that changed meanwhile, also after tar has read them', async () => {
    const data = join(sh.dir, 'volumes/db/_data')
    for (const name of ['n.db', 'still']) writeFileSync(join(data, name), 'old')
    expect((await sh.run(copyScript, ['db', ''])).stderr).toBe('megabytes 1\ncount 2\n')
    const busyTar = `#!/bin/sh\n${findProgram('tar')} "$@" && sleep 0.05 && echo new >>${data}/n.db`
    writeFileSync(join(sh.dir, 'bin/tar'), busyTar, { mode: 0o755 })
    const { code, stderr } = await sh.run(copyScript, ['db', ''])
    expect(code).toBe(0)
    expect(stderr).toMatch(
      /^warning\[RB1452\] volume db .*: \.\/n\.db\. .*stop: true.*dump'\nwarning\[RB1473\] .*: \.\/n\.db\nmegabytes 1\ncount 2\n$/,
    )
  })

  it('names a folder only if no file has changed', async () => {
    const data = join(sh.dir, 'volumes/db/_data')
    writeFileSync(join(data, 'empty/gone'), 'old')
    const busyTar = `#!/bin/sh\n${findProgram('tar')} "$@" && sleep 0.05 && rm ${data}/empty/gone`
    writeFileSync(join(sh.dir, 'bin/tar'), busyTar, { mode: 0o755 })
    expect((await sh.run(copyScript, ['db', ''])).stderr).toContain('during its copy: ./empty. A database')
  })

  it('walks the files only once before tar and once after it', async () => {
    const countingFind = `#!/bin/sh\necho walk >>${sh.dir}/walks\nexec ${findProgram('find')} "$@"`
    writeFileSync(join(sh.dir, 'bin/find'), countingFind, { mode: 0o755 })
    expect((await sh.run(copyScript, ['db', ''])).code).toBe(0)
    expect(readFileSync(join(sh.dir, 'walks'), 'utf8')).toBe('walk\nwalk\n')
  })
})

describe.skipIf(whyMissing('busybox', 'dash'))('a dump that fails before a pipe', () => {
  // Without a file, the volume takes no room on a tmpfs.
  beforeEach(() => writeFileSync(join(sh.dir, 'volumes/db/_data/table'), 'row'))
  const dump = (command: string) => sh.run(dumpScript, ['db', 'shop_db', command, ''])

  it("fails in BusyBox's shell", async () => {
    installShell('busybox')
    expect((await dump('cat missing | gzip')).code).toBe(3)
    expect(await dump('echo row | cat')).toEqual({ code: 0, stdout: 'row\n', stderr: 'megabytes 1\n' })
  })

  it('is warned of in a shell without pipefail', async () => {
    const oldShell = `#!/bin/sh\n[ "$1" != -o ] || exit 2\nexec ${findProgram('dash')} "$@"`
    writeFileSync(join(sh.dir, 'image/sh'), oldShell, { mode: 0o755 })
    expect((await dump('false | echo row')).stderr).toMatch(/^warning\[RB1453\]/)
    expect(await dump('false || echo row')).toEqual({ code: 0, stdout: 'row\n', stderr: 'megabytes 1\n' })
  })
})

describe('a load', () => {
  beforeEach(() => installShell('sh'))
  const load = (file: string) => {
    writeFileSync(join(sh.dir, 'dump'), '5000\n')
    const commands = [`cat ${file}`, `cat >${file}`, `cat ${file}`]
    return sh.run(loadScript, [
      'db',
      join(sh.dir, 'dump'),
      '5000',
      'volume db',
      ...commands,
      'rows',
      'true',
      '9',
    ])
  }

  it('fails if its rows have gone into an anonymous volume', async () => {
    const { code, stderr } = await load(addTask('1', FIRST))
    expect(code).toBe(3)
    expect(stderr).toMatch(/written to \/var\/lib\/my data, .*\n.*volume db has no file after the load/)
    expect((await load('volumes/db/_data/table')).code).toBe(0)
  })

  it.each([
    ['', 'echo 5000', 0, '5000 rows in service shop_db; the backup had 5000'],
    ['', 'cat missing', 3, 'has 0 rows in service shop_db, and the backup had 5000'],
    ['printf %9s', '', 3, 'has 9 bytes when dumped in service shop_db'],
  ])('is counted in the real service: %s%s', async (dump, count, code, text) => {
    const result = await sh.run(countScript, ['db', 'shop_db', '5000', 'volume db', dump, count, '9', 'rows'])
    expect([result.code, result.stdout + result.stderr]).toEqual([code, expect.stringContaining(text)])
  })

  it('has a single row in the singular', async () => {
    const { stdout } = await sh.run(countScript, [
      'db',
      'shop_db',
      '1',
      'volume db',
      '',
      'echo 1',
      '9',
      'rows',
    ])
    expect(stdout).toContain('1 row in service')
  })

  it('is left uncounted only if the swarm has scaled the service to 0', async () => {
    rmSync(join(sh.dir, 'containers/1'))
    const count = (replicas: number) =>
      sh.run(`REPLICAS=${replicas}\n${countScript}`, [
        'db',
        'shop_db',
        '5',
        'volume db',
        '',
        'echo 5',
        '9',
        'rows',
      ])
    expect(await count(0)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('scaled to 0') as string,
    })
    expect(await count(1)).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('no task of service') as string,
    })
  })
})

it('a swap leaves a volume alone while a container runs with it', async () => {
  const docker = `case $* in ps*volume=app) echo shop_web.1; exit ;; ps*) exit ;; esac\n${ENGINE.docker}`
  const host = testBench({ ...ENGINE, docker, sleep: ':' })
  const table = (volume: string) => join(host.dir, 'volumes', volume, '_data/table')
  for (const volume of ['app', 'app.restoring']) {
    mkdirSync(join(table(volume), '..'), { recursive: true })
    writeFileSync(table(volume), `rows of ${volume}`)
  }
  const { code, stderr } = await host.run(scripts.swapScript, ['app', 'app.restoring', 'shop', 'id'])
  expect([code, stderr]).toEqual([3, expect.stringContaining('volume app is still in use by shop_web.1')])
  expect(readFileSync(table('app'), 'utf8')).toBe('rows of app')
})

describe('a swap that is made again', () => {
  const table = (volume: string) => join(sh.dir, 'volumes', volume, '_data/table')
  const readSetAside = () =>
    readdirSync(join(sh.dir, 'volumes'))
      .filter(name => name.startsWith('app.before-'))
      .map(name => readFileSync(table(name), 'utf8'))

  async function swap(restore: string): Promise<void> {
    mkdirSync(join(table('app.restoring'), '..'), { recursive: true })
    writeFileSync(table('app.restoring'), 'of the set')
    expect((await sh.run(scripts.swapScript, ['app', 'app.restoring', 'shop', restore])).code).toBe(0)
    expect(readdirSync(join(table('app'), '..'))).toContain('table')
    expect(readFileSync(table('app'), 'utf8')).toBe('of the set')
  }

  beforeEach(async () => {
    rmSync(join(sh.dir, 'containers/1'))
    mkdirSync(join(sh.dir, 'volumes/app/_data'), { recursive: true })
    await swap('first')
  })

  it('keeps the copy that this restore has put there', async () => {
    await swap('first')
    expect(readSetAside()).toEqual([])
  })

  it('sets that copy aside if it was written to since', async () => {
    await setTimeout(20)
    writeFileSync(table('app'), 'newer')
    await swap('first')
    expect(readSetAside()).toEqual(['newer'])
  })

  it('sets that copy aside if only a mode has changed since', async () => {
    await setTimeout(20)
    chmodSync(table('app'), 0o400)
    await swap('first')
    expect(readSetAside()).toEqual(['of the set'])
  })

  it('replaces that copy if a file was deleted from it since', async () => {
    await setTimeout(20)
    rmSync(table('app'))
    await swap('first')
  })

  it('leaves a copy that is uncounted from a count that fails until one that passes', async () => {
    const count = () =>
      sh.run(`REPLICAS=1\n${countScript}`, ['app', 'web', '5', 'app', '', 'echo 5', '0', 'rows'])
    const describeCopy = async () => (await sh.run(scripts.copiesScript, ['app'])).stdout
    const before = await describeCopy()
    expect((await count()).code).toBe(3)
    expect(await describeCopy()).toBe(before.replace('restored', 'restored uncounted'))
    installShell('dash')
    writeFileSync(join(sh.dir, 'containers/1'), '')
    expect((await count()).code).toBe(0)
    expect(await describeCopy()).toMatch(/ filled restored\n$/)
  })

  it('sets aside the copy of another restore', async () => {
    await swap('second')
    expect(readSetAside()).toEqual(['of the set'])
  })
})

describe('an anonymous volume', () => {
  async function hasData(): Promise<boolean | undefined> {
    const { code, stdout } = await sh.run(scripts.anonymousScript, ['shop'])
    return anonymousFact.parse(exit(code ?? 1, stdout), ['shop'])?.[0]?.hasData
  }

  it("has data once a task has written to it, but not through the image's own files", async () => {
    const file = addTask('1', FIRST, { startedMs: 60_000 })
    writeFileSync(file, 'of the image')
    utimesSync(file, 0, 0)
    expect(await hasData()).toBe(false)
    addTask('1', FIRST)
    expect(await hasData()).toBe(true)
  })

  it('of an earlier task has data until the service mounts a named volume there', async () => {
    writeFileSync(addTask('2', SECOND, { isRunning: false }), 'rows')
    addTask('1', FIRST, { isRunning: false })
    expect(await hasData()).toBe(true)
    addTask('1', FIRST, { named: FIRST })
    expect(await hasData()).toBe(false)
  })

  it('is set aside once, also that of an earlier task, and an empty one is not', async () => {
    addTask('1', FIRST)
    writeFileSync(addTask('2', SECOND, { isRunning: false }), 'rows')
    for (const lines of [1, 0]) {
      const { code, stdout } = await sh.run(scripts.setAsideScript, ['shop_db'])
      expect([code, stdout.split('\n').length - 1]).toEqual([0, lines])
    }
    const [aside = '', ...others] = readdirSync(join(sh.dir, 'volumes')).filter(name => name.includes('.'))
    expect([aside, others]).toEqual([expect.stringMatching(/^shop_db\.b{12}\.before-\d/), []])
    expect(readFileSync(join(sh.dir, 'volumes', aside, '_data/table'), 'utf8')).toBe('rows')
  })
})
