import { chmodSync, mkdirSync, mkdtempSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs'
import { hostname, tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Exit } from '../../../../src/plan/exit.ts'
import { systemFact } from '../../../../src/steps/kinds/system.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { showValue } from '../../../../src/plan/show.ts'
import type { Command } from '../../../../src/plan/step.ts'
import type { SystemSpec } from '../../../../src/playbook/steps.ts'
import { runReal } from '../real.ts'
import { made, createSetup, step, topologyOf, wrong } from '../toy.ts'

const system = (more: Partial<SystemSpec>): SystemSpec => ({ kind: 'system', ...more })

describe('the system', () => {
  let root = ''
  beforeAll(async () => {
    await loadStepTools()
    root = mkdtempSync(join(tmpdir(), 'system-'))
    for (const folder of ['bin', 'etc', 'etc/default', 'run']) mkdirSync(join(root, folder))
    const programs = {
      hostname: `echo "$1" >${root}/now`,
      uname: `cat ${root}/now`,
      'locale-gen': `cp ${root}/etc/locale.gen ${root}/made`,
      'update-locale': `echo "$1" >${root}/etc/default/locale`,
      locale: `case $LC_ALL in C.UTF-8) ;; *) grep -qF "$LC_ALL" ${root}/made 2>/dev/null || echo "Cannot set LC_ALL" >&2 ;; esac`,
    }
    for (const [program, text] of Object.entries(programs)) {
      writeFileSync(`${root}/bin/${program}`, `#!/bin/sh\n${text}\n`)
      chmodSync(`${root}/bin/${program}`, 0o755)
    }
    writeFileSync(`${root}/etc/timezone`, 'Etc/UTC\n')
    writeFileSync(`${root}/etc/hostname`, 'old\n')
    writeFileSync(`${root}/now`, 'old\n')
    writeFileSync(`${root}/etc/locale.gen`, '# de_DE.UTF-8 UTF-8\n')
  })
  afterAll(() => rmSync(root, { recursive: true }))

  /** On settings of its own, without systemd. */
  const run = ({ argv }: Command): Exit => {
    const own = argv.map(word => showValue(word).replaceAll(/(?<![\w/])\/(etc|run)\//g, `${root}/$1/`))
    return runReal({ argv: ['env', `PATH=${root}/bin:${process.env['PATH'] ?? ''}`, ...own] })
  }
  const see = (spec: SystemSpec) =>
    made(spec).goal.map(({ args }) => systemFact.parse(run(systemFact.probe(args)), args))
  const act = (spec: SystemSpec) => made(spec).run.map(op => ('exec' in op ? run(op.exec) : undefined))

  it.each<[string, SystemSpec, string]>([
    ['host name', system({ hostname: 'web-1' }), 'old'],
    ['time zone', system({ timezone: 'Europe/Berlin' }), 'none'],
    ['locale', system({ locale: 'de_DE.UTF-8' }), ', without de_DE.UTF-8'],
  ])('has a %s, now and at boot', (_, spec, before) => {
    expect(see(spec)).toEqual([before])
    expect(act(spec)).toEqual([{ code: 0, stdout: '', stderr: '' }])
    expect(see(spec)).toEqual(['same'])
  })

  it('has them where its programs look', () => {
    expect(readFileSync(`${root}/etc/timezone`, 'utf8')).toBe('Europe/Berlin\n')
    expect(readlinkSync(`${root}/etc/localtime`)).toBe('/usr/share/zoneinfo/Europe/Berlin')
    expect(readFileSync(`${root}/etc/locale.gen`, 'utf8')).toContain('\nde_DE.UTF-8 UTF-8\n')
    expect(act(system({ timezone: 'Europe/Atlantis' }))).toMatchObject([{ code: 1 }])
  })

  it('is seen on a real one', () => {
    const see = (name: string, value: string) =>
      systemFact.parse(runReal(systemFact.probe({ name, value })), {})
    expect(see('hostname', hostname())).toContain(
      see('hostname', hostname()) === 'same' ? 'same' : hostname(),
    )
    expect(see('module', 'no_such_module')).toBe('missing')
  })

  it('is refused when it cannot be', () => {
    expect(wrong(system({}))).toMatchObject([expect.stringContaining('RB0903')])
    expect(wrong(system({ timezone: '../x' }))).toMatchObject([expect.stringContaining('system.timezone')])
    expect(wrong(system({ modules: ['a b'] }))).toMatchObject([expect.stringContaining('system.modules.0')])
  })

  it('is set up once on a pretended host', async () => {
    const all = system({ hostname: 'x', timezone: 'UTC', locale: 'C.UTF-8', modules: ['br-netfilter'] })
    const setup = createSetup(topologyOf([step(all)]))
    expect((await setup.apply()).how).toEqual({ 'step.system@m1:try-it': 'changed' })
    const before = setup.probes.length
    expect((await setup.apply()).how).toEqual({ 'step.system@m1:try-it': 'already' })
    expect(setup.probes.length - before).toBe(1)
  })
})
