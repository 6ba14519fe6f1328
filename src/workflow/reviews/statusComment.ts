// Pull request comments that report a plan's status. The plan has its own comment, since editing it invalidates the reviews.
import type { Forge } from '../../adapters/forges/forge.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { escapeMarkdown, renderCodeBlock, renderInlineCode } from '../../views/markdownText.ts'
import { adaptMarkdownToForge, closeMarker, formatMarkerPrefix, keepCommentCurrent } from './comment.ts'
import { Unreachable } from '../../hosts/session.ts'
import type { Step } from '../../plan/step.ts'
import { MissingSecret } from '../../adapters/secrets/secrets.ts'
import { wrapText } from '../../views/layout.ts'

const MAX_REASON_CHARACTERS = 4000
/** We wrap long lines ourselves, because code hosting services do not wrap code blocks. */
const REASON_COLUMNS = 80

export interface Statement {
  /** One line of plain text, which is also the title of the check. */
  readonly headline: string
  /** Paragraphs of Markdown. */
  readonly details: readonly string[]
}

export function renderStatement(
  forge: Forge,
  marker: string,
  file: string,
  { headline, details }: Statement,
): string {
  const text = [`**${escapeMarkdown(`${file}: ${headline}`)}**`, ...details].join('\n\n')
  return `${marker}\n${adaptMarkdownToForge(forge, text)}`
}

/** Creates or updates the comment that shows the pull request's status. */
export function publishStatus(
  forge: Forge,
  pullNumber: string,
  file: string,
  statement: Statement,
  isWorthPosting: boolean,
): Promise<void> {
  const marker = closeMarker(forge, formatMarkerPrefix(forge, 'status', file).trimEnd())
  const body = renderStatement(forge, marker, file, statement)
  return keepCommentCurrent(forge, { marker, body, isWorthPosting }, pullNumber)
}

/**
 * Formats an error for a pull request comment.
 * Connection and secret errors are shortened, since they may quote a program's output.
 */
export function renderReason(error: CommandError): string {
  const { exit, message } = error
  const [firstLine = ''] = message.split('\n')
  const reason =
    error instanceof MissingSecret ? 'a secret is missing' : exit === 'unreachable' ? firstLine : message
  const lines = reason.slice(0, MAX_REASON_CHARACTERS).split('\n')
  return renderCodeBlock(
    'text',
    lines.flatMap(line => wrapText(line, REASON_COLUMNS, '    ')).join('\n'),
  ).join('\n')
}

export const renderCommit = (commit: string): string => renderInlineCode(commit.slice(0, 12))

/**
 * A `catch` handler that returns expected errors as values, so that they can be posted in a comment. Rethrows all other errors.
 */
export function keepCommandError(error: unknown): CommandError {
  if (error instanceof CommandError) return error
  if (error instanceof Unreachable) return new CommandError('unreachable', error.message, error.help)
  throw error
}

export const renderStepTitle = ({ title, host }: Step): string =>
  escapeMarkdown(title.split(/[\s,:]+/).includes(host) ? title : `${title} on ${host}`)
