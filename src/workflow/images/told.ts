import type { Copied, ImageLeft } from '../../run/images.ts'
import { sizeText } from '../../plan/size.ts'
import { clean } from '../../views/clean.ts'
import { count } from '../../views/layout.ts'

/** Maximum number of names to print per list. The JSON output contains all of them. */
const SHOWN = 12

/** Summarizes the comparison of two registries before anything is copied. */
export function comparedText(
  { repositories, images, same, copied, broken, others, failed }: Copied,
  names: { readonly from: string; readonly into: string },
): string {
  return [
    `${names.from} has ${count(images, 'image')} in ${count(repositories, 'repository', 'repositories')}: ${same} are in ${names.into} already, ${copied} are missing there or differ`,
    ...listed(`could not be compared`, failed.map(lineOf)),
    ...brokenLines(broken, names.from),
    ...listed(`only in ${names.into}, and left there`, others),
  ]
    .map(line => `${clean(line)}\n`)
    .join('')
}

/** Summarizes the result of copying the images. */
export function copiedText(
  { images, copied, compared, bytes, failed, broken }: Copied,
  names: { readonly from: string; readonly into: string },
): string {
  return [
    `${count(copied, 'image')} copied (${sizeText(bytes)}), ${compared} of ${images} digests compared and the same`,
    ...listed('not copied', failed.map(lineOf)),
    ...brokenLines(broken, names.from),
  ]
    .map(line => `${clean(line)}\n`)
    .join('')
}

function brokenLines(broken: readonly ImageLeft[], from: string): readonly string[] {
  return listed(`nobody can pull these from ${from} either`, broken.map(lineOf))
}

const lineOf = ({ image, why }: ImageLeft): string => `${image}: ${why}`

/** Returns a heading followed by indented lines, or nothing if there are no lines. */
export function listed(heading: string, lines: readonly string[]): readonly string[] {
  if (lines.length === 0) return []
  const omitted = lines.length - SHOWN
  return [
    `${heading}:`,
    ...lines.slice(0, SHOWN).map(line => `  ${line}`),
    ...(omitted > 0 ? [`  and ${omitted} more; --json names all`] : []),
  ]
}
