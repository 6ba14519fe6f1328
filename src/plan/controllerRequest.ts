/**
 * An HTTP request that is sent from the machine that runs runbook. A request from a host is an ordinary `exec` operation instead.
 * The type parameters stand for the types of the same name in `step.ts`.
 */
export interface ControllerRequest<Value, Command> {
  readonly request: {
    readonly method: string
    readonly url: Value
    readonly headers: { readonly [name: string]: Value }
    readonly body?: Value
    /** The HTTP statuses that mean success. If empty, any 2xx status does. */
    readonly statuses: readonly number[]
    /** True if the response body is a secret. It is then never shown, even if the request fails. */
    readonly hidesAnswer?: true
  }
  /** A command that saves the response body on the host, for the step's `register` key. It gets the body on standard input. */
  readonly register?: Command
  readonly isSentOnce?: true
  /** The host that records that the request was sent, and that stores the response. Defaults to the step's host. */
  readonly on?: string
  readonly timeoutSeconds: number
}
