import { embedScript } from '../../embed/script.ts'
import { keepalivedPaths } from './keepalivedConfig.ts'

/** Script that lists the host's IP addresses. It ignores its argument, the shared IP address, which only simulated hosts need. */
export const listAddressesScript = 'exec ip -o address show'

/** Script that resolves the DNS name $1. It ignores $2, the shared IP address, which only simulated hosts need. */
export const resolveNameScript = 'exec getent ahosts "$1"'

/** Prints keepalived's configuration and the host's IP addresses. Exit 3: there is no configuration. */
export const readKeepalivedScript = `[ -e ${keepalivedPaths.config} ] || exit 3
cat ${keepalivedPaths.config} && echo && ip -o address show`

export const scanNetworkScript = embedScript('products/balancer/surveyNetwork.sh', { keepalivedPaths })

/**
 * Script that validates a keepalived configuration file. Does nothing before keepalived 2.0, which has no such test.
 * It tests a copy with `script_user root`, because with any other user keepalived 2.2 kills its own test.
 */
export const testKeepalivedScript = `keepalived --help 2>&1 | grep -q -e --config-test || exit 0
trap 'rm -f "$1.test"' EXIT
sed 's/^    script_user .*/    script_user root/' "$1" >"$1.test" && keepalived --config-test --use-file="$1.test"`

export const activateKeepalivedScript = embedScript('products/balancer/keepalivedActivate.sh', {
  keepalivedPaths,
})

/** Disables keepalived and deletes runbook's files for it. The package stays installed. */
export const removeKeepalivedScript = `set -u
systemctl disable --now keepalived || exit 1
rm -f ${Object.values(keepalivedPaths).join(' ')}
rmdir ${keepalivedPaths.unit.slice(0, keepalivedPaths.unit.lastIndexOf('/'))} 2>/dev/null
systemctl daemon-reload`
