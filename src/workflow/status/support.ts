import { isAccepted } from '../../compile/accept.ts'
import type { ProductHealth, StatusRow } from '../../compile/product.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import type { SupportedProduct, Topology } from '../../playbook/topology.ts'
import {
  findEndOfSupport,
  listNewerReleaseLinesSupportedAfter,
  type SupportEnd,
} from '../../procedures/catalog/support.ts'
import { DAY_MS, daysUntil, describeExpiry } from '../../views/expiry.ts'

/** `status` mentions the end of support this many days ahead, which leaves time to plan a cluster upgrade. */
const NOTE_DAYS = 180
const WARNING_DAYS = 30

const sectionByProduct: { readonly [product: string]: SupportedProduct } = {
  'Docker Engine': 'docker',
  UCP: 'ucp',
  DTR: 'dtr',
}

/**
 * Reports the end-of-support dates of the installed software. A date in the past is never an error, so that it does not make
 * a monitoring job fail.
 */
export function reportSupportDates(
  topology: Topology,
  health: readonly Pick<ProductHealth, 'product' | 'versions'>[],
  nowMs: number,
): { readonly rows: readonly StatusRow[]; readonly findings: readonly Finding[] } {
  const rows: StatusRow[] = []
  const findings: Finding[] = []
  for (const { product, versions } of health) {
    const section = sectionByProduct[product]
    if (section === undefined) continue
    const ends = versions.map(version => findEndOfSupport(section, version, topology.support))
    for (const end of new Map(ends.map(entry => [entry.line, entry])).values()) {
      // Without UCP, Docker may be the community edition, which has no end of support.
      // Report a date only if the playbook sets one.
      const hasOverride = topology.support?.some(
        override => override.product === section && override.line === end.line,
      )
      if (section === 'docker' && !topology.ucp && hasOverride !== true) continue
      rows.push(buildEndOfSupportRow(product, end, nowMs))
      findings.push(...checkSupportEnd(product, section, end, topology.support, nowMs))
    }
  }
  return { rows, findings }
}

/**
 * Describes past or upcoming end-of-support dates of the playbook's versions.
 * This depends on the clock, so it is not part of plans.
 */
export function describeDeclaredSupportEnds(topology: Topology, nowMs: number): string {
  const declared = Object.entries(sectionByProduct).map(([product, section]) => {
    const version = topology[section]?.version ?? ''
    return { product, versions: version === '' ? [] : [version] }
  })
  const { findings } = reportSupportDates(topology, declared, nowMs)
  return findings
    .filter(({ code }) => !isAccepted(topology, code))
    .map(({ code, message }) => `${message} (${code})\n`)
    .join('')
}

function buildEndOfSupportRow(
  product: string,
  { line: release, ends: endDate, source, later: laterRelease }: SupportEnd,
  nowMs: number,
): StatusRow {
  const row = { item: `${product} support`, state: 'ok' } as const
  if (endDate === undefined || source === undefined) {
    const laterNote = laterRelease ? `; support for ${laterRelease.line} ends ${laterRelease.ends}` : ''
    return { ...row, detail: `${release}: no date published${laterNote}` }
  }
  const daysLeft = daysUntil(endDate, nowMs)
  const detail = `${release} ends ${endDate}${daysLeft >= NOTE_DAYS ? '' : `: ${describeExpiry(daysLeft)}`}`
  return { ...row, detail, endsAt: `${endDate}T00:00:00Z`, source }
}

function checkSupportEnd(
  product: string,
  section: SupportedProduct,
  { line, later: laterRelease, ...override }: SupportEnd,
  dates: Topology['support'],
  nowMs: number,
): readonly Finding[] {
  const { ends, source } = override.ends === undefined ? (laterRelease ?? override) : override
  if (ends === undefined || source === undefined) return []
  const days = daysUntil(ends, nowMs)
  if (days >= NOTE_DAYS) return []
  const when = days < 0 ? `ended on ${ends}` : `ends in ${days} days, on ${ends}`
  const limit =
    override.ends === undefined && laterRelease ? ` at the latest, like that of ${laterRelease.line}` : ''
  // When suggesting an upgrade, skip the versions whose support also ends soon.
  const day = new Date(nowMs + NOTE_DAYS * DAY_MS).toISOString().slice(0, 10)
  const next = listNewerReleaseLinesSupportedAfter(section, line, day, dates)
  const fitting = section === 'docker' ? ', if your UCP version supports it (RB0401)' : ''
  const advice =
    next.length === 0
      ? 'runbook knows no later release line; docs/day-two.md lists the options'
      : `upgrade to ${next.join(' or ')}${fitting}: write the version into ${section}.version, and \`runbook plan FILE\` shows the steps`
  const message = `support of ${product} ${line} ${when}${limit}`
  const help = `${advice}. The end-of-support date comes from ${source}`
  const severity = days < WARNING_DAYS ? 'warning' : 'note'
  return [{ ...createFinding('RB0818', [section, 'version'], message, help), severity }]
}
