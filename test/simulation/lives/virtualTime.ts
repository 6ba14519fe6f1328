import { Socket } from 'node:net'
import type { VirtualClock } from '../../../src/simulator/clock.ts'
import { makeFileCallsInstant } from './instantFiles.ts'

interface Timer {
  readonly atMs: number
  readonly fire: () => void
}

/** Shorter intervals only redraw the screen, and never fire here. */
const SHORTEST_INTERVAL_MS = 5_000

/** A command that takes longer than this counts as hanging. */
const LONGEST_COMMAND_MS = 24 * 3_600_000

/** A clock that stands still while the program computes, so that each life repeats exactly. */
export class VirtualTime implements VirtualClock {
  /** Called whenever the time has moved on. */
  onTick: (() => void) | undefined
  private nowMs = 0
  private timers: Timer[] = []

  now(): number {
    return this.nowMs
  }

  sleep(ms: number): Promise<void> {
    return new Promise(resolve => this.addTimer(ms, resolve))
  }

  /** True if nothing waits for the time to pass. */
  isIdle(): boolean {
    return this.timers.length === 0
  }

  reset(nowMs: number): void {
    this.nowMs = nowMs
    this.timers = []
    this.onTick = undefined
  }

  /** Fires timers in order until `work` has ended. @throws if the work never ends */
  async advanceUntil<T>(work: Promise<T>, limitMs = LONGEST_COMMAND_MS): Promise<T> {
    const state = { hasEnded: false }
    const end = (): void => void (state.hasEnded = true)
    work.then(end, end)
    const untilMs = this.nowMs + limitMs
    for (;;) {
      await new Promise(resolve => setImmediate(resolve))
      if (state.hasEnded) return work
      const timer = this.timers.shift()
      if (timer === undefined || timer.atMs > untilMs) throw new Error('the command never ends')
      this.nowMs = timer.atMs
      this.onTick?.()
      timer.fire()
    }
  }

  pass(ms: number): Promise<void> {
    return this.advanceUntil(this.sleep(ms), ms)
  }

  /** Puts the whole process on this clock, for heartbeats and time limits. Also turns off the network. */
  takeOverProcess(): void {
    const start = (fire: () => void, ms: number, repeats: boolean) => {
      const handle = {
        timer: undefined as Timer | undefined,
        unref: () => handle,
        [Symbol.dispose]: (): void => clear(handle),
      }
      const arm = (): void => {
        handle.timer = this.addTimer(ms, () => {
          if (repeats) arm()
          fire()
        })
      }
      if (!repeats || ms >= SHORTEST_INTERVAL_MS) arm()
      return handle
    }
    const clear = (handle?: { timer: Timer | undefined }): void => {
      this.timers = this.timers.filter(timer => timer !== handle?.timer)
    }
    Object.assign(globalThis, {
      setTimeout: (fire: () => void, ms = 0) => start(fire, ms, false),
      setInterval: (fire: () => void, ms = 0) => start(fire, ms, true),
      clearTimeout: clear,
      clearInterval: clear,
    })
    Date.now = performance.now = () => this.nowMs
    makeFileCallsInstant()
    Socket.prototype.connect = () => {
      throw new Error('a simulated life opens no network connection')
    }
  }

  private addTimer(ms: number, fire: () => void): Timer {
    const timer = { atMs: this.nowMs + Math.max(0, Math.round(ms)), fire }
    this.timers.splice(this.timers.findLastIndex(({ atMs }) => atMs <= timer.atMs) + 1, 0, timer)
    return timer
  }
}

export const time = new VirtualTime()
