import type { DrillEvent } from '../../run/drillEvent.ts'
import type { Event } from '../../run/event.ts'
import type { DrillContext } from './context.ts'
import { computeDrillState } from './state.ts'
import type { DrillMonitor } from './watch.ts'

/** Records the events of a running drill, and ends the drill early on an abort or an unexpected error. */
export class DrillRecorder {
  readonly events: Event[]
  abortReason: string | undefined
  /** The first unexpected error, such as a journal that cannot be written. Nothing is recorded after it. */
  fatal: { readonly error: unknown } | undefined
  monitor: DrillMonitor | undefined
  isInjectingFault = false
  /** True once the operator has cancelled the drill with `runbook drill stop`, which forbids further faults. */
  #isCalledOff = false
  readonly #ending = new AbortController()
  readonly #setup: DrillContext

  constructor(setup: DrillContext) {
    this.#setup = setup
    this.events = [...setup.past]
  }

  /** Fires when the drill is aborted or has failed unexpectedly. */
  get signal(): AbortSignal {
    return this.#ending.signal
  }

  readonly state = () => computeDrillState(this.events)

  readonly emit = (event: Event): void => {
    this.events.push(event)
    this.#setup.emit(event)
  }

  readonly record = (event: DrillEvent): void => {
    if (this.fatal) return
    const { clock, redact } = this.#setup.runtime
    try {
      this.emit(redact.event({ at: new Date(clock.now()).toISOString(), ...event }))
      this.monitor?.trackEvent(event, clock.now())
      if (event.kind === 'fault' && event.by === 'stop') this.#isCalledOff = true
      if (this.#isCalledOff && this.isInjectingFault) this.abort('`drill stop` was called')
    } catch (error) {
      this.fail(error)
    }
  }

  readonly fail = (error: unknown): void => {
    this.fatal ??= { error }
    this.#ending.abort()
  }

  abort(rule: string, detail = ''): void {
    if (this.abortReason !== undefined || this.signal.aborted) return
    this.abortReason = rule
    this.record({ kind: 'aborted', rule, detail })
    this.#ending.abort()
  }
}
