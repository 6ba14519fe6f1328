// The certificate that a server shows to its clients.
import type { Fact } from '../plan/fact.ts'
import { createScriptProbe } from './scriptCall.ts'
import { isEndingSoon } from '../plan/limits.ts'

/** Hosts have curl, and may lack openssl. */
const SCRIPT = `date +%s
LC_ALL=C curl --silent --insecure --verbose --head --globoff --max-time 5 --output /dev/null "$1" 2>&1 | grep -E '^[*].*expire date:|^< HTTP'`

export const servedCertificateFact: Fact<{ readonly expires: string; readonly isEnding: boolean }> = {
  name: 'os.certificate',
  about:
    "The certificate that is served at args {url}: null if none is, else {expires, isEnding}. isEnding: less than 30 days are left by the host's clock.",
  scope: 'cluster',
  volatile: true,
  probe: createScriptProbe(SCRIPT, 'runbook-served-certificate', ['url']),
  parse({ code, stdout }) {
    if (code === 1 && /^\d+\n$/.test(stdout)) return null
    // A proxy's certificate comes first.
    const endMs = Date.parse(stdout.match(/(?<=expire date: ).*/g)?.at(-1) ?? '')
    const nowMs = Number.parseInt(stdout, 10) * 1000
    if (code !== 0 || Number.isNaN(endMs - nowMs)) return undefined
    return { expires: new Date(endMs).toISOString(), isEnding: isEndingSoon(endMs, nowMs) }
  },
}
