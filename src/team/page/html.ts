import { escapeForDisplay } from '../../plan/visible.ts'
import { escapeMarkup, renderHtmlPage } from '../../views/markup.ts'
import type { Entry, TeamPage } from './content.ts'

export const CONTENT_POLICY =
  "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'"

const STYLE = `
:root{color-scheme:light dark;--ink:#1c2024;--dim:#545c64;--page:#fff;--panel:#f4f6f8;--line:#cfd6dd;--bad:#b42318;--warn:#8f5000;--good:#176b3a;--link:#0b57b0}
@media (prefers-color-scheme:dark){:root{--ink:#e8eaed;--dim:#a3abb3;--page:#14171a;--panel:#1f2428;--line:#3a4249;--bad:#ff8d80;--warn:#f0b35a;--good:#74d69b;--link:#8ab8ff}}
body{font:15px/1.5 system-ui,sans-serif;color:var(--ink);background:var(--page);max-width:56rem;margin:0 auto;padding:1rem;overflow-wrap:anywhere}
h1{font-size:1.5rem;margin:0}h2{font-size:1.2rem;margin:2rem 0 .5rem}h3{font-size:1rem;margin:0}p{margin:0}a{color:var(--link)}.dim,dt{color:var(--dim)}
nav ul{display:flex;flex-wrap:wrap;gap:0 1.2rem;list-style:none;padding:0;margin:.5rem 0}nav a,summary{padding:.25rem 0}nav a{display:inline-block}
article,.warning{--tone:var(--dim);border:1px solid var(--line);border-left:4px solid var(--tone);border-radius:4px;margin:.6rem 0;padding:.6rem .8rem}
.good{--tone:var(--good)}.warn{--tone:var(--warn)}.bad,.warning{--tone:var(--bad)}article:target{outline:2px solid var(--link)}
.head{display:flex;flex-wrap:wrap;gap:0 1rem;justify-content:space-between}.state{color:var(--tone);font-weight:600}
dl{display:grid;grid-template-columns:9rem 1fr;gap:0 .8rem;margin:.3rem 0}dd{margin:0}summary{cursor:pointer;color:var(--link)}
pre{font:13px/1.45 ui-monospace,monospace;background:var(--panel);padding:.6rem;white-space:pre-wrap;border-radius:4px;margin:.3rem 0}
@media (max-width:30rem){dl{grid-template-columns:6rem 1fr}pre{font-size:12px}}`

/** Renders the team's status page as one HTML file, without scripts or external resources. */
export function renderTeamPage({ at, warnings, sections }: TeamPage): string {
  const links = sections.map(
    ({ title, entries }) =>
      `<li><a href="#${toAnchor(title)}">${escapeText(title)} (${entries.length})</a></li>`,
  )
  const parts = sections.map(
    ({ title, ifEmpty, entries }) =>
      `<section id="${toAnchor(title)}"><h2>${escapeText(title)}</h2>\n${entries.map(renderEntry).join('\n') || `<p class="dim">${escapeText(ifEmpty)}</p>`}\n</section>`,
  )
  const body = `<header>
<h1>runbook team</h1>
<p class="dim">As of ${escapeText(at)}</p>
<nav aria-label="Sections"><ul>${links.join('')}</ul></nav>
</header>
<main>
${warnings.map(warning => `<p class="warning"><strong>Warning:</strong> ${escapeText(warning)}</p>`).join('\n')}
${parts.join('\n')}
</main>`
  return renderHtmlPage('runbook team', STYLE, body, CONTENT_POLICY)
}

function renderEntry(entry: Entry): string {
  const { anchor, title, state, tone: cssClass, facts: properties, texts: collapsibleTexts } = entry
  const definitionItems = properties
    .filter(([, value]) => value !== '')
    .map(([label, value]) => `<dt>${escapeText(label)}</dt><dd>${escapeText(value)}</dd>`)
  const detailsElements = collapsibleTexts
    .filter(({ text }) => text.trim() !== '')
    .map(
      block =>
        `<details${block.isOpen === true ? ' open' : ''}><summary>${escapeText(block.title)}</summary><pre>${escapeText(block.text.trimEnd())}</pre></details>`,
    )
  return `<article id="${escapeText(anchor)}" class="${cssClass}"><div class="head"><h3>${escapeText(title)}</h3><p class="state">${escapeText(state)}</p></div>
<dl>${definitionItems.join('')}</dl>${detailsElements.join('')}</article>`
}

const toAnchor = (title: string): string => title.toLowerCase().replaceAll(' ', '-')
const escapeText = (text: string): string => escapeMarkup(escapeForDisplay(text))
