import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { guardRollback } from '../../../../src/workflow/runs/rollbackGuard.ts'
import type { RunOrigin } from '../../../../src/workflow/runs/runFolder.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { join as joinStep } from '../../../support/toy.ts'
import { planOf } from '../../run/scripted.ts'

it('warns that the quorums were not checked if the playbook no longer loads', async () => {
  const up = { fact: 'web.state', host: 'a', is: { up: true } }
  const plan = {
    ...planOf({ ...joinStep('a', []), during: [{ ...up, is: { up: false } }] }),
    quorums: [{ name: 'web', voters: [{ name: 'a', member: up, up }] }],
  }
  const origin = {
    playbook: join(tmpdir(), 'runbook-no-such-folder/site.yml'),
    named: 'site.yml',
  } as RunOrigin
  const errors: string[] = []
  const { io } = captureIo(tmpdir(), { err: text => void errors.push(text) })
  await guardRollback(plan, new Map(), origin, io)
  expect(errors.join('')).toMatch(
    /^warning: site\.yml is missing or invalid, so runbook cannot tell whether .* quorum/,
  )
})
