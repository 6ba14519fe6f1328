// Caches the hosts' answers during one inspection ("look") of a `repair`, for its diagnosis, its forecasts and its next plan.
// The inspection ends before the hosts are locked, so that locking and the steps use fresh answers.
import type { LeaseStatus } from '../hosts/agent/lease.ts'
import type { Exit } from '../plan/exit.ts'
import type { HostName, Json } from '../plan/step.ts'

/** How long an unresponsive machine or export is remembered, even across inspections. Detecting one costs a full timeout. */
const SILENCE_VALID_MS = 20_000

interface Look {
  readonly answers: Map<string, Json>
  /** Command results by host and command. Separate from `answers`: queries may share a command, and a failed one has no answer. */
  readonly exits: Map<string, Exit>
  /** The state of each host's lock when it was first asked. */
  readonly leases: Map<HostName, LeaseStatus>
}

export class AnswerMemory {
  /** The addresses that have accepted no connection. They are still asked in each inspection, but get less time. */
  readonly silentAddresses = new Set<string>()
  #look: Look | undefined
  readonly #silences = new Map<string, { readonly answer: unknown; readonly untilMs: number }>()
  readonly #nowMs: () => number

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  beginLook(): void {
    this.#look = { answers: new Map(), exits: new Map(), leases: new Map() }
  }

  endLook(): void {
    this.#look = undefined
  }

  forgetSilences(): void {
    this.#silences.clear()
  }

  /** The cache of the current inspection. Undefined between inspections. */
  get look(): Omit<Look, 'answers'> | undefined {
    return this.#look
  }

  recall(key: string): Json | undefined {
    if (!this.#look) return undefined
    return this.#look.answers.has(key) ? this.#look.answers.get(key) : this.recallSilence(key)
  }

  recallSilence(key: string): Json | undefined {
    const { answer, untilMs = 0 } = this.#silences.get(key) ?? {}
    return this.#nowMs() < untilMs ? (answer as Json) : undefined
  }

  note(key: string, answer: Json, isSilence: boolean): void {
    this.#look?.answers.set(key, answer)
    if (this.#look && isSilence) this.#noteSilence(key, answer)
  }

  /** Calls `ask`, unless a recent call with this key found the target unresponsive. Waits for a call that is still pending. */
  async askOnce<Answer extends { readonly isSilent: boolean }>(key: string, ask: () => Promise<Answer>) {
    const earlier = await (this.recallSilence(key) as Promise<Answer> | undefined)?.catch(() => undefined)
    if (earlier?.isSilent) return earlier
    const answer = ask()
    this.#noteSilence(key, answer)
    return answer
  }

  #noteSilence(key: string, answer: unknown): void {
    this.#silences.set(key, { answer, untilMs: this.#nowMs() + SILENCE_VALID_MS })
  }
}
