import { embedScript } from '../../embed/script.ts'
import { quote } from '../../plan/quote.ts'

/** A part of the range for network tests [RFC 2544]. */
const PROBE_NETWORK = '198.19.255'

export const CUT_OFF_FILE = '/var/lib/runbook/copy/cut-off.sh'

export const lookScript = embedScript('products/copy/look.sh')
export const cutOffScript = embedScript('products/copy/cutOff.sh', { PROBE_NETWORK })
export const probeScript = embedScript('products/copy/probe.sh', { PROBE_NETWORK })
const abortScript = embedScript('hosts/protocol/abort.sh')
export const claimScript = embedScript('products/copy/claim.sh', { ABORT_JOB: quote(abortScript) })
export const wipeScript = embedScript('products/copy/wipe.sh')
const STORAGE = embedScript('products/copy/storage.sh')
export const storageScript = `exec unshare --mount sh -c ${quote(STORAGE)} "$0" "$@"`
export const releaseScript = `{ [ ! -e ${CUT_OFF_FILE} ] || sh ${CUT_OFF_FILE} off; } && rm -rf /var/lib/runbook/copy`
