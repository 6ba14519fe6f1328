import type { Event } from '../run/event.ts'

/** Displays the progress of a run. A view is passive: it only reacts to the run's events and to ten clock ticks per second. */
export interface View {
  show(event: Event): void
  /** Reports the current time in milliseconds since the epoch, from the same clock as the events' timestamps. */
  tick(nowMs: number): void
  showNotice(text: string): void
  /** Releases the terminal immediately, for a prompt or an abrupt exit. */
  suspend(): void
  /** Resumes drawing after the terminal was released. */
  resume(): void
  /** Leaves the last frame on screen and restores the terminal. Safe to call twice. */
  end(): Promise<void>
}
