import type { Remark } from '../../playbook/draft.ts'

export type AddPlaybookComment = (path: Remark['path'], text: string) => void

export type PlaybookComments = ReturnType<typeof createPlaybookCommentCollector>

/** Collects the comments for a generated playbook: `todo` adds one that the user must act on, `note` one that only informs. */
export function createPlaybookCommentCollector() {
  const remarks: Remark[] = []
  const todo: AddPlaybookComment = (path, text) => void remarks.push({ path, text, todo: true })
  const note: AddPlaybookComment = (path, text) => void remarks.push({ path, text })
  return { remarks, todo, note }
}
