import { readSavedPlan, type SavedPlan, serializeSavedPlan } from '../../plan/saved.ts'
import { renderMarkdownWithinBudget } from '../../views/markdown.ts'
import { escapeMarkdown } from '../../views/markdownText.ts'
import { getPlanReport } from '../../workflow/review/planFile.ts'
import { type Forge, toUniqueIdentifier } from './forge.ts'

/** Number of characters reserved in a comment for its hidden marker, the approval line and the findings. */
const RESERVED_CHARACTERS = 6000
const MAX_FINDINGS = 10
const MAX_FINDING_CHARACTERS = 200

/** Returns a comment's hidden first line, by which runbook later finds the comment for this playbook. */
export function formatMarker(forge: Forge, saved: SavedPlan, identify = toUniqueIdentifier): string {
  const encode = (name: string): string => identify(name, name.replace(/[^\w./-]/g, '_'))
  const id = `runbook:plan v1 file=${encode(saved.playbook)} env=${encode(saved.plan.name)}`
  return forge.html ? `<!-- ${id} -->` : `[//]: # (${id})`
}

/**
 * Adapts Markdown to the code hosting service: to the markup that it can render, and to text that it would run as
 * a command.
 */
export function adaptMarkdown(forge: Forge, text: string): string {
  if (forge.html) return forge.written?.(text) ?? text
  return text
    .replace(/^<details><summary>(.*)<\/summary>$/gm, '**$1**')
    .replace(/^<\/details>$/gm, '')
    .replace(/&(amp|lt|gt);/g, (_, name: string) => ({ amp: '&', lt: '\\<', gt: '\\>' })[name] ?? '')
}

/**
 * Renders the pull request comment that reviewers approve.
 * `apply` renders the comment again from its own plan and compares the two texts.
 * This proves that reviewers read the plan being applied.
 * The text must therefore be reproducible.
 * It omits the plan's age, durations of earlier runs, rehearsal results, and findings such as free disk space.
 */
export function renderApprovableComment(forge: Forge, saved: SavedPlan, fullCommit: string): string {
  // Normalize the key order, which differs between a saved plan and a fresh one and would change the rendered text.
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

/**
 * True if a comment begins with the expected text.
 * Ignores line ends and trailing spaces, which hosting services may change.
 */
export function beginsWithText(body: string, expected: string): boolean {
  const normalize = (text: string): string => text.replace(/[ \t\r]+$/gm, '')
  return normalize(body).startsWith(normalize(expected))
}

/** Renders the warnings that are appended to the plan in a pull request comment. */
export function renderWarnings({ findings }: SavedPlan): string {
  const warnings = findings.map(({ finding }) => finding).filter(({ severity }) => severity === 'warning')
  if (warnings.length === 0) return ''
  const lines = warnings
    .slice(0, MAX_FINDINGS)
    .map(({ code, message }) => `- ${code}: ${escapeMarkdown(message.slice(0, MAX_FINDING_CHARACTERS))}`)
  return `\n\nWarnings at the time of planning (${warnings.length}):\n\n${lines.join('\n')}`
}
