/** An operation that waits for checks to pass, or for a fixed time. `Check` stands for the type of that name in `step.ts`. */

export interface Wait<Check> {
  readonly await: readonly Check[]
  readonly withinSeconds: number
  /** The wait ends as soon as one of its checks passes. */
  readonly anyOne?: true
  /** True for a plain sleep, which has no checks and always lasts `withinSeconds`. */
  readonly isTimed?: true
}

export interface Prompt<Check, Value, Schema> {
  readonly ask: string
  /** A JSON schema for the user's reply. The reply `false` stops the step. */
  readonly answer: Schema
  /** The prompt text including values that are resolved during the run. `ask` is the same text with placeholders. */
  readonly shows?: Value
  /** One prompt can cover several hosts. If the text may differ between them, this holds the text for each additional host. */
  readonly showsByHost?: { readonly [host: string]: Value }
  /** For a prompt about several hosts: one check per host. A host whose check passes is left out of the prompt. */
  readonly leavesOutIf?: readonly Check[]
}
