import { nameWithInventory } from '../../adapters/terminal/inventoryFlag.ts'
import { readSavedPlan, type SavedPlan, serializeSavedPlan } from '../../plan/saved.ts'
import { renderMarkdownWithinBudget, type MarkdownOptions } from '../../views/markdown.ts'
import { escapeMarkdown } from '../../views/markdownText.ts'
import { getPlanReport } from '../plans/planFile.ts'
import { type Forge, toUniqueIdentifier, Unanswered } from '../../adapters/forges/forge.ts'

/** Characters of a pull request comment that are reserved for text other than the plan. */
const RESERVED_CHARACTERS = 6000
const MAX_FINDINGS = 10
const MAX_FINDING_CHARACTERS = 200

export type CommentKind = 'plan' | 'warnings' | 'status' | 'outcome'

const encodeName = (name: string): string => toUniqueIdentifier(name, name.replace(/[^\w./-]/g, '_'))

/** Names the playbook and inventory of a plan. Each such pair has its own comments and checks. */
export const nameSubjectOfPlan = ({ playbook, plan }: SavedPlan): string =>
  nameWithInventory(playbook, plan.inventory)

/** Returns the start of a comment's hidden first line. This prefix finds the comment even if the playbook cannot be read. */
export function formatMarkerPrefix(forge: Forge, kind: CommentKind, file: string): string {
  return `${forge.rendersHtml ? '<!-- ' : '[//]: # ('}runbook:${kind} v1 file=${encodeName(file)} `
}

export const closeMarker = (forge: Forge, text: string): string =>
  `${text}${forge.rendersHtml ? ' -->' : ')'}`

/** Returns a comment's hidden first line, by which runbook later finds the comment for this playbook. */
export function formatHiddenCommentMarker(
  forge: Forge,
  saved: SavedPlan,
  kind: CommentKind = 'plan',
): string {
  const prefix = formatMarkerPrefix(forge, kind, nameSubjectOfPlan(saved))
  return closeMarker(forge, `${prefix}env=${encodeName(saved.plan.name)}`)
}

/** Rewrites Markdown for a code hosting service: removes HTML that it cannot render, and escapes its slash commands. */
export function adaptMarkdownToForge(forge: Forge, text: string): string {
  if (forge.rendersHtml) return forge.escapeCommands?.(text) ?? text
  return text
    .replace(/^<details><summary>(.*)<\/summary>$/gm, '**$1**')
    .replace(/^<\/details>$/gm, '')
    .replace(/&(amp|lt|gt);/g, (_, name: string) => ({ amp: '&', lt: '\\<', gt: '\\>' })[name] ?? '')
}

/**
 * Renders a plan as the pull request comment that reviewers approve.
 * The text must be reproducible (no timings or warnings). `runbook apply` renders it again to verify what the reviewers saw.
 * @param fullCommit the commit to name in the comment. Without it, a push changes the comment only if the plan changes.
 */
export function renderApprovableComment(forge: Forge, saved: SavedPlan, fullCommit?: string): string {
  // Serialize and re-read the plan, so that its key order, and thus the rendered text, is always the same.
  const {
    paces: _paces,
    rehearsed: _rehearsed,
    ...reproduciblePlan
  } = readSavedPlan(serializeSavedPlan(saved))
  const commit = fullCommit?.slice(0, 12)
  const planMarkdown = renderMarkdownWithinBudget(
    getPlanReport({ ...reproduciblePlan, findings: [] }),
    { playbook: saved.playbook, ...(commit && { commit }), withoutPicture: !forge.rendersMermaid },
    forge.commentBudget - RESERVED_CHARACTERS,
  )
  const subject = commit === undefined ? 'this pull request' : `commit ${commit}`
  const approvalLine = `**Approving ${subject} approves the plan above:** \`${saved.digest}\``
  return `${formatHiddenCommentMarker(forge, saved)}\n${adaptMarkdownToForge(forge, `${planMarkdown.trimEnd()}\n\n${approvalLine}`)}`
}

