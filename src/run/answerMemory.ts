// `runbook repair` works in rounds. Each round inspects the hosts (a "look"), diagnoses the problem and plans a fix. This file
// caches the query results during one inspection. The cache is dropped before the hosts are locked, so the steps get fresh
// results.
import type { LeaseStatus } from '../hosts/agent/lease.ts'
import type { Exit } from '../plan/exit.ts'
import type { HostName, Json } from '../plan/step.ts'

/**
 * How long we remember that a machine or network share did not respond.
 * This outlasts the other cached results, because asking again would take a full timeout.
 */
const SILENCE_VALID_MS = 20_000

interface Look {
  readonly answers: Map<string, Json>
  /**
   * The raw result of each command, by host and command line. The parsed `answers` are not enough, because several queries can
   * share one command, and a failed command has no parsed answer.
   */
  readonly exits: Map<string, Exit>
  /** The state of each host's lock, as first read during this inspection of the hosts. */
  readonly leases: Map<HostName, LeaseStatus>
}

export class AnswerMemory {
  /** The addresses to which a TCP connection has timed out. We still try them each time, but with a shorter timeout. */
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

  /** The results cached since `beginLook()`, or undefined after `endLook()`. */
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

  /**
   * Calls `ask` to contact a server. If a recent call with the same key found the server unresponsive, returns that result
   * instead, to avoid another timeout. If that earlier call is still in progress, waits for it first.
   */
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
