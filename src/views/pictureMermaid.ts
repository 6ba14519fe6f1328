import type { Group, Picture, Tone } from './picture.ts'

/** Tight, since a phone scales the picture down. With less `nodeSpacing`, boxes cover the title of their group. */
const SPACING = '%%{init:{"flowchart":{"nodeSpacing":26,"rankSpacing":16,"padding":6}}}%%'
const BALANCERS_ID = 'f'
const FILLS: { readonly [tone in Tone]: string } = { changed: '#cdf', added: '#beb', lost: '#fcc' }

/** Renders a flowchart. The text is terse, since it counts towards the size of a pull request comment. */
export function renderMermaid({ front, zones, storage }: Picture): string {
  const tones = new Set(
    [front ?? [], zones].flat().flatMap(({ boxes }) => boxes.flatMap(box => box.tone ?? [])),
  )
  return [
    SPACING,
    'flowchart TB',
    ...renderGroup(BALANCERS_ID, front),
    ...zones.flatMap((zone, i) => renderGroup(`z${i}`, zone)),
    ...renderGroup('s', storage),
    ...zones.flatMap(({ isServed, usesStorage }, i) => [
      // An invisible link keeps a zone that gets no requests on the level of the others.
      ...(front ? [`${BALANCERS_ID}${isServed ? '-->' : '~~~'}z${i}`] : []),
      ...(usesStorage ? [`z${i}-->s`] : []),
    ]),
    // The text colour is set too, for a forge's dark theme.
    ...[...tones].map(tone => `classDef ${tone} fill:${FILLS[tone]},color:#000`),
  ].join('\n')
}

function renderGroup(id: string, group: Group | undefined): readonly string[] {
  if (group === undefined) return []
  const boxes = group.boxes.map(({ name, details, tone }, i) => {
    const label = [name, ...details].map(escapeLabel).join('<br>')
    return `${id}_${i}["${label}"]${tone === undefined ? '' : `:::${tone}`}`
  })
  // Unlinked boxes line up across the direction: the balancer's in a row, and by default in a column.
  return [
    `subgraph ${id}["${escapeLabel(group.title)}"]`,
    ...(id === BALANCERS_ID ? ['direction TB'] : []),
    ...boxes,
    'end',
  ]
}

/** Writes as an entity every character that Mermaid could take for syntax, HTML or Markdown. */
function escapeLabel(text: string): string {
  return text.replace(/[^\p{L}\p{N} .,/()-]/gu, character => `#${character.codePointAt(0) ?? 0};`)
}
