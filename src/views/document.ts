// A format-independent model of a human-readable report, with renderers for Markdown and HTML. It is used for the reports of runs
// and of disaster-recovery drills. The renderers escape all text, so callers pass it unescaped.
import { escapeMarkdown, renderCodeBlock } from './markdownText.ts'
import { escapeMarkup, renderHtmlPage, renderHtmlTable, renderMarkdownTable } from './markup.ts'

/** A table cell, as unescaped text. In HTML, `passed` sets the colour and `detail` is appended. Markdown ignores both. */
export type Cell =
  | string
  | { readonly text: string; readonly passed?: boolean | null; readonly detail?: string | undefined }

export interface Table {
  readonly head: readonly string[]
  readonly rows: readonly (readonly Cell[])[]
}

/** A paragraph, a list, a table, or lines of output. */
export type Block =
  | string
  | { readonly items: readonly string[] }
  | Table
  | { readonly lines: readonly string[] }

export interface Section {
  readonly title: string
  /** Raw HTML or SVG that the HTML report shows at the top of this section. It is inserted without escaping. */
  readonly picture?: string
  readonly blocks: readonly Block[]
}

export interface ReportDocument {
  readonly title: string
  readonly result: string
  /** Sets the colour of `result`: green for true, red for false, the warning colour for null, and no colour for undefined. */
  readonly passed: boolean | null | undefined
  readonly introduction: readonly string[]
  readonly sections: readonly Section[]
}

export const section = (title: string, ...blocks: readonly Block[]): Section => ({ title, blocks })
export const formatTime = (at: string): string => at.slice(11, 19)
export const formatDateAndTime = (at: string): string => `${at.slice(0, 10)} ${formatTime(at)}`

/** Leaves out the columns that are empty in every row. */
export function table(head: Table['head'], rows: Table['rows']): Table {
  const isUsed = (_: unknown, column: number): boolean => rows.some(row => row[column] !== '')
  return rows.length === 0
    ? { head, rows }
    : { head: head.filter(isUsed), rows: rows.map(row => row.filter(isUsed)) }
}

export function renderDocumentMarkdown({ title, result, introduction, sections }: ReportDocument): string {
  const parts = [
    `# ${escapeMarkdown(title)}`,
    `**${escapeMarkdown(result)}**`,
    ...introduction.map(renderMarkdownBlock),
    ...sections
      .filter(({ blocks }) => blocks.length > 0)
      .flatMap(one => [`## ${escapeMarkdown(one.title)}`, ...one.blocks.map(renderMarkdownBlock)]),
  ]
  return `${parts.join('\n\n')}\n`
}

/** Escapes a paragraph for Markdown. A leading "-" or "1." would start a list, and leading spaces would start a code block. */
const escapeParagraph = (text: string): string =>
  escapeMarkdown(text.trimStart()).replace(/^(\d+(?=[.)](?: |$))|(?=[-+]))/, '$1\\')

function renderMarkdownBlock(block: Block): string {
  if (typeof block === 'string') return escapeParagraph(block)
  if ('items' in block) return block.items.map(item => `- ${escapeParagraph(item)}`).join('\n')
  if ('lines' in block) return renderCodeBlock('text', block.lines.join('\n')).join('\n')
  const rows = block.rows.map(row =>
    row.map(cell => escapeMarkdown(typeof cell === 'string' ? cell : cell.text)),
  )
  return renderMarkdownTable(block.head, rows).join('\n')
}

/** Renders a self-contained page without scripts or external resources, styled for light, dark and print. */
export function renderDocumentHtml(document: ReportDocument, styleOfPictures = ''): string {
  const { title, result, passed, introduction } = document
  const sections = document.sections.flatMap(({ title: heading, picture = '', blocks }) => {
    const content = picture + blocks.map(renderHtmlBlock).join('')
    return content === '' ? [] : `<section><h2>${escapeMarkup(heading)}</h2>${content}</section>`
  })
  const body = `<header>
<h1>${escapeMarkup(title)}</h1>
<p class="result ${passed === undefined ? 'plain' : toCssClass(passed)}">${escapeMarkup(result)}</p>
${introduction.map(renderHtmlBlock).join('')}
</header>
<main>${sections.join('\n')}</main>`
  return renderHtmlPage(escapeMarkup(`${title}: ${result}`), STYLE + styleOfPictures, body)
}

