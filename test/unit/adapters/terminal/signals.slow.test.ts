import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buildSync } from 'esbuild'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { type Interrupt, handleInterrupts } from '../../../../src/adapters/terminal/signals.ts'
import { hideEarlierSigintListeners } from '../../../support/ownSignals.ts'
import { reportMissing } from '../../../support/programs.ts'

hideEarlierSigintListeners()

/** Starts a program at a terminal of its own, closes that once the program has said something, and prints its exit code, or minus the signal. */
const CLOSED_TERMINAL = `
import os, pty, sys
pid, terminal = pty.fork()
if pid == 0:
    os.execv(sys.argv[1], sys.argv[1:])
os.read(terminal, 1)
os.close(terminal)
print(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
`
const hasPython = spawnSync('python3', ['-c', 'import os; os.waitstatus_to_exitcode']).status === 0
if (!hasPython) reportMissing('Python 3.9 or later')

let interrupt: Interrupt | undefined
afterEach(() => interrupt?.[Symbol.dispose]())

describe('handleInterrupts', () => {
  it('stops gently at the first signal, at once at the second, and not at all at SIGHUP', () => {
    const told: string[] = []
    interrupt = handleInterrupts(
      signal => told.push(`first ${signal}`),
      signal => told.push(`second ${signal}`),
    )
    process.emit('SIGHUP', 'SIGHUP')
    expect([told, interrupt.signal.aborted, interrupt.stoppedBy()]).toEqual([[], false, undefined])
    process.emit('SIGTERM', 'SIGTERM')
    expect([interrupt.signal.aborted, interrupt.stoppedBy()]).toEqual([true, 'SIGTERM'])
    process.emit('SIGINT', 'SIGINT')
    expect(told).toEqual(['first SIGTERM', 'second SIGINT'])
    expect(interrupt.stoppedBy()).toBe('SIGTERM')
  })

  it.each(['SIGINT', 'SIGTERM'] as const)(
    'counts %s once if a wrapper such as timeout passes it on',
    name => {
      const clock = vi.spyOn(performance, 'now').mockReturnValue(0)
      onTestFinished(() => clock.mockRestore())
      const stopAtOnce = vi.fn<() => void>()
      interrupt = handleInterrupts(() => {}, stopAtOnce)
      process.emit(name, name)
      clock.mockReturnValue(10)
      process.emit(name, name)
      expect(stopAtOnce).not.toHaveBeenCalled()
      clock.mockReturnValue(300)
      process.emit(name, name)
      expect(stopAtOnce).toHaveBeenCalledOnce()
    },
  )

  it('leaves no listener behind', () => {
    const before = process.listenerCount('SIGINT')
    handleInterrupts(
      () => {},
      () => {},
    )[Symbol.dispose]()
    expect(process.listenerCount('SIGINT')).toBe(before)
  })

  it.runIf(hasPython)(
    'lets a process whose terminal is closed come to its own end, which Node alone turns into a crash',
    () => {
      const folder = mkdtempSync(join(tmpdir(), 'runbook-signals-'))
      try {
        const program = join(folder, 'program.cjs')
        const contents = `
          import { handleInterrupts } from './src/adapters/terminal/signals.ts'
          handleInterrupts(() => {}, () => {})
          process.on('SIGHUP', () => process.exit(7))
          setTimeout(() => {}, 15_000)
          process.stdout.write('ready')`
        const stdin = { contents, resolveDir: join(import.meta.dirname, '../../../..') }
        buildSync({ stdin, bundle: true, platform: 'node', outfile: program })
        const ended = spawnSync('python3', ['-c', CLOSED_TERMINAL, process.execPath, program], {
          encoding: 'utf8',
        })
        expect(ended).toMatchObject({ stdout: '7\n', stderr: '' })
      } finally {
        rmSync(folder, { recursive: true })
      }
    },
  )
})
