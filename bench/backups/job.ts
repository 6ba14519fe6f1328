/** A command of runbook that the builds run in turns. */
export interface Job {
  readonly title: string
  readonly folder: string
  readonly words: readonly string[]
  readonly prepare?: () => void
  readonly isDone: (output: string) => boolean
}

export type Measure = (job: Job) => Promise<void>
