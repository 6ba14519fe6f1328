type Cells = readonly string[]

/** Escapes text for an HTML or XML element, or for a double-quoted attribute. */
export function escapeMarkup(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;')
}

/** Renders an HTML table that can be scrolled with the keyboard. Cells must already be escaped. An empty header row is omitted. */
export function renderHtmlTable(head: Cells, rows: readonly Cells[], className = ''): string {
  const renderRow = (cells: Cells, tag: string): string =>
    `<tr>${cells.map(cell => `<${tag}>${cell}</${tag}>`).join('')}</tr>`
  const attribute = className === '' ? '' : ` class="${className}"`
  const header = head.every(cell => cell === '') ? '' : `<thead>${renderRow(head, 'th')}</thead>`
  const body = rows.map(row => renderRow(row, 'td')).join('\n')
  return `<div class="scroll" tabindex="0"><table${attribute}>${header}<tbody>${body}</tbody></table></div>`
}

export function renderMarkdownTable(head: Cells, rows: readonly Cells[]): readonly string[] {
  const renderRow = (cells: Cells): string => `| ${cells.join(' | ')} |`
  return [renderRow(head), `|${'---|'.repeat(head.length)}`, ...rows.map(renderRow)]
}

/** Renders a self-contained page from a title and body that are already escaped. By default it may load and run nothing. */
export function renderHtmlPage(
  title: string,
  style: string,
  body: string,
  contentPolicy = "default-src 'none'; style-src 'unsafe-inline'",
): string {
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="${contentPolicy}">
<title>${title}</title>
<style>${style}</style>
</head>
<body>
${body}
</body>
</html>
`
}

/** Escapes text for XML, and removes the control characters that XML 1.0 does not allow. */
export function escapeXml(text: string): string {
  return escapeMarkup(text.replaceAll(/[\u0000-\u0008\u000b\u000c\u000e-\u001f\ufffe\uffff]/g, ''))
}
