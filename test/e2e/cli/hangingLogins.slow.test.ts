import { expect, it, onTestFinished } from 'vitest'
import { dtrCanReachUcp } from '../../../src/simulated/dtr/trust.ts'
import { getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { typed } from './readLine.ts'
import { standing } from './standing.ts'
import { replaceAnswers } from './wrapSessions.ts'

const timedOut = { code: 28, stdout: '\n000\n', stderr: 'curl: (28) Operation timed out\n' }

it('moves logins that hang, because their manager is silent and refuses nothing', async () => {
  const hangLogins = replaceAnswers(argv =>
    argv.includes('runbook-dtr-cluster') && !dtrCanReachUcp(site.simulation) ? timedOut : undefined,
  )
  const site = await standing('dtr-ha', hangLogins)
  onTestFinished(() => site.close())
  // A `reconfigure` by hand leaves DTR with one manager.
  Object.assign(getSimulatedDtr(site.simulation)?.asks ?? {}, { url: 'https://198.51.100.11' })
  Object.assign(site.simulation.hosts['m1'] ?? {}, { up: false })

  const command = 'recover dtr-login-loss dtr-ha.yml --without m1'
  const status = await site.run(io => typed(['status', 'dtr-ha.yml', '--verbose'], io))
  expect(/^next: (?!runbook repair)(.*)$/m.exec(status.err)?.[1]).toBe(`runbook ${command} --dry-run`)
  const { code, err } = await site.run(io => typed([...command.split(' '), '--yes'], io))
  expect(code, err).toBe(0)
  expect(dtrCanReachUcp(site.simulation)).toBe(true)
})