const STYLE = `
:root{color-scheme:light dark;--ink:#1c2024;--dim:#5b636b;--page:#fff;--panel:#f4f6f8;--line:#cfd6dd;--bad:#b42318;--warn:#8f5000;--good:#176b3a;--move:#2f6fb0}
@media (prefers-color-scheme:dark){:root{--ink:#e8eaed;--dim:#a3abb3;--page:#14171a;--panel:#1f2428;--line:#3a4249;--bad:#ff8d80;--warn:#f0b35a;--good:#74d69b;--move:#7db5ec}}
body{font:15px/1.5 system-ui,sans-serif;color:var(--ink);background:var(--page);max-width:62rem;margin:0 auto;padding:1.5rem}
h1{font-size:1.5rem;margin:0}h2{font-size:1.1rem;margin:1.8rem 0 .5rem}code{font:13px/1.45 ui-monospace,monospace;overflow-wrap:anywhere}
.result{font-size:1.15rem;font-weight:600;margin:.4rem 0}.good{color:var(--good)}.bad{color:var(--bad)}.warn{color:var(--warn)}
pre{font:13px/1.45 ui-monospace,monospace;background:var(--panel);padding:.5rem .7rem;margin:0 0 .8rem;white-space:pre-wrap;overflow-wrap:anywhere}p:has(+pre){margin-bottom:.2rem}td{overflow-wrap:break-word}
.legend{color:var(--dim);font-size:13px;margin:0}ul{margin:.3rem 0;padding-left:1.3rem}.scroll{overflow-x:auto}table{border-collapse:collapse;margin:.3rem 0}th,td{border:1px solid var(--line);padding:.25rem .6rem;text-align:left;vertical-align:top}th{background:var(--panel)}
@media (max-width:40rem){body{padding:1rem}table:has(td+td+td+td){min-width:44rem}}
@media print{:root{color-scheme:light;--ink:#000;--dim:#444;--page:#fff;--panel:#f4f6f8;--line:#999;--bad:#b42318;--warn:#8f5000;--good:#176b3a;--move:#2f6fb0}
body{max-width:none;padding:0;font-size:10.5pt;-webkit-print-color-adjust:exact;print-color-adjust:exact}svg,tr{break-inside:avoid}h2{break-after:avoid}.scroll{overflow:visible}@page{margin:14mm}}`

const toCssClass = (passed: boolean | null): string => (passed === null ? 'warn' : passed ? 'good' : 'bad')

function renderHtmlBlock(block: Block): string {
  if (typeof block === 'string') return `<p>${escapeMarkup(block)}</p>`
  if ('items' in block)
    return `<ul>${block.items.map(item => `<li>${escapeMarkup(item)}</li>`).join('')}</ul>`
  if ('lines' in block) return `<pre>${escapeMarkup(block.lines.join('\n'))}</pre>`
  const rows = block.rows.map(row => row.map(renderCell))
  return rows.length === 0 ? '' : renderHtmlTable(block.head, rows)
}

function renderCell(cell: Cell): string {
  if (typeof cell === 'string') return keepDurationOnOneLine(escapeMarkup(cell))
  const text = escapeMarkup(cell.detail === undefined ? cell.text : `${cell.text}: ${cell.detail}`)
  return cell.passed === undefined ? text : `<strong class="${toCssClass(cell.passed)}">${text}</strong>`
}

function keepDurationOnOneLine(cell: string): string {
  return /^\d+[dhms]( \d+[dhms])+$/.test(cell) ? cell.replaceAll(' ', '&nbsp;') : cell
}
