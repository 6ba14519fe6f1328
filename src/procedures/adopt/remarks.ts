import type { Remark } from '../../playbook/draft.ts'

export type AddPlaybookComment = (path: Remark['path'], text: string) => void

/** Collects the comments for a generated playbook: `todo` adds one that the user must act on, `note` one that only informs. */
export function createPlaybookCommentCollector() {
  const remarks: Remark[] = []
  const addTodo: AddPlaybookComment = (path, text) => void remarks.push({ path, text, todo: true })
  const addNote: AddPlaybookComment = (path, text) => void remarks.push({ path, text })
  return { remarks, todo: addTodo, note: addNote }
}