/**
 * Parses the "Approving … approves the plan above" line of a pull request comment.
 * Comments from `runbook ci review` name no commit, because their approvals stay valid for as long as the plan stays the same.
 */
export function readApprovalLine(
  body: string,
): { readonly commit: string | undefined; readonly digest: string } | undefined {
  const [, commit, digest] =
    /^\*\*Approving (?:commit (\w+)|this pull request) approves the plan above:\*\* `(\w+)`/m.exec(body) ?? []
  return digest === undefined ? undefined : { commit, digest }
}

/** Code hosting services may change the whitespace at the end of lines. */
const normalize = (text: string): string => text.replace(/[ \t\r]+$/gm, '').trimEnd()

/** True if a comment shows this plan and nothing else. */
export function isCommentOfPlan(forge: Forge, body: string, saved: SavedPlan, commit?: string): boolean {
  return normalize(renderApprovableComment(forge, saved, commit)) === normalize(body)
}

/** Renders a plan's warnings as a separate pull request comment, because they can change while the plan stays the same. */
export function renderWarningsComment(forge: Forge, saved: SavedPlan, commit: string): string {
  const subject = `The plan of ${escapeMarkdown(nameSubjectOfPlan(saved))} at commit ${commit.slice(0, 12)}`
  const text = hasWarnings(saved)
    ? `**${subject}**${renderPlanWarnings(saved)}`
    : `${subject} has no warnings.`
  return `${formatHiddenCommentMarker(forge, saved, 'warnings')}\n${adaptMarkdownToForge(forge, text)}`
}

export function hasWarnings({ findings }: SavedPlan): boolean {
  return findings.some(({ finding }) => finding.severity === 'warning')
}

export function renderPlanWarnings({ findings }: SavedPlan): string {
  const warnings = findings.map(({ finding }) => finding).filter(({ severity }) => severity === 'warning')
  if (warnings.length === 0) return ''
  const lines = warnings
    .slice(0, MAX_FINDINGS)
    .map(({ code, message }) => `- ${code}: ${escapeMarkdown(message.slice(0, MAX_FINDING_CHARACTERS))}`)
  return `\n\nWarnings at the time of planning (${warnings.length}):\n\n${lines.join('\n')}`
}

/** Renders a pull request comment for a plan that cannot be approved, for example because it breaks a safety rule. */
export function renderPlainComment(forge: Forge, saved: SavedPlan, options: MarkdownOptions): string {
  const marker = formatHiddenCommentMarker(forge, saved)
  const budget = forge.commentBudget - marker.length - 1
  const report = getPlanReport(saved)
  const markdown = renderMarkdownWithinBudget(
    report,
    { ...options, withoutPicture: !forge.rendersMermaid },
    budget,
  )
  return `${marker}\n${adaptMarkdownToForge(forge, markdown)}`
}

/** Posts a comment. If the outcome is unknown, checks whether the comment exists before retrying, to avoid a duplicate. */
export async function postCommentWithoutDuplicate(
  forge: Forge,
  marker: string,
  body: string,
  pullNumber?: string,
): Promise<void> {
  try {
    await forge.create(body, pullNumber)
  } catch (error) {
    if (!(error instanceof Unanswered)) throw error
    if ((await forge.find(marker, pullNumber)) === undefined) await forge.create(body, pullNumber)
  }
}

/** Updates a comment to this text, unless it already has that text. Creates a missing comment only if `isWorthPosting`. */
export async function keepCommentCurrent(
  forge: Forge,
  {
    marker,
    body,
    isWorthPosting,
  }: { readonly marker: string; readonly body: string; readonly isWorthPosting: boolean },
  pullNumber?: string,
): Promise<void> {
  const existing = await forge.find(marker, pullNumber)
  if (existing === undefined) {
    if (isWorthPosting) await postCommentWithoutDuplicate(forge, marker, body, pullNumber)
  } else if (normalize(existing.body) !== normalize(body)) await forge.update(existing, body, pullNumber)
}
