import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { showValue } from '../../../../src/plan/show.ts'
import type { PackageSpec } from '../../../../src/playbook/steps.ts'
import { runReal } from '../real.ts'
import { runWithStubs } from '../stubs.ts'
import { made, createSetup, step, topologyOf, wrong } from '../toy.ts'

const packages = (names: readonly string[], state: PackageSpec['state'] = 'present'): PackageSpec => ({
  kind: 'package',
  names,
  state,
})

describe('packages', () => {
  beforeAll(loadStepTools)

  it('are there, of a version where one is named', () => {
    const { goal, run } = made(packages(['curl', 'nginx=1.14.0-0ubuntu1.11', '${{ vars.more }}']), {
      vars: { more: ['haproxy'] },
    })
    expect(goal.map(({ args, is }) => [args, is])).toEqual([
      [{ name: 'curl' }, {}],
      [{ name: 'nginx' }, { version: '1.14.0-0ubuntu1.11' }],
      [{ name: 'haproxy' }, {}],
    ])
    expect(run).toMatchObject([
      {
        exec: {
          argv: [
            'sh',
            '-c',
            expect.stringContaining('apt-get'),
            'runbook-step-install',
            'curl',
            'nginx=1.14.0-0ubuntu1.11',
            'haproxy',
          ],
        },
      },
    ])
  })

  it('are refused when they are options or worse', () => {
    for (const name of ['--force', 'a b', '$(x)', 'a='])
      expect(wrong(packages([name]))).toMatchObject([
        expect.stringContaining('RB0907 steps.0.package.names.0'),
      ])
  })

  it('come and go once', async () => {
    const setup = createSetup(
      topologyOf([
        step(packages(['haproxy', 'nginx=1.14.0-0ubuntu1.11'])),
        step(packages(['curl'], 'absent'), { name: 'gone' }),
      ]),
    )
    getOsState(setup.simulation, 'm1').packages['curl'] = '7'
    expect(new Set(Object.values((await setup.apply()).how))).toEqual(new Set(['changed']))
    expect(getOsState(setup.simulation, 'm1').packages).toEqual({
      haproxy: '1.8.8-1ubuntu0.13',
      nginx: '1.14.0-0ubuntu1.11',
    })
    expect(new Set(Object.values((await setup.apply()).how))).toEqual(new Set(['already']))
  })

  it('are not upgraded because another one is missing', () => {
    const folder = mkdtempSync(join(tmpdir(), 'steps-'))
    writeFileSync(join(folder, 'apt-get'), '#!/bin/sh\necho "$@"\n', { mode: 0o755 })
    writeFileSync(join(folder, 'dpkg-query'), '#!/bin/sh\n[ "$3" != new ] && printf installed\n', {
      mode: 0o755,
    })
    const [op] = made(packages(['old', 'new', 'pinned=2'])).run
    const words = op !== undefined && 'exec' in op ? op.exec.argv.map(showValue) : []
    const { stdout } = runReal({ argv: ['env', `PATH=${folder}:${process.env['PATH'] ?? ''}`, ...words] })
    rmSync(folder, { recursive: true })
    expect(stdout).toMatch(/ install new pinned=2\n$/)
  })

  const runWithApt = (name: string, dpkgQuery: string) =>
    runWithStubs(made(packages([name])).run, {
      'apt-cache': '',
      'apt-get': 'echo "suspend=$NEEDRESTART_SUSPEND $*"',
      'dpkg-query': dpkgQuery,
    })

  it('may go back to an older version, and let needrestart restart nothing', () => {
    expect(runWithApt('shop=1.0', '').stdout).toMatch(/^suspend=1 .*allow-downgrades=true/)
  })

  it('tell the real name of a virtual package', () => {
    const { code, stderr } = runWithApt('libx1', "[ $# = 2 ] && echo 'installed libx1t64 liby, libx1 (= 1)'")
    expect([code, stderr]).toEqual([1, expect.stringContaining('Its provider libx1t64 is now installed')])
  })

  it('go alone: only those that are there, and not with what needs them', () => {
    const folder = mkdtempSync(join(tmpdir(), 'steps-'))
    const tool = (name: string, text: string): void => {
      writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 })
    }
    tool('apt-get', 'echo "$@"')
    tool('dpkg-query', "printf 'installed runc\\nconfig-files old\\n'; exit 1")
    tool('dpkg', 'exit 0')
    const [op] = made(packages(['runc', 'old', 'unknown'], 'absent')).run
    const words = op !== undefined && 'exec' in op ? op.exec.argv.map(showValue) : []
    const run = () => runReal({ argv: ['env', `PATH=${folder}:${process.env['PATH'] ?? ''}`, ...words] })
    expect(run()).toMatchObject({ code: 0, stdout: expect.stringMatching(/ remove runc\n$/) as string })
    tool('dpkg', 'echo "docker-ce depends on runc" >&2; exit 1')
    expect(run()).toEqual({ code: 1, stdout: '', stderr: 'docker-ce depends on runc\n' })
    rmSync(folder, { recursive: true })
  })

  it('that no source has are a failure with the reason', async () => {
    const setup = createSetup(topologyOf([step(packages(['no-such']))]))
    getOsState(setup.simulation, 'm1').lacks = ['no-such']
    const { run } = await setup.apply()
    expect([...run.steps.values()][0]?.failure).toMatchObject({
      why: 'exit',
      lastLines: ['E: Unable to locate package no-such'],
    })
  })
})
