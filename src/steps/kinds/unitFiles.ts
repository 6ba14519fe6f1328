/** Makes systemd reload its unit files after a step has changed one. */
import { exit } from '../../os/exit.ts'
import { parseScriptCall, scriptOp } from '../../os/scriptCall.ts'
import type { Change } from '../../plan/step.ts'
import type { Simulator } from '../../simulator/simulation.ts'
import { listCheckedValues, type StepDraft } from './stepKind.ts'

/**
 * Shell snippet that runs `systemctl daemon-reload` if the unit file of the unit in $2 has changed on disk
 * [org.freedesktop.systemd1(5), NeedDaemonReload].
 */
export const RELOAD_CHANGED_UNIT =
  'case $(systemctl show --property=NeedDaemonReload "$2") in *=yes) systemctl daemon-reload || exit ;; esac'

/** Matches a unit file or a drop-in of the system manager [systemd.unit(5), "Unit File Load Path"]. */
const UNIT_FILE =
  /^\/(?:etc|run|lib|usr\/lib|usr\/local\/lib)\/systemd\/system\/[^/]+(?:\.(?:service|socket|timer|path|mount|automount|swap|target|slice)|\.d\/[^/]+\.conf)$/

/** The folder exists only where systemd runs [sd_booted(3)]. */
const RELOAD_SCRIPT = '[ ! -d /run/systemd/system ] || systemctl daemon-reload'
const RELOAD_SCRIPT_NAME = 'runbook-step-reload-units'

/**
 * If a step changes a systemd unit file, appends `systemctl daemon-reload` to the step and to its rollback. This restarts no
 * unit.
 */
export function withUnitReload(draft: StepDraft): StepDraft {
  if (!listCheckedValues(draft, 'path').some(path => UNIT_FILE.test(path))) return draft
  const addReload = <T extends Change>(change: T): T => ({
    ...change,
    run: [...change.run, scriptOp(RELOAD_SCRIPT, RELOAD_SCRIPT_NAME, [], 180)],
  })
  return { ...addReload(draft), ...(draft.undo && { undo: addReload(draft.undo) }) }
}

export const simulateUnitReload: Simulator = line =>
  parseScriptCall(line)?.name === RELOAD_SCRIPT_NAME ? exit(0) : undefined
