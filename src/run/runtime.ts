import type { Connect, Session } from '../hosts/session.ts'
import type { Fact } from '../plan/fact.ts'
import type { Digest, Host, HostName, Json, Step, StoreAddress } from '../plan/step.ts'
import type { ReportBadFile } from '../plan/stored.ts'
import type { CopyImages } from './images.ts'
import type { SendRequest } from './request.ts'
import type { Bytes, Store, StoreWatcher } from './store.ts'
import type { Redact } from './redact.ts'
import type { AnswerMemory } from './answerMemory.ts'

/** Source of time for a run. Simulated hosts use a virtual clock. */
export interface Clock {
  /** Milliseconds since the Unix epoch. */
  now(): number
  /** Milliseconds on a monotonic clock. May be omitted if `now` never jumps, as in simulations. */
  passedMs?(): number
  /** Waits `ms` milliseconds. Aborting `cancel` clears the timer, and the promise may then never resolve. */
  sleep(ms: number, cancel?: AbortSignal): Promise<void>
}

export function monotonicMs(clock: Pick<Clock, 'now' | 'passedMs'>): number {
  return clock.passedMs?.() ?? clock.now()
}

export interface FileRange {
  readonly file: string
  /** Checksum of the whole file at planning time. */
  readonly sha256: Digest
  readonly from: number
  readonly length: number
}

/** External dependencies of a run, injected so that they can be simulated. */
export interface Runtime {
  readonly hosts: { readonly [name: HostName]: Host }
  readonly run?: string
  /** If this run continues earlier runs, the id of the first of them. */
  readonly firstRun?: string | undefined
  /** Who has started the run, as `USER@MACHINE`, followed by the URL of the CI job if there is one. */
  readonly operator?: string
  /** The operator's answer to the current step's prompt, for use in that step's commands. */
  readonly answer?: Json | undefined
  readonly connect: Connect
  /** Lists the public keys, in base64, that this machine offers to a host. Returns undefined if it cannot tell. */
  readonly listLoginKeys?: (host: Host) => Promise<readonly string[] | undefined>
  readonly facts: ReadonlyMap<string, Fact>
  /** Resolves a secret reference. @throws Error that names the reference if it cannot be resolved */
  readonly secret: (reference: string) => string
  /** Reads a local file as text. @throws Error if the file is missing or has a different checksum */
  readonly file: (file: string, sha256: Digest) => string
  /** Streams a byte range of a large local file. @throws StoreError if the range cannot be read */
  readonly stream?: (range: FileRange) => Bytes
  /** Asks the operator. @throws Error if nobody answers, or if `cancel` is aborted */
  readonly ask: (
    question: string,
    answer: Json,
    cancel?: AbortSignal,
  ) => Promise<{ readonly by: string; readonly answer: Json }>
  readonly clock: Clock
  /**
   * Longest pause between two polls, if the host cannot notify us of changes to the polled state. Unset for simulated hosts,
   * whose pauses may keep growing because waiting costs nothing on a virtual clock.
   */
  readonly maxPollPauseMs?: number
  /** Cache of query results that `runbook repair` shares between its diagnosis and its plans. Unset for all other commands. */
  readonly memory?: AnswerMemory | undefined
  readonly redact: Redact
  readonly reportBadFile?: ReportBadFile
  /**
   * Returns the answer that the user gave to this step's prompt with `runbook resume --answer`. Each answer is returned only
   * once.
   */
  readonly takeGivenAnswer?: (
    step: string,
    question: string,
    schema: Json,
  ) => ReturnType<Runtime['ask']> | undefined
  /**
   * Resolves secret references such as `env:NAME`, so that the secrets are masked if a host prints them. Returns the references
   * that could not be resolved.
   */
  readonly maskSecretsAndListUnreadable?: (references: readonly string[]) => Promise<readonly string[]>
  /** True if a failed command's last lines of output show a temporary error, so that a retry may succeed. */
  readonly isTransientError?: (step: Step, lastLines: readonly string[]) => boolean
  /** Opens a backup store. Required for backup and restore steps. @throws StoreError if the store is unusable */
  readonly openStore?: (store: StoreAddress, sessions: Sessions, watcher?: StoreWatcher) => Store
  /** Saves a host's file in the controller's download folder, and returns its name there. @throws StoreError */
  readonly saveDownload?: (host: HostName, path: string, bytes: Bytes) => Promise<string>
  /** Copies images between registries. Required for steps that copy images. */
  readonly copyImages?: CopyImages
  /** Sends an HTTP request from the machine that runs runbook. Absent for read-only commands, such as `runbook plan`. */
  readonly sendRequest?: SendRequest
}

/** Pool with one session per host, opened on first use and kept for the whole run. */
export interface Sessions {
  /** @throws Unreachable */
  to(host: HostName): Promise<Session>
  closeAll(): Promise<void>
}

export function openSessions(hosts: Runtime['hosts'], connect: Connect): Sessions {
  const open = new Map<HostName, Promise<Session>>()
  return {
    to(name) {
      const existing = open.get(name)
      if (existing) return existing
      const host = hosts[name]
      if (!host) throw new Error(`there is no host named ${name}`)
      const session = connect(host)
      open.set(name, session)
      // Forget a failed connection, so that the next call tries again.
      session.catch(() => open.delete(name))
      return session
    },
    async closeAll() {
      await Promise.allSettled([...open.values()].map(async session => (await session).close()))
      open.clear()
    },
  }
}
