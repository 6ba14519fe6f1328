import { compareVersions, coversVersion } from '../../plan/version.ts'
import type { SupportOverride, SupportedProduct } from '../../playbook/topology.ts'
import { engineReleaseLines } from '../../products/docker/support.ts'
import { dtrSupportLines } from '../../products/dtr/support.ts'
import { minorVersionOf } from '../../products/hops.ts'
import type { SupportLine } from '../../products/supportLine.ts'
import { ucpReleaseLines } from '../../products/ucp/support.ts'

/** The known release lines of each product with their support dates, oldest first. */
export const supportLines: { readonly [product in SupportedProduct]: readonly SupportLine[] } = {
  docker: engineReleaseLines,
  ucp: ucpReleaseLines,
  dtr: dtrSupportLines,
}

export interface SupportEnd extends SupportLine {
  /**
   * A stand-in for a release that has no published end of support.
   * This is the next newer release with such a date, and we assume that support for the older release ends no later.
   */
  readonly later?: Required<SupportLine>
}

/** Returns the end of support for a version. Dates in the playbook override the built-in dates. */
export function findEndOfSupport(
  product: SupportedProduct,
  version: string,
  overrides: readonly SupportOverride[] = [],
): SupportEnd {
  const lines = listReleaseLinesWithSupportDates(product, overrides)
  const releaseLine = lines.find(({ line }) => coversVersion(line, version)) ?? {
    line: minorVersionOf(version),
  }
  if (releaseLine.ends !== undefined) return releaseLine
  const nextDatedLine = lines.find(
    (entry): entry is Required<SupportLine> =>
      entry.ends !== undefined && compareVersions(entry.line, version) > 0,
  )
  return nextDatedLine ? { ...releaseLine, later: nextDatedLine } : releaseLine
}

/** Lists the product's newer release series (such as '3.7') that are still supported after `day` ('YYYY-MM-DD'), oldest first. */
export function listNewerReleaseLinesSupportedAfter(
  product: SupportedProduct,
  version: string,
  day: string,
  overrides: readonly SupportOverride[] = [],
): readonly string[] {
  return listReleaseLinesWithSupportDates(product, overrides)
    .filter(({ line }) => compareVersions(line, version) > 0)
    .filter(({ line }) => {
      const { ends, later } = findEndOfSupport(product, line, overrides)
      const lastSupportedDay = ends ?? later?.ends
      return lastSupportedDay === undefined || lastSupportedDay > day
    })
    .map(({ line }) => line)
}

function listReleaseLinesWithSupportDates(
  product: SupportedProduct,
  overrides: readonly SupportOverride[],
): readonly SupportLine[] {
  const fromPlaybook = overrides
    .filter(entry => entry.product === product)
    .map(({ line, ends }) => ({ line, ends, source: '`support` of the playbook' }))
  const builtIn = supportLines[product].filter(
    ({ line }) =>
      !fromPlaybook.some(entry => coversVersion(entry.line, line) || coversVersion(line, entry.line)),
  )
  return [...fromPlaybook, ...builtIn].sort((a, b) => compareVersions(a.line, b.line))
}
