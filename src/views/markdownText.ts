import { escapeToOneLine } from '../plan/visible.ts'

export function renderCollapsible(summary: string, body: readonly string[]): readonly string[] {
  return [`<details><summary>${summary}</summary>`, '', ...body, '', '</details>']
}

const longestBacktickRun = (content: string): number =>
  Math.max(0, ...[...content.matchAll(/`+/g)].map(match => match[0].length))

/** Returns a code fence longer than any run of backticks in the content, so the content cannot close it. */
export function chooseFence(content: string): string {
  return '`'.repeat(Math.max(3, longestBacktickRun(content) + 1))
}

export function renderCodeBlock(language: string, body: string): readonly string[] {
  const ticks = chooseFence(body)
  return [`${ticks}${language}`, body, ticks]
}

export function renderInlineCode(content: string): string {
  const line = escapeToOneLine(content)
  const longest = longestBacktickRun(line)
  const ticks = '`'.repeat(longest + 1)
  return longest === 0 ? `${ticks}${line}${ticks}` : `${ticks} ${line} ${ticks}`
}

/** Prevents text from creating links, HTML tags or @mentions. A zero-width space after each @ defuses mentions. */
export function escapeMarkdown(content: string): string {
  return content
    .replace(/[\r\n]+/g, ' ')
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replace(/[\\`*_[\]|#!~]/g, '\\$&')
    .replaceAll('@', '@&#8203;')
}

export function renderOmittedCount(omitted: number): readonly string[] {
  return omitted > 0 ? ['', `... and ${omitted} more.`] : []
}
