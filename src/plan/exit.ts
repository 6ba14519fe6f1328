/** A host's proof that a command without an exit code no longer runs. */
export interface Gone {
  /** Set if nothing that the command has started on the host runs either, as after a reboot: the uptime, or 0 if that is unknown. */
  readonly upSeconds?: number
}

/** The result of a command. `code` is undefined if the outcome is unknown, as after a lost connection. */
export interface Exit {
  readonly code: number | undefined
  readonly stdout: string
  readonly stderr: string
  /** The HTTP status of the failed request, if a shortcut answered in place of the command. */
  readonly httpStatus?: number
  /** True if the command timed out and was killed. Its exit code is then 124. */
  readonly timedOut?: true
  /** True if the user aborted the command. It was killed, so it has no exit code. */
  readonly aborted?: true
  readonly gone?: Gone
  /** True if the command had been aborted before runbook began to wait for it, for example by an earlier run. */
  readonly atOnce?: true
  /** True if runbook stopped waiting for a command that was still running long after its timeout. */
  readonly atWork?: true
  /** For a host query: the times at which it was sent and answered, by the clock of the machine that runs runbook. */
  readonly asking?: { readonly askedMs: number; readonly answeredMs: number }
}
