import type { Exit } from './fact.ts'

/**
 * The standard queries about a path.
 * Their command lines are fixed, so that a host can recognize many of them and answer them in one batch.
 * - there: prints `there`.
 * - path: prints type, mode, owner and group.
 * - file: like `path`, plus the sha256 of a regular file.
 * If the path does not exist, the probe fails with `No such file or directory`.
 */
export type PathProbeType = 'there' | 'path' | 'file'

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
export function parsePathProbe(
  argv: readonly string[],
): { readonly asks: PathProbeType; readonly path: string } | undefined {
  const path = argv[4]
  if (argv.length !== 5 || path === undefined) return undefined
  const probeType = (['there', 'path', 'file'] as const).find(type =>
    PROBE_ARGV[type].every((word, i) => argv[i] === word),
  )
  return probeType && { asks: probeType, path }
}

/**
 * True if `stat` or `cat` reported that its path does not exist. Both then exit with 1.
 * With any other exit code, the same words are about something else, such as a missing program.
 */
export function isPathMissing({ code, stderr }: Exit): boolean {
  return code === 1 && stderr.includes('No such file or directory')
}
