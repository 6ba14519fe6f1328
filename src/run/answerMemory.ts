// The hosts' answers during one look of a `repair`. Its diagnosis, its forecasts and the plan of its stage share them.
// The look ends before the hosts are locked, so that the lock and the steps ask anew.
import type { LeaseStatus } from '../hosts/agent/lease.ts'
import type { Exit } from '../plan/exit.ts'
import type { HostName, Json } from '../plan/step.ts'

/** Finding out that a machine or an export is silent takes a whole time limit, so that is remembered beyond a look, for this long. */
const SILENCE_VALID_MS = 20_000

interface Look {
  readonly answers: Map<string, Json>
  /** The results by host and command. Several queries may share a command, and one that has failed has no answer. */
  readonly exits: Map<string, Exit>
  /** The state of each host's lock when it was first asked. */
  readonly leases: Map<HostName, LeaseStatus>
}

export class AnswerMemory {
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

  /** Undefined between two looks. */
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

  /** Returns the answer of `ask`, or of an earlier call that is still waiting or has met silence. */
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
