import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import { showValue } from '../../../../src/plan/show.ts'
import type { PackageSourceSpec } from '../../../../src/playbook/steps.ts'
import { runReal } from '../real.ts'
import { machine, made, createSetup, step, topologyOf, wrong } from '../toy.ts'

const source = (more: Partial<PackageSourceSpec> = {}): PackageSourceSpec => ({
  kind: 'packageSource',
  name: 'tools',
  state: 'present',
  url: 'https://x.example/debian',
  suites: ['bookworm'],
  key: { file: 'tools.asc', sha256: 'ab'.repeat(32) },
  ...more,
})

describe('a package source', () => {
  let root = ''
  beforeAll(async () => {
    await loadStepTools()
    root = mkdtempSync(join(tmpdir(), 'source-'))
    mkdirSync(`${root}/bin`)
  })
  afterAll(() => rmSync(root, { recursive: true }))

  it('is written as the distribution has it, with its key', () => {
    expect(made(source()).run.slice(0, 2)).toMatchObject([
      { write: '/etc/apt/keyrings/tools.asc', content: { file: 'tools.asc' } },
      {
        write: '/etc/apt/sources.list.d/tools.list',
        content: 'deb [signed-by=/etc/apt/keyrings/tools.asc] https://x.example/debian bookworm main\n',
      },
    ])
    const redHat = new Map([
      [factKey({ fact: 'os.machine', host: 'm1' }), { ...machine, distribution: 'rocky' }],
    ])
    expect(made(source(), {}, redHat).run[1]).toMatchObject({
      write: '/etc/yum.repos.d/tools.repo',
      content:
        '[tools]\nname=tools\nbaseurl=https://x.example/debian\nenabled=1\ngpgcheck=1\ngpgkey=file:///etc/pki/rpm-gpg/RPM-GPG-KEY-tools\n',
    })
  })

  it('goes again when it cannot be read', () => {
    const file = `${root}/tools.list`
    const read = (code: number): number | undefined => {
      writeFileSync(file, '')
      writeFileSync(`${root}/bin/apt-get`, `#!/bin/sh\nexit ${code}\n`)
      chmodSync(`${root}/bin/apt-get`, 0o755)
      const op = made(source()).run.at(-1)
      const argv = op !== undefined && 'exec' in op ? op.exec.argv.slice(0, 4).map(showValue) : []
      return runReal({
        argv: ['env', `PATH=${root}/bin:${process.env['PATH'] ?? ''}`, ...argv, file, 'tools'],
      }).code
    }
    expect([read(0), existsSync(file)]).toEqual([0, true])
    expect([read(100), existsSync(file)]).toEqual([1, false])
  })

  it('is refused when it cannot be', () => {
    expect(wrong(source({ name: 'a/b' }))).toMatchObject([expect.stringContaining('packageSource.name')])
    expect(wrong(source({ url: 'x' }))).toMatchObject([expect.stringContaining('packageSource.url')])
    expect(wrong(source({ suites: [] }))).toMatchObject([expect.stringContaining("need 'suites'")])
  })

  it('comes and goes once', async () => {
    const { name, url = '' } = source()
    const keyless = { kind: 'packageSource', name, url, suites: ['./'], state: 'present' } as const
    const open = createSetup(topologyOf([step(keyless)]))
    expect((await open.apply()).how).toEqual({ 'step.packageSource@m1:try-it': 'changed' })
    expect((await open.apply()).how).toEqual({ 'step.packageSource@m1:try-it': 'already' })
    const gone = createSetup(topologyOf([step({ ...keyless, state: 'absent' })]), open.simulation)
    expect((await gone.apply()).how).toEqual({ 'step.packageSource@m1:try-it': 'changed' })
    expect((await gone.apply()).how).toEqual({ 'step.packageSource@m1:try-it': 'already' })
  })
})
