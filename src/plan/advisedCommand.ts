/** A command line that runbook advises. It stays data until `formatCommand` prints it. */
export interface AdvisedCommand {
  /** The command's words, such as 'apply' or 'backup create'. */
  readonly verb: string
  /** The recipe, run or code that the command is about. It stands before the file. */
  readonly subject?: string | undefined
  readonly file?: string | undefined
  /** True to leave out the `--set` values with which the playbook was loaded. */
  readonly omitsSet?: boolean
  /** Flags by name, such as `dryRun`. `true` prints the flag alone; `false`, `undefined` and an empty list print nothing. */
  readonly flags?: { readonly [name: string]: string | number | boolean | readonly string[] | undefined }
}
