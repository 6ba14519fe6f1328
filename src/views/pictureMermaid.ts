import type { Group, Picture, Tone } from './picture.ts'

/** The spacing is tight because phones scale the diagram down. With a smaller `nodeSpacing`, boxes would cover group titles. */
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
      // Link the load balancer even to host groups that it does not serve, with an invisible `~~~` edge, so that Mermaid draws
      // all host groups on the same level.
      ...(front ? [`${BALANCERS_ID}${isServed ? '-->' : '~~~'}z${i}`] : []),
      ...(usesStorage ? [`z${i}-->s`] : []),
    ]),
    // Force black text, so that labels stay readable on these light fills in the dark theme of sites such as GitHub.
    ...[...tones].map(tone => `classDef ${tone} fill:${FILLS[tone]},color:#000`),
  ].join('\n')
}

function renderGroup(id: string, group: Group | undefined): readonly string[] {
  if (group === undefined) return []
  const boxes = group.boxes.map(({ name, details, tone }, i) => {
    const label = [name, ...details].map(escapeLabel).join('<br>')
    return `${id}_${i}["${label}"]${tone === undefined ? '' : `:::${tone}`}`
  })
  // Put the load balancer's boxes in a row. That takes `direction TB`, because Mermaid arranges unconnected boxes at right angles
  // to the given direction.
  return [
    `subgraph ${id}["${escapeLabel(group.title)}"]`,
    ...(id === BALANCERS_ID ? ['direction TB'] : []),
    ...boxes,
    'end',
  ]
}

/** Escapes every character that Mermaid could interpret as syntax, HTML or Markdown. */
function escapeLabel(text: string): string {
  return text.replace(/[^\p{L}\p{N} .,/()-]/gu, character => `#${character.codePointAt(0) ?? 0};`)
}
