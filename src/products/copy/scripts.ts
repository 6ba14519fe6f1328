import { embedScript } from '../../embed/script.ts'
import { quote } from '../../plan/quote.ts'
import { removeGuardScript } from '../storage/share.ts'

/**
 * Address prefix for testing the firewall rules that isolate a copy of a cluster. RFC 2544 reserves this range for network tests.
 */
const PROBE_NETWORK = '198.19.255'

const CUT_OFF_FILE = '/var/lib/runbook/copy/cut-off.sh'
export const END_CUT_OFF = `sh ${CUT_OFF_FILE} off`
/**
 * Hosts in a test copy of a cluster are isolated by firewall rules. This systemd unit file exists as long as a host is isolated.
 */
export const CUT_OFF_UNIT = '/etc/systemd/system/runbook-cut-off.service'

export const lookScript = embedScript('products/copy/look.sh')
const rulesScript = embedScript('products/copy/rules.sh')
export const cutOffScript = embedScript('products/copy/cutOff.sh', {
  PROBE_NETWORK,
  RULES: quote(rulesScript),
})
export const emptyShareScript = embedScript('products/copy/emptyShare.sh')
export const noteUnfinishedScript =
  'mkdir -p /var/lib/runbook/copy && cd /var/lib/runbook/copy && echo "$1" >unfinished'
export const probeScript = embedScript('products/copy/probe.sh', { PROBE_NETWORK })
const abortScript = embedScript('hosts/protocol/abort.sh')
export const claimScript = embedScript('products/copy/claim.sh', { ABORT_JOB: quote(abortScript) })
export const wipeScript = embedScript('products/copy/wipe.sh', { REMOVE_GUARD: quote(removeGuardScript) })
const STORAGE = embedScript('products/copy/storage.sh')
export const storageScript = `exec unshare --mount sh -c ${quote(STORAGE)} "$0" "$@"`
export const releaseScript = `{ [ ! -e ${CUT_OFF_FILE} ] || ${END_CUT_OFF}; } && rm -rf /var/lib/runbook/copy`
