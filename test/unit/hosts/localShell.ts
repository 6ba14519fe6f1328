import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { joinStdio } from '../../../src/hosts/login/childStream.ts'
import type { ShellSetup } from '../../../src/hosts/protocol/calls.ts'
import type { HostLink } from '../../../src/hosts/protocol/link.ts'
import { createShellPool } from '../../../src/hosts/protocol/pool.ts'
import { openShell, type Shell, type ShellChannel } from '../../../src/hosts/protocol/shell.ts'
import { whyMissing } from '../../support/programs.ts'

/** The shells of this machine that can run the prelude: name and command. */
export const SHELLS: readonly (readonly [string, readonly string[]])[] = (
  [
    ['dash', ['/bin/dash']],
    ['bash', ['/bin/bash', '--posix']],
    ['busybox', ['/bin/busybox', 'sh']],
  ] as const
).filter(([, [path]]) => whyMissing(path) === undefined)

/** True for a shell that runs its own build of a program whatever PATH says, as that of busybox-static does. */
export function prefersOwnPrograms([file = 'sh', ...flags]: readonly string[]): boolean {
  return spawnSync(file, [...flags, '-c', 'PATH=/nowhere; command -v dd']).status === 0
}

export const NO_SPY = 'this shell ignores PATH, so no stand-in can see its calls of dd'

/** A channel to a shell on this machine, as sshd would give it: pipes, no terminal, a session of its own. */
function spawnShell(command: readonly string[]): {
  readonly channel: ShellChannel
  readonly child: ChildProcess
} {
  const [file = 'sh', ...args] = command
  const child = spawn(file, args, { stdio: 'pipe', detached: true })
  const channel = Object.assign(joinStdio(child), { stderr: child.stderr }) as ShellChannel
  channel.on('close', () => {
    child.stdin.destroy()
    child.stdout.destroy()
    child.stderr.destroy()
  })
  return { channel, child }
}

/** A link whose shells are processes of this machine. `lose()` cuts all of them, as a dead connection does. */
export function localLink(
  command: readonly string[],
  setup: ShellSetup = {},
): HostLink & { lose(): void; readonly pids: () => number[] } {
  const open = new Set<ShellChannel>()
  const children: ChildProcess[] = []
  const shell = (): Promise<Shell> => {
    const { channel, child } = spawnShell(command)
    open.add(channel)
    children.push(child)
    return Promise.resolve(openShell(channel, '00112233445566778899aabbccddeeff', setup))
  }
  const pool = createShellPool(shell)
  const lose = (): void => {
    for (const channel of open) channel.destroy()
    open.clear()
  }
  const use: HostLink['use'] = async task => {
    for (;;) {
      try {
        return await pool.use(found => task(found, pool, () => undefined))
      } catch (error) {
        if (!(error instanceof Error) || error.name !== 'ShellLost') throw error
      }
    }
  }
  return {
    use,
    connection: () => Promise.reject(new Error('there is no connection')),
    lose,
    idle: () => pool.idle(),
    close: lose,
    pids: () => children.flatMap(child => child.pid ?? []),
  }
}
