import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import type { ShellChannel } from '../../../../src/hosts/protocol/shell.ts'
import { answerSudoPrompt } from '../../../../src/hosts/login/sudo.ts'
import { toy } from '../toySession.ts'
import { failure } from '../simulatorServers.ts'

test('a sudo that asks for something else than the password, or hangs, is not waited for without an end', async () => {
  const stderr = new PassThrough()
  const channel: ShellChannel = Object.assign(new PassThrough(), { stderr })
  const root = answerSudoPrompt(toy, channel, 'the secret', 50)
  stderr.write('Verification code: ')
  const error = await failure(root)
  expect(error.reason).toBe('sudo')
  expect(error.message).toContain('Verification code:')
  expect(error.message).not.toContain('the secret')
})
