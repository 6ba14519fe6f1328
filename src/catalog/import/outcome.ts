/** Describes how one line of the imported file was converted. */
export interface Said {
  /** Undefined for the main file being imported. */
  readonly file?: string
  readonly line: number
  /** Path of the setting, such as 'spec.mke.version'. */
  readonly at: string
  /** 'carried': copied as is. 'changed': converted to another form. 'left': dropped, with the reason in `text`. */
  readonly became: 'carried' | 'changed' | 'left'
  readonly text: string
}

/** A report entry without its source position. */
export type Outcome = Pick<Said, 'became' | 'text'>

export const carried = (text: string): Outcome => ({ became: 'carried', text })
export const changed = (text: string): Outcome => ({ became: 'changed', text })
export const left = (text: string): Outcome => ({ became: 'left', text })
