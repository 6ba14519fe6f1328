// Reads the validity dates of the TLS certificate that a server presents.
import type { Fact } from '../plan/fact.ts'
import { createScriptProbe } from './scriptCall.ts'
import { isEndingSoon, type Validity } from '../plan/limits.ts'

/** Reads the certificate's dates with curl, because openssl may not be installed on the host. */
const SCRIPT = `date +%s
LC_ALL=C curl --silent --insecure --verbose --head --globoff --max-time 5 --output /dev/null "$1" 2>&1 | grep -E '^[*].*(start|expire) date:|^< HTTP'`

/** Parses a certificate's dates as curl and openssl print them. Returns undefined if the expiry date is invalid. */
export function parseValidity(start = '', end = ''): Validity | undefined {
  const [startMs, endMs] = [Date.parse(start), Date.parse(end)]
  if (Number.isNaN(endMs)) return undefined
  const expires = new Date(endMs).toISOString()
  return Number.isNaN(startMs) ? { expires } : { starts: new Date(startMs).toISOString(), expires }
}

export const servedCertificateFact: Fact<Validity & { readonly isEnding: boolean }> = {
  name: 'os.certificate',
  about:
    "The TLS certificate served at args {url}. Returns {starts?, expires, isEnding}, or null if there is none. isEnding is true if, by the host's clock, less than a third of its lifetime and less than 30 days are left.",
  scope: 'cluster',
  volatile: true,
  probe: createScriptProbe(SCRIPT, 'runbook-served-certificate', ['url']),
  parse({ code, stdout }) {
    if (code === 1 && /^\d+\n$/.test(stdout)) return null
    // A proxy's certificate comes first.
    const findLast = (pattern: RegExp) => stdout.match(pattern)?.at(-1)
    const validity = parseValidity(findLast(/(?<=start date: ).*/g), findLast(/(?<=expire date: ).*/g))
    const nowMs = Number.parseInt(stdout, 10) * 1000
    if (code !== 0 || !validity || Number.isNaN(nowMs)) return undefined
    return { ...validity, isEnding: isEndingSoon(validity, nowMs) }
  },
}
