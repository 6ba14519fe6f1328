import {
  type CopyResult,
  DROPPED_HEADING,
  groupByReason,
  listIncompleteExtras,
  type SkippedImage,
} from '../../run/images.ts'
import { formatBytes } from '../../plan/size.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { pluralize } from '../../views/layout.ts'

/** Maximum number of names to print per list. The JSON output contains all of them. */
const MAX_NAMES_SHOWN = 12

interface RegistryNames {
  readonly from: string
  readonly into: string
}

export function formatRegistryComparison(result: CopyResult, names: RegistryNames): string {
  const { repositories, images, same: identicalCount, copied, broken, others: onlyInTarget, failed } = result
  const unasked = identicalCount - result.compared
  return formatLines([
    `${names.from} has ${pluralize(images, 'image')} in ${pluralize(repositories, 'repository', 'repositories')}: ${identicalCount} in ${names.into} already, ${copied} missing there or different`,
    ...(unasked > 0
      ? [
          `--quick: ${unasked} of them were taken from the record of earlier copies, without checking ${names.into}`,
        ]
      : []),
    ...formatTitledList('cannot be compared or copied', groupByReason(failed).map(formatImageFailure)),
    ...formatRemarks(result, names),
    ...formatBrokenImages(broken, names.from),
    ...formatTitledList(`found only in ${names.into}, and kept`, onlyInTarget),
  ])
}

export function formatCopyResult(result: CopyResult, names: RegistryNames): string {
  const { images, copied, compared, bytes, failed, broken } = result
  return formatLines([
    `${pluralize(copied, 'image')} copied (${formatBytes(bytes)}), ${compared} of ${images} digests verified`,
    ...formatTitledList('not copied', groupByReason(failed).map(formatImageFailure)),
    ...formatRemarks(result, names),
    ...formatBrokenImages(broken, names.from),
  ])
}

function formatRemarks(result: CopyResult, { from, into }: RegistryNames): readonly string[] {
  const { kept = [], dropped = [], conflicts = [], stranded = [], warnings = [], ledgerProblem } = result
  return [
    ...formatTitledList(`${into} has newer images under these tags, so the tags were left as they are`, kept),
    ...formatTitledList(DROPPED_HEADING, dropped),
    ...formatTitledList(
      'these tags differ, and it is unknown which side is newer',
      conflicts.map(formatImageFailure),
    ),
    ...formatTitledList(
      `these images stay in ${from}, and block a cutover unless --except names them`,
      stranded.map(formatImageFailure),
    ),
    ...formatTitledList(
      'these untagged images are incomplete, and are not copied',
      listIncompleteExtras(result).map(formatImageFailure),
    ),
    ...formatTitledList('warnings', warnings),
    ...(ledgerProblem === undefined ? [] : [`warning: ${ledgerProblem}`]),
  ]
}

function formatBrokenImages(broken: readonly SkippedImage[], from: string): readonly string[] {
  return formatTitledList(`these images cannot be pulled from ${from} either`, broken.map(formatImageFailure))
}

const formatImageFailure = ({ image, why }: SkippedImage): string => `${image}: ${why}`

export function formatTitledList(heading: string, lines: readonly string[]): readonly string[] {
  if (lines.length === 0) return []
  const shown = lines.slice(0, MAX_NAMES_SHOWN)
  const omittedCount = lines.length - shown.length
  if (omittedCount > 0) shown.push(`and ${omittedCount} more; --json lists them all`)
  return [`${heading}:`, ...shown.map(line => `  ${line}`)]
}

/** Joins lines for display, escaping any control characters that came from other programs. */
export function formatLines(lines: readonly string[]): string {
  return lines.map(line => `${sanitizeOutput(line)}\n`).join('')
}
