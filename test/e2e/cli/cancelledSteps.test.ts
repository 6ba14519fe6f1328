import { expect, it, onTestFinished } from 'vitest'
import { openChangeLog } from '../../../src/adapters/terminal/changeLog.ts'
import { powerOff, stopService } from '../../../src/simulated/faults/damage.ts'
import { hideEarlierSigintListeners } from '../../support/ownSignals.ts'
import { installForTest, operate } from './operated.ts'
import { interceptCommands, replaceAnswers } from './wrapSessions.ts'

hideEarlierSigintListeners()

const PROCEDURE = `runbook: 1
name: own
procedure: true
hosts: { h1: 198.51.100.1 }
steps:
  - { name: Prepare, command: echo prepared >> /log }
  - { name: Await the port, waitFor: { port: 8099, withinSeconds: 600 } }
`

it.each(['', ' --on-failure rollback'])(
  'Ctrl-C during a wait reports a stopped run, and advises a plain resume%s',
  async flags => {
    let polls = 0
    const pressDuringWait = replaceAnswers(() => {
      const isPrepared = site.simulation.hosts['h1']?.files['/log'] !== undefined
      if (isPrepared && ++polls === 5) process.emit('SIGINT', 'SIGINT')
      return undefined
    })
    const site = await operate('own', PROCEDURE, pressDuringWait)
    onTestFinished(site.close)
    const { code, text, next } = await site.type(`runbook apply own.yml --yes${flags}`)
    expect(code, text).toBe(130)
    expect(text).toMatch(/own: stopped, 1 change .*1 cancelled.*cancelled: Await the port/)
    expect((await site.type('runbook history')).text).toMatch(/^\S+ stopped /)
    expect(text).not.toMatch(/failed|--edited/i)
    expect(next).toEqual([expect.stringMatching(/^runbook resume \S+$/)])
  },
)

it('a repair begins no further stage after Ctrl-C, even if the running stage ends by itself', async () => {
  let isArmed = false
  const pressAndFail = interceptCommands(() => {
    if (!isArmed) return undefined
    isArmed = false
    process.emit('SIGINT', 'SIGINT')
    return { code: 1, stdout: '', stderr: '' }
  })
  const site = await installForTest('dtr-ha', '', pressAndFail)
  stopService(site.simulation, 'lb1', 'haproxy')
  powerOff(site.simulation, 'd3')
  await site.sleep(120_000)
  onTestFinished(openChangeLog('runbook repair dtr-ha.yml'))
  isArmed = true
  const { code, text } = await site.type('runbook repair dtr-ha.yml --yes --give-up d3')
  expect(text).toContain('Stage 1')
  expect(text).not.toContain('Stage 2')
  expect(code, text).toBe(130)
})
