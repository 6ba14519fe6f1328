import type { Json } from '../../plan/step.ts'

/**
 * Returns the content of a host's marker file. Each registry host writes such a file to the storage and must then see
 * the files of all other hosts, which proves that the storage is really shared.
 */
export function markerText(cluster: string, host: string): string {
  return `runbook ${cluster} ${host}`
}

/** Parses a listing of the storage's marker files into their content by host. Returns undefined if the listing is malformed or lacks its final `end` line. */
export function parseMarkerFileListing(stdout: string): { readonly [host: string]: Json } | undefined {
  const lines = stdout.split('\n').filter(line => line !== '')
  if (lines.pop() !== 'end') return undefined
  const contentByHost: Record<string, Json> = {}
  for (const line of lines.filter(text => !/^(other \S+|unlisted)$/.test(text))) {
    const [, host, content] = /^mark (\S+) (.*)$/.exec(line) ?? []
    if (host === undefined || content === undefined) return undefined
    contentByHost[host] = content
  }
  return contentByHost
}

export function parseOtherClusters(stdout: string): readonly string[] {
  return [...new Set([...stdout.matchAll(/^other (\S+)$/gm)].map(([, name = '']) => name))].sort()
}
