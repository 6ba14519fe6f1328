import type { Remark } from '../../playbook/draft.ts'

export type AddRemark = (path: Remark['path'], text: string) => void

/** Collects the comments for a generated playbook: `todo` adds one that the user must act on, `note` one that only informs. */
export function collectRemarks() {
  const remarks: Remark[] = []
  const todo: AddRemark = (path, text) => void remarks.push({ path, text, todo: true })
  const note: AddRemark = (path, text) => void remarks.push({ path, text })
  return { remarks, todo, note }
}
