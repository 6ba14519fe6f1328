import type { Event } from '../run/event.ts'

/**
 * Displays a run while it executes. A view receives events in order and a clock tick about ten times per second. It is
 * passive: it schedules nothing, handles no signals and reads no clock.
 */
export interface View {
  show(event: Event): void
  /** @param nowMs milliseconds since the epoch, from the same clock as `event.at` */
  tick(nowMs: number): void
  say(text: string): void
  /** Releases the terminal immediately, for a prompt or an abrupt exit. */
  drop(): void
  /** Takes over the terminal again after `drop`. */
  take(): void
  /** Leaves the last frame on screen and restores the terminal. Safe to call twice. */
  end(): Promise<void>
}
