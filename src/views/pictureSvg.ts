import { truncate } from './layout.ts'
import { escapeMarkup } from './markup.ts'
import type { Box, Group, Picture } from './picture.ts'

/** Diagram widths in pixels. The narrow width fits a 400-pixel phone screen, and the wide width is for all larger screens. */
export const WIDTHS = { narrow: 360, wide: 860 } as const

/** Style sheet that shows one of the two drawings of `renderAtBothWidths`. */
export const BOTH_WIDTHS_STYLE =
  'svg{max-width:100%;height:auto}.narrow{display:none}@media screen and (max-width:48rem){.narrow{display:block}.wide{display:none}}'

/** Renders a narrow and a wide version of a diagram, because the text of a wide diagram is unreadable when scaled to a phone. */
export function renderAtBothWidths(draw: (width: number) => string): string {
  const drawings = Object.entries(WIDTHS).map(([name, width]) => [name, draw(width)])
  return drawings.map(([name, svg]) => (svg === '' ? '' : `<div class="${name}">${svg}</div>`)).join('')
}

export function wrapSvg(label: string, width: number, height: number, body: string): string {
  return `<svg role="img" aria-label="${escapeMarkup(label)}" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" xmlns="http://www.w3.org/2000/svg">${body}</svg>`
}

/** The SVG takes its colours from the enclosing page's CSS variables. The fallback colours apply to a standalone SVG file. */
const STYLE = `.cluster text{fill:var(--ink,#1c2024);font:13px system-ui,sans-serif}.cluster .dim{fill:var(--dim,#5b636b);font-size:12px}
.cluster rect{fill:var(--panel,#f4f6f8);stroke:var(--line,#cfd6dd)}.cluster .group{fill:var(--page,#fff);stroke-dasharray:4 3}.cluster path{fill:none;stroke:var(--dim,#5b636b)}
.cluster .changed{fill:#2f6fb033;stroke:#2f6fb0}.cluster .added{fill:#2da44e33;stroke:#2da44e}.cluster .lost{fill:#e5484d33;stroke:#e5484d}`

/** Width in pixels of the left and right margins, in which the arrows between the groups of boxes are drawn. */
const RAIL = 18
const GAP = 8
const LINE = 17
/** Estimated width of one character in pixels. The estimate is generous, because we do not know which font the viewer uses. */
const CHARACTER = 7.8

/** Draws the cluster as a vertical stack of groups. Arrows on the left show requests, and arrows on the right lead to the storage. */
export function renderPictureSvg({ front, zones, storage }: Picture, width: number): string {
  const groups = [front ?? [], zones, storage ?? []].flat()
  const right = Math.min(width, Math.max(WIDTHS.narrow, ...groups.map(measureOneRow))) - RAIL
  const middles = new Map<Group | undefined, number>()
  let top = 1
  const drawn = groups.map(group => {
    const { svg, height } = renderGroup(group, top, right)
    middles.set(group, top + height / 2)
    top += height + GAP
    return svg
  })
  const arrows = zones.flatMap(zone => [
    zone.isServed ? `M${RAIL} ${middles.get(front)}H3V${middles.get(zone)}H${RAIL}m-6 -4l6 4l-6 4` : '',
    zone.usesStorage
      ? `M${right} ${middles.get(zone)}h${RAIL - 3}V${middles.get(storage)}H${right}m6 -4l-6 4l6 4`
      : '',
  ])
  const body = `<style>${STYLE}</style><g class="cluster">${drawn.join('')}<path d="${arrows.join('')}"/></g>`
  return wrapSvg(`The cluster: ${groups.map(({ title }) => title).join('; ')}`, right + RAIL, top, body)
}

function measureBox({ name, details }: Box): number {
  return Math.ceil(Math.max(8, ...[name, ...details].map(line => line.length)) * CHARACTER) + 2 * GAP
}

function measureOneRow({ boxes }: Group): number {
  return boxes.reduce((sum, box) => sum + measureBox(box) + GAP, 2 * RAIL + GAP)
}

function renderGroup({ title, boxes }: Group, top: number, right: number) {
  const left = RAIL + GAP
  const room = right - GAP - left
  const renderText = (text: string, x: number, y: number, isDim: boolean): string =>
    `<text${isDim ? ' class="dim"' : ''} x="${x}" y="${y}">${escapeMarkup(truncate(text, Math.floor((room - 2 * GAP) / CHARACTER)))}</text>`
  const boxHeight = Math.max(0, ...boxes.map(({ details }) => details.length)) * LINE + LINE + GAP
  let [x, y] = [left, top + LINE + GAP]
  const drawn = boxes.map(box => {
    const boxWidth = Math.min(room, measureBox(box))
    if (x + boxWidth > left + room) [x, y] = [left, y + boxHeight + GAP]
    const tone = box.tone === undefined ? '' : ` class="${box.tone}"`
    const frame = `<rect${tone} x="${x}" y="${y}" width="${boxWidth}" height="${boxHeight}" rx="4"/>`
    const lines = [box.name, ...box.details].map((line, i) =>
      renderText(line, x + GAP, y + (i + 1) * LINE, i > 0),
    )
    x += boxWidth + GAP
    return frame + lines.join('')
  })
  const height = y + boxHeight + GAP - top
  const frame = `<rect class="group" x="${RAIL}" y="${top}" width="${right - RAIL}" height="${height}" rx="6"/>`
  return { svg: `${frame}${renderText(title, left, top + LINE, true)}${drawn.join('')}`, height }
}
