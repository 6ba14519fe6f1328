import type { Exit } from './exit.ts'

/**
 * The kinds of query about a path. Each has a fixed command line, so that a host can answer many in one batch.
 * - there: only tests that the path exists.
 * - path: prints type, mode, owner and group.
 * - file: also prints the sha256 of a regular file.
 * Each fails with `No such file or directory` if the path is missing.
 */
export type PathProbeType = (typeof PROBE_TYPES)[number]
const PROBE_TYPES = ['there', 'path', 'file'] as const

const STAT_FORMAT = '%F|%a|%U|%G'
/** Files of at least this size are hashed with openssl if available, which is four times as fast as sha256sum. */
const LARGE_BYTES = 10_000_000
const STAT_AND_HASH_SCRIPT = [
  `seen=$(stat -c "${STAT_FORMAT}|%s" -- "$1") || exit; printf '%s\\n' "\${seen%|*}"; [ -f "$1" ] || exit 0`,
  `[ "\${seen##*|}" -ge ${String(LARGE_BYTES)} ] && openssl dgst -sha256 -r <"$1" 2>/dev/null && exit`,
  'exec sha256sum <"$1"',
].join('; ')
const PROBE_ARGV: { readonly [asks in PathProbeType]: readonly string[] } = {
  there: ['stat', '-c', 'there', '--'],
  path: ['stat', '-c', STAT_FORMAT, '--'],
  file: ['sh', '-c', STAT_AND_HASH_SCRIPT, 'runbook-step-file'],
}

export function buildPathProbe(probeType: PathProbeType, path: string): readonly string[] {
  return [...PROBE_ARGV[probeType], path]
}

/** Recognizes a command line from `buildPathProbe`. Returns undefined for any other command. */
export function parsePathQueryCommand(
  argv: readonly string[],
): { readonly asks: PathProbeType; readonly path: string } | undefined {
  const path = argv[4]
  if (argv.length !== 5 || path === undefined) return undefined
  const probeType = PROBE_TYPES.find(type => PROBE_ARGV[type].every((word, i) => argv[i] === word))
  return probeType && { asks: probeType, path }
}

/**
 * True if `stat` or `cat` failed because the path does not exist.
 * The exit code must be 1, because a missing program causes the same error text with another code.
 */
export function isPathMissing({ code, stderr }: Exit): boolean {
  return code === 1 && stderr.includes('No such file or directory')
}
