import { embedScript } from '../../embed/script.ts'
import { quote } from '../../plan/quote.ts'

const FUNCTIONS = embedScript('steps/kinds/firewallDetect.sh')

/** Prints the name of the host's firewall, whether it is active, and the state of its rule for the port in $3. $4 may name a zone. */
export const CHECK_SCRIPT = `backend=$1 from=$2 zone=\${4:-} note=''
${FUNCTIONS}
state=no
[ "$backend" = none ] || state=$("\${backend}_state" "$3") || exit
echo "$backend $active $state"`

export const REMAINING_SCRIPT = embedScript('steps/kinds/firewallRemaining.sh')
const SET_RULES = embedScript('steps/kinds/firewallSet.sh')
const RESTORE_RULES = embedScript('steps/kinds/firewallRestore.sh')

export const buildSetScript = (sshPort: number, zone: string): string =>
  `zone=${quote(zone)} ssh_port=${sshPort}\n${SET_RULES}`

export const buildRestoreScript = (sshPort: number, zone: string): string =>
  `zone=${quote(zone)} ssh_port=${sshPort}\n${RESTORE_RULES}`
