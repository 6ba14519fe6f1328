import { expect, it, onTestFinished } from 'vitest'
import { editPlaybook, operate, succeed } from './operated.ts'

const PROCEDURE = `runbook: 1
name: wait
procedure: true
hosts: { h1: 198.51.100.1, h2: 198.51.100.2 }
steps:
  - { name: Rest, pause: { seconds: '\${{ 2 * 60 }}' } }
  - { name: Say, command: echo rested }
`

it('waits once for all hosts, without a terminal, and refuses to ask as well', async () => {
  const site = await operate('wait', PROCEDURE)
  onTestFinished(site.close)
  expect((await succeed(site, 'runbook plan wait.yml')).text).toContain('waits 120 s')
  expect((await site.type('runbook apply wait.yml --yes', new Error('no terminal'))).code).toBe(0)
  const { stdout } = await site.type('runbook report')
  expect(stdout.match(/^\| Rest .*/gm)).toEqual([expect.stringMatching(/\| done \|.*\| [23] ?m/)])

  editPlaybook(site, 'seconds:', 'message: Go?, seconds:')
  expect((await site.type('runbook validate wait.yml')).text).toContain('cannot both ask a question and wait')
})
