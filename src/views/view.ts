import type { Step, StepId } from '../plan/step.ts'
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

/** The numbers and titles by which a view of a run names the steps. */
export interface StepLabels {
  readonly numbered?: readonly StepId[] | undefined
  /** Returns the step's title at this moment of the run. The title of a loop names its items. */
  getTitle(step: Step): string
}

export const PLAIN_LABELS: StepLabels = { getTitle: ({ title }) => title }
