import type { HostName } from '../plan/step.ts'

/** Lists all hosts, shortening numbered sequences to ranges: 'db, w1 to w9'. */
export function formatHostRanges(hosts: readonly HostName[]): string {
  const sorted = hosts
    .map(splitNumberedName)
    .sort((a, b) => (a.stem < b.stem ? -1 : a.stem > b.stem ? 1 : Number(a.digits) - Number(b.digits)))
  const sequences: NumberedName[][] = []
  for (const host of sorted) {
    const sequence = sequences.at(-1)
    const previous = sequence?.at(-1)
    if (sequence !== undefined && previous !== undefined && isNextInSequence(previous, host))
      sequence.push(host)
    else sequences.push([host])
  }
  return sequences
    .flatMap(sequence =>
      sequence.length > 2
        ? [`${sequence[0]?.name ?? ''} to ${sequence.at(-1)?.name ?? ''}`]
        : sequence.map(({ name }) => name),
    )
    .join(', ')
}

/** A host name split into its last number (`digits`) and the surrounding text (`stem`). */
interface NumberedName {
  readonly name: HostName
  readonly stem: string
  readonly digits: string
}

function splitNumberedName(name: HostName): NumberedName {
  const [, before = name, digits = '', after = ''] = /^(.*?)(\d{1,9})(\D*)$/.exec(name) ?? []
  return { name, stem: `${before}#${after}`, digits }
}

/** True if a host name's number follows the previous one, with the same zero padding: w10 follows w09, but w010 does not. */
function isNextInSequence(previous: NumberedName, { stem, digits }: NumberedName): boolean {
  if (stem !== previous.stem || digits === '') return false
  return digits === String(Number(previous.digits) + 1).padStart(previous.digits.length, '0')
}
