import type { HostName } from '../plan/step.ts'

/** Lists all hosts, shortening numbered sequences to ranges: 'db, w1 to w9'. */
export function formatHostRanges(hosts: readonly HostName[]): string {
  const sorted = hosts
    .map(splitNumberedName)
    .sort((a, b) => (a.stem < b.stem ? -1 : a.stem > b.stem ? 1 : Number(a.digits) - Number(b.digits)))
  const runs: NumberedName[][] = []
  for (const host of sorted) {
    const run = runs.at(-1)
    const previous = run?.at(-1)
    if (run !== undefined && previous !== undefined && isNextInSequence(previous, host)) run.push(host)
    else runs.push([host])
  }
  return runs
    .flatMap(run =>
      run.length > 2 ? [`${run[0]?.name ?? ''} to ${run.at(-1)?.name ?? ''}`] : run.map(({ name }) => name),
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

/** Respects zero padding: w10 follows both w09 and w9, but w010 follows neither. */
function isNextInSequence(previous: NumberedName, { stem, digits }: NumberedName): boolean {
  if (stem !== previous.stem || digits === '') return false
  return digits === String(Number(previous.digits) + 1).padStart(previous.digits.length, '0')
}
