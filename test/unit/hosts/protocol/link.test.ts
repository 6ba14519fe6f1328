import { expect, test } from 'vitest'
import { type SshConnection, createHostLink } from '../../../../src/hosts/protocol/link.ts'
import { type Shell, ShellLost } from '../../../../src/hosts/protocol/shell.ts'
import { Unreachable } from '../../../../src/hosts/session.ts'
import { failure } from '../simulatorServers.ts'

test('a host that lets us in and then hangs until the line is given up is not said to have a bad network', async () => {
  let connections = 0
  const hangs = (): Promise<SshConnection> => {
    connections += 1
    return Promise.resolve({
      shell: () => Promise.reject(new ShellLost(false, '')),
      forward: () => Promise.reject(new Error('none')),
      closed: () => true,
      close: () => undefined,
    })
  }
  const link = createHostLink('m1', hangs, {
    reconnectSeconds: 0,
    refused: output => new Unreachable('m1', 'connect', `no shell: ${output}`, ''),
  })
  const error = await failure(link.use(() => Promise.resolve('never')))
  expect(error.message).toBe('no shell: it prints nothing after the login')
  expect(connections).toBe(2)
})

test('a host that has answered, and for a moment can start no shell, is asked again', async () => {
  const shell = { closed: () => false, close: () => undefined } as Shell
  const none = (): Promise<Shell> => Promise.reject(new ShellLost(false, 'sh: Cannot fork'))
  const opened = [() => Promise.resolve(shell), none, none, none, () => Promise.resolve(shell)]
  const connection: SshConnection = {
    shell: () => (opened.shift() ?? none)(),
    forward: () => Promise.reject(new Error('none')),
    closed: () => false,
    close: () => undefined,
  }
  const link = createHostLink('m1', () => Promise.resolve(connection), {
    reconnectSeconds: 20,
    refused: output => new Unreachable('m1', 'connect', `no shell: ${output}`, ''),
  })
  expect(await link.use(() => Promise.resolve('first'))).toBe('first')
  // Both at once, so that a further shell is wanted.
  const slow = link.use(() => new Promise(resolve => setTimeout(resolve, 3000, 'slow')))
  expect(await link.use(() => Promise.resolve('second'))).toBe('second')
  expect(await slow).toBe('slow')
})
