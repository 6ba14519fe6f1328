/** Describes a command that has ended without leaving an exit code, as confirmed by the host. */
export interface Gone {
  /** The host's uptime, or 0 if unknown. Set only if the command's child processes have ended too, as after a reboot. */
  readonly upSeconds?: number
}

/** The result of a command. `code` is undefined if the outcome is unknown, as after a lost connection. */
export interface Exit {
  readonly code: number | undefined
  readonly stdout: string
  readonly stderr: string
  /** If the query was answered by an HTTP request instead of its command, and that request failed: the HTTP status. */
  readonly httpStatus?: number
  /** True if the command timed out and was killed. Its exit code is then 124. */
  readonly timedOut?: true
  /** True if the user aborted the command. It was killed, so it has no exit code. */
  readonly aborted?: true
  readonly gone?: Gone
  /** True if the command had been aborted before we started to wait for it, possibly by an earlier run. */
  readonly atOnce?: true
  /** True if runbook stopped waiting for a command that was still running long after its timeout. */
  readonly atWork?: true
  /** For a host query: the times at which it was sent and answered, by the clock of the machine that runs runbook. */
  readonly asking?: { readonly askedMs: number; readonly answeredMs: number }
}
