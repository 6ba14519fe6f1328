import { forget, nothingOwed, OWED_PLACE } from '../../plan/owed.ts'
import type { Change, Op } from '../../plan/step.ts'
import type { Model } from '../../twin/estate.ts'
import { scriptOf, scriptOp, type Deed, type Site } from './action.ts'
import type { Due } from './onChange.ts'
import { afterwards, settle } from './owed.ts'

/**
 * Restarts or reloads a unit, unless it is running and has no pending note. Runs daemon-reload first if the unit file has
 * changed [org.freedesktop.systemd1(5), NeedDaemonReload].
 */
const RESTART = `${OWED_PLACE}
[ -d "$runbook_owed/$4" ] || [ "$3" = elsewhere ] || ! systemctl is-active --quiet "$2" || exit 0
case $(systemctl show --property=NeedDaemonReload "$2") in *=yes) systemctl daemon-reload || exit ;; esac
systemctl "$1" "$2" && rm -rf -- "$runbook_owed/$4"`
const RESTART_NAME = 'runbook-step-restart'

const verbs = { restarted: 'restart', reloaded: 'reload-or-restart' } as const
/** systemctl verbs for a rollback, which leave a stopped unit stopped. */
const undoing = { restarted: 'try-restart', reloaded: 'reload-or-try-restart' } as const

/** Builds a step that keeps a unit running, and restarts or reloads it after a step under `onChange` has changed something. */
export function restartDeed(
  name: string,
  state: keyof typeof verbs,
  { host, due }: Pick<Site, 'host'> & { readonly due: Due },
  running: Pick<Deed, 'goal' | 'run' | 'withinSeconds'>,
): Deed {
  const { step, on } = due
  const elsewhere = on.filter(noteHost => noteHost !== host)
  const settled = on.map(noteHost => nothingOwed(noteHost, step))
  const restart = (verb: string): readonly Op[] => [
    scriptOp(RESTART, RESTART_NAME, [verb, name, elsewhere.length > 0 ? 'elsewhere' : 'here', step], 180),
    ...elsewhere.map(noteHost => forget(noteHost, step)),
  ]
  const undo: Change = { goal: settled, run: restart(undoing[state]), withinSeconds: 10 }
  return {
    goal: [...running.goal, ...settled],
    run: [...running.run, ...restart(verbs[state])],
    withinSeconds: running.withinSeconds,
    takes: { p50Seconds: 2, p90Seconds: 15 },
    risk: state === 'restarted' ? 'interrupts' : 'none',
    undo,
  }
}

export const answerRestart: Model = (line, host, estate, within) => {
  const script = scriptOf(line)
  if (script?.name !== RESTART_NAME) return undefined
  const [verb = '', name = '', , step = ''] = script.words
  return afterwards(within?.({ ...line, argv: ['systemctl', verb, name] }), estate, now => {
    settle(now, host, step)
  })
}
