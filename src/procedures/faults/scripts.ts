import { embedScript } from '../../embed/script.ts'
import { programNames } from '../../products/balancer/programs.ts'

/**
 * The folder on a host where failure drills record their faults. Each fault has a subfolder with these files:
 * - `state`: `armed` just before the fault is injected, `on` afterwards. Only the injecting script writes it.
 * - `undone`: exists once the fault is undone, and says by whom. It overrides `state`.
 * - `undo`: the commands that revert the fault.
 * - `undo.sh`: runs `undo` once. An operator can run it by hand: `sh /var/lib/runbook/faults/ID/undo.sh hand`.
 * - `off`: used instead of `undo` if the cluster was rebuilt without this host. It leaves the services stopped.
 */
const FAULTS_DIR = '${RUNBOOK_FAULTS:-/var/lib/runbook/faults}'
const BALANCER_UNITS = programNames.join(' ')

export const injectFaultScript = embedScript('procedures/faults/injectFault.sh', {
  FAULTS_DIR,
  BALANCER_UNITS,
})

/**
 * On simulated hosts, a drill runs this script instead of the user's own recovery commands, and the simulator then repairs
 * whatever the drill has broken. The script never runs on a real host.
 */
export const ASSUMED_REPAIR_SCRIPT_NAME = 'runbook-drill-assume'

/** Undoes the injected fault $1, unless it is unknown or already undone. $2 records who undid it. */
export const undoScript = `dir=${FAULTS_DIR}/$1
[ -s "$dir/undo" ] && [ -s "$dir/undo.sh" ] || rm -f "$dir/state"
[ -e "$dir/state" ] || exit 0
sh "$dir/undo.sh" "$2" || exit
systemctl stop "runbook-fault-$1.timer" >/dev/null 2>&1
exit 0`

/**
 * Script that keeps a host's services stopped when fault $1 is undone, because the cluster is being recovered without this host.
 * The original undo script is saved as `back` for manual use. Exits with 4 if the fault was already undone.
 */
export const giveUpScript = `dir=${FAULTS_DIR}/$1
[ ! -e "$dir/undone" ] || [ -e "$dir/stays-off" ] || { echo "runbook: fault $1 is undone, so this host is back" >&2; exit 4; }
[ ! -e "$dir/off" ] || { ln -f "$dir/undo" "$dir/back" && mv -f "$dir/off" "$dir/undo"; }`

/**
 * Read-only script that prints one line per injected fault on the host, followed by `end`. A line is `ID STATE`, or
 * `ID undone WHO` for a fault that was undone. A trailing `off` means that the host's services were left stopped.
 */
export const listFaultsScript = `[ -e ${FAULTS_DIR} ] || { echo end; exit 0; }
cd ${FAULTS_DIR} || exit
for dir in *; do
  if [ -e "$dir/undone" ]; then echo "$dir undone $(cat "$dir/undone")$([ ! -e "$dir/stays-off" ] || echo ' off')"
  elif [ -e "$dir/state" ]; then state=$(cat "$dir/state"); echo "$dir \${state:-armed}"; fi
done
echo end`
