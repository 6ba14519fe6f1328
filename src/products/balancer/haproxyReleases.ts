import { isVersionAtLeast } from '../../plan/version.ts'

/** A directive of haproxy.cfg that only some releases accept. */
interface VersionedDirective {
  readonly line: RegExp
  /** The first HAProxy release that accepts the directive. */
  readonly from?: string
  /** The first HAProxy release that no longer accepts the directive. */
  readonly until?: string
  /** HAProxy's error message when it rejects the directive. */
  readonly refusal: string
}

/**
 * Directives that runbook writes, or used to write, and that not every HAProxy release accepts. Sources: HAProxy's CHANGELOG,
 * doc/configuration.txt, and `haproxy -c` of Debian's packages.
 */
const VERSIONED_DIRECTIVES: readonly VersionedDirective[] = [
  {
    line: /^\s*(load-server-state-from-file|server-state-file)\s/,
    from: '1.6',
    refusal: 'unknown keyword',
  },
  {
    line: /^\s*stats socket .* expose-fd /,
    from: '1.8',
    refusal: "'stats socket' : unknown keyword 'expose-fd'",
  },
  {
    line: /^\s*http-check send /,
    from: '2.2',
    refusal: "'http-check' only supports 'disable-on-404', 'expect'",
  },
  {
    line: /^\s*option httpchk .*\\r\\n/,
    until: '2.7',
    refusal:
      "'option httpchk' : hiding headers or body at the end of the version string is unsupported.Use 'http-check send' directive instead.",
  },
]

/** Returns the first line (counted from 1) that this HAProxy release rejects, with the error message. */
export function findLineRejectedByHaproxy(
  config: string,
  release: string,
): { readonly number: number; readonly why: string } | undefined {
  const isUnsupported = ({ from, until }: VersionedDirective): boolean =>
    (from !== undefined && !isVersionAtLeast(release, from)) ||
    (until !== undefined && isVersionAtLeast(release, until))
  const unsupportedDirectives = VERSIONED_DIRECTIVES.filter(isUnsupported)
  for (const [index, line] of config.split('\n').entries()) {
    const rejected = unsupportedDirectives.find(directive => directive.line.test(line))
    if (rejected) return { number: index + 1, why: rejected.refusal }
  }
  return undefined
}

/** Supported distributions whose packaged HAProxy is too old for runbook's configuration. */
const OUTDATED_PACKAGES = [
  { distributions: ['centos', 'rhel', 'ol'], release: /^7(\.|$)/, haproxy: '1.5.18' },
  { distributions: ['ubuntu'], release: /^16\.04$/, haproxy: '1.6.3' },
]

export function findOutdatedPackagedHaproxy(distribution: string, release: string): string | undefined {
  return OUTDATED_PACKAGES.find(
    entry => entry.distributions.includes(distribution) && entry.release.test(release),
  )?.haproxy
}
