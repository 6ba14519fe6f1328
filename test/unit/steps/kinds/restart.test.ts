import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import type { ServiceSpec, StepSpec } from '../../../../src/playbook/steps.ts'
import { ownMachine } from '../ownMachine.ts'
import { step } from '../toy.ts'

/** What goes to hosts, in a real shell with real files. */
describe('a service that is restarted', () => {
  let machine: ReturnType<typeof ownMachine>
  beforeAll(loadStepTools)
  beforeEach(() => {
    machine = ownMachine()
  })
  afterEach(() => {
    machine.end()
  })

  const steps = (content: string, state: ServiceSpec['state'] = 'restarted'): readonly StepSpec[] => [
    step(
      { kind: 'file', state: 'file', path: `${machine.root}/etc/app.conf`, content },
      { name: 'Settings' },
    ),
    step({ kind: 'service', name: 'app', state, enabled: true }, { name: 'App', onChange: ['Settings'] }),
  ]
  const unit = (text: string): void => {
    writeFileSync(`${machine.root}/units/app`, text)
  }
  /** What was asked of systemctl since the last time. */
  const calls = (): string => {
    const file = `${machine.root}/calls`
    const output = existsSync(file) ? readFileSync(file, 'utf8') : ''
    rmSync(file, { force: true })
    return output
  }

  it('has taken over what has changed, once for each change', async () => {
    unit('active enabled\n')
    for (const content of ['one', 'two']) {
      expect(await machine.apply(steps(content))).toMatchObject({
        changed: ['Settings', 'App'],
        notInPlan: [],
      })
      expect(readFileSync(`${machine.root}/run/app`, 'utf8')).toBe(content)
      expect(calls()).toBe('enable app\nreset-failed app\nrestart app\n')
      expect(await machine.apply(steps(content))).toMatchObject({
        forecastByStep: { Settings: 'hold', App: 'hold' },
        changed: [],
      })
    }
  })

  it('lets systemd read unit files first that have changed, and only then', async () => {
    unit('active enabled\n')
    writeFileSync(`${machine.root}/stale`, '')
    await machine.apply(steps('one', 'reloaded'))
    expect(calls()).toBe('enable app\ndaemon-reload\nreset-failed app\nreload-or-restart app\n')
  })

  it('is started where it does not run, and left alone where it was only to be enabled', async () => {
    unit('inactive enabled\n')
    await machine.apply(steps('one'))
    calls()
    unit('inactive enabled\n')
    expect(await machine.apply(steps('one'))).toMatchObject({ changed: ['App'] })
    expect(calls()).toBe('enable app\nreset-failed app\nrestart app\n')
    unit('active disabled\n')
    expect(await machine.apply(steps('one'))).toMatchObject({ changed: ['App'] })
    expect(calls()).toBe('enable app\n')
  })

  it('is still owed when it could not be restarted', async () => {
    expect(await machine.apply(steps('one'))).toMatchObject({ outcome: 'failed' })
    unit('active enabled\n')
    expect(await machine.apply(steps('one'))).toMatchObject({
      forecastByStep: { Settings: 'hold', App: 'run' },
      changed: ['App'],
    })
  })
})
