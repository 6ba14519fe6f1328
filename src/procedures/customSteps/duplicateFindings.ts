import type { Finding } from '../../findings/finding.ts'

/** Merges errors and warnings with the same code and playbook position, so that a problem on several hosts is reported once. */
export function mergeDuplicateFindings(findings: readonly Finding[]): readonly Finding[] {
  return [...Map.groupBy(findings, findingKey).values()].flatMap(([first, ...duplicates]) => {
    if (first === undefined) return []
    const otherCount = duplicates.filter(({ message }) => message !== first.message).length
    return [otherCount === 0 ? first : { ...first, message: `${first.message} (and on ${otherCount} more)` }]
  })
}

export function findingKey({ code, path }: Finding): string {
  return JSON.stringify([code, path])
}
