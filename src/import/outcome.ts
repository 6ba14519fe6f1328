/** Describes how one line of the imported file was converted. */
export interface ImportReportEntry {
  /** The included file that the line belongs to. Absent for the file that the user imported. */
  readonly file?: string
  readonly line: number
  /** Path of the setting, such as 'spec.mke.version'. */
  readonly at: string
  /** 'carried': copied as is. 'changed': converted to another form. 'left': dropped, with the reason in `text`. */
  readonly became: 'carried' | 'changed' | 'left'
  readonly text: string
  readonly weight?: Importance
}

/**
 * How much a difference between the original and the converted playbook matters:
 * - 'differs': it may change the commands that run, or their hosts, user or values.
 * - 'section': a built-in playbook section, such as `swarm:`, would do the job better.
 * - 'detail': a module behaves differently in some cases.
 * - 'rare': the behaviour differs only on unusual hosts.
 * - 'none': no host is affected.
 */
export type Importance = 'differs' | 'section' | 'detail' | 'rare' | 'none'

export type Outcome = Pick<ImportReportEntry, 'became' | 'text' | 'weight'>

export const reportCopied = (text: string): Outcome => ({ became: 'carried', text })
export const reportChanged = (text: string): Outcome => ({ became: 'changed', text })
export const reportDropped = (text: string): Outcome => ({ became: 'left', text })
export const reportWithWeight = (weight: Importance, text: string): Outcome => ({
  ...reportChanged(text),
  weight,
})
