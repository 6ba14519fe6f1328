import { readSavedPlan, type SavedPlan, serializeSavedPlan } from '../../plan/saved.ts'
import { renderMarkdownWithinBudget } from '../../views/markdown.ts'
import { escapeMarkdown } from '../../views/markdownText.ts'
import { getPlanReport } from '../../workflow/review/planFile.ts'
import { type Forge, toUniqueIdentifier } from './forge.ts'

/** Characters of a comment that are kept free for the marker, the approval line and the findings. */
const RESERVED_CHARACTERS = 6000
const MAX_FINDINGS = 10
const MAX_FINDING_CHARACTERS = 200

/** Returns the hidden first line by which the comment for a playbook is found again. */
export function formatMarker(forge: Forge, saved: SavedPlan, identify = toUniqueIdentifier): string {
  const encode = (name: string): string => identify(name, name.replace(/[^\w./-]/g, '_'))
  const id = `runbook:plan v1 file=${encode(saved.playbook)} env=${encode(saved.plan.name)}`
  return forge.html ? `<!-- ${id} -->` : `[//]: # (${id})`
}

/** Adapts Markdown to what the forge renders and runs. */
export function adaptMarkdown(forge: Forge, text: string): string {
  if (forge.html) return forge.written?.(text) ?? text
  return text
    .replace(/^<details><summary>(.*)<\/summary>$/gm, '**$1**')
    .replace(/^<\/details>$/gm, '')
    .replace(/&(amp|lt|gt);/g, (_, name: string) => ({ amp: '&', lt: '\\<', gt: '\\>' })[name] ?? '')
}

/**
 * Renders the comment that reviewers approve. `apply` renders it again from its own plan and compares the texts, so
 * nobody can put another plan behind the text that reviewers read. The text therefore leaves out all that can change while
 * the digest stays: the age of the plan, durations of earlier runs, a rehearsal, and findings such as free disk space.
 */
export function renderApprovableComment(forge: Forge, saved: SavedPlan, fullCommit: string): string {
  // A saved plan has its keys sorted and a fresh one does not, which would show in the text.
  const { paces: _paces, rehearsed: _rehearsed, ...stable } = readSavedPlan(serializeSavedPlan(saved))
  const commit = fullCommit.slice(0, 12)
  const plan = renderMarkdownWithinBudget(
    getPlanReport({ ...stable, findings: [] }),
    { playbook: saved.playbook, commit },
    forge.commentBudget - RESERVED_CHARACTERS,
  )
  const approvalLine = `**Approving commit ${commit} approves the plan above:** \`${saved.digest}\``
  return `${formatMarker(forge, saved)}\n${adaptMarkdown(forge, `${plan.trimEnd()}\n\n${approvalLine}`)}`
}

/** Reads the commit and the digest that a comment claims to be about. */
export function readApprovalLine(
  body: string,
): { readonly commit: string; readonly digest: string } | undefined {
  const [, commit, digest] =
    /^\*\*Approving commit (\w+) approves the plan above:\*\* `(\w+)`/m.exec(body) ?? []
  return commit === undefined || digest === undefined ? undefined : { commit, digest }
}

/** True if a comment begins with the expected text. Forges may change line ends and trailing spaces. */
export function beginsWithText(body: string, expected: string): boolean {
  const normalize = (text: string): string => text.replace(/[ \t\r]+$/gm, '')
  return normalize(body).startsWith(normalize(expected))
}

/** Renders the warnings that follow an approvable comment. */
export function renderWarnings({ findings }: SavedPlan): string {
  const warnings = findings.map(({ finding }) => finding).filter(({ severity }) => severity === 'warning')
  if (warnings.length === 0) return ''
  const lines = warnings
    .slice(0, MAX_FINDINGS)
    .map(({ code, message }) => `- ${code}: ${escapeMarkdown(message.slice(0, MAX_FINDING_CHARACTERS))}`)
  return `\n\nWarnings at the time of planning (${warnings.length}):\n\n${lines.join('\n')}`
}
