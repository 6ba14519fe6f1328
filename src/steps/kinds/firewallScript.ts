import { embedScript } from '../../embed/script.ts'

const FUNCTIONS = embedScript('steps/kinds/firewallDetect.sh')

/** Prints the name of the host's firewall, whether it is active, and the state of its rule for the port in $3. $4 may name a zone. */
export const CHECK_SCRIPT = `backend=$1 from=$2 zone=\${4:-} note=''
${FUNCTIONS}
state=no
[ "$backend" = none ] || state=$("\${backend}_state" "$3") || exit
echo "$backend $active $state"`

export const REMAINING_SCRIPT = embedScript('steps/kinds/firewallRemaining.sh')
export const SET_RULES = embedScript('steps/kinds/firewallSet.sh')
export const RESTORE_RULES = embedScript('steps/kinds/firewallRestore.sh')
