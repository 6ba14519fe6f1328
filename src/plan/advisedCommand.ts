/** A runbook command that is suggested to the user, in structured form. `formatCommand` turns it into a command line. */
export interface AdvisedCommand {
  /** The command's words, such as 'apply' or 'backup create'. */
  readonly verb: string
  /** The argument that comes before the file name, such as a run id, an error code or the name of a recovery procedure. */
  readonly subject?: string | undefined
  readonly file?: string | undefined
  /** True to leave out the `--set` values with which the playbook was loaded. */
  readonly omitsSet?: boolean
  /** Flags by name, such as `dryRun`. `true` prints the flag alone; `false`, `undefined` and an empty list print nothing. */
  readonly flags?: { readonly [name: string]: string | number | boolean | readonly string[] | undefined }
}
