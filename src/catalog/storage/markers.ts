import type { Json } from '../../plan/step.ts'

/**
 * Markers prove that storage is shared. Every replica host writes a small file next to the registry's data and must then see the files of all
 * other hosts. A host that uses a different disk sees only its own.
 */

/** Returns the content of a host's marker, the file `.runbook-CLUSTER.HOST` in the root of the storage. */
export function markerText(cluster: string, host: string): string {
  return `runbook ${cluster} ${host}`
}

/** Returns the expected content of each host's marker file in the shared storage. */
export function buildExpectedMarkers(
  cluster: string,
  hosts: readonly string[],
): { readonly [host: string]: string } {
  return Object.fromEntries(hosts.map(host => [host, markerText(cluster, host)]))
}

/** Parses a marker listing into content by host. Returns undefined if the listing is malformed or lacks its final `end` line. */
export function parseMarkerListing(stdout: string): { readonly [host: string]: Json } | undefined {
  const lines = stdout.split('\n').filter(line => line !== '')
  if (lines.at(-1) !== 'end') return undefined
  const marks: Record<string, Json> = {}
  for (const line of lines.slice(0, -1)) {
    if (/^other \S+$/.test(line)) continue
    const match = /^mark (\S+) (.*)$/.exec(line)
    if (match?.[1] === undefined || match[2] === undefined) return undefined
    marks[match[1]] = match[2]
  }
  return marks
}

/** Returns the names of the other clusters in a marker listing. */
export function parseOtherClusters(stdout: string): readonly string[] {
  return [...new Set([...stdout.matchAll(/^other (\S+)$/gm)].map(([, name = '']) => name))].sort()
}
