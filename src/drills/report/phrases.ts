import { type Drill, type FaultSpec, isSimulatedMode, type ProcedureCall } from '../../plan/drill.ts'
import { formatDuration } from '../../views/layout.ts'

export function formatSeconds(seconds: number | null | undefined): string {
  if (seconds === null || seconds === undefined) return 'not known'
  return seconds < 1 ? `${Number(seconds.toFixed(3))} s` : formatDuration(seconds)
}

export function formatGuardResult(ok: boolean | null): string {
  if (ok === null) return 'unknown'
  return ok ? 'ok' : 'NO'
}

export function formatTitleWithHost({
  title,
  host,
}: {
  readonly title: string
  readonly host: string
}): string {
  return title.split(/[\s,:]|'s/).includes(host) ? title : `${title} [${host}]`
}

const modeDescriptions: { readonly [mode in Drill['mode']]: string } = {
  tabletop: 'tabletop: no host was touched',
  readiness: 'readiness check: nothing was broken',
  rehearse: 'rehearsal on simulated hosts, in simulated time',
  isolated: "functional test on the playbook's own hosts",
  live: 'full test on the cluster itself',
}

/** Prefix for the title of a drill that runs in a sandbox, where all hosts are simulated. */
export const SANDBOX_TITLE_PREFIX = '[sandbox] '

/**
 * Describes where a drill ran, and whether the hosts were simulated. A drill in a sandbox has simulated hosts even though its
 * mode may be 'live', so we recognize it by the prefix of its title.
 */
export function describeDrillSetting({ mode, title, spare }: Pick<Drill, 'mode' | 'title' | 'spare'>) {
  const isOnSpareHosts = spare !== undefined && (mode === 'isolated' || mode === 'live')
  const setting = isOnSpareHosts ? `restore on the spare hosts of ${spare}` : modeDescriptions[mode]
  return !isSimulatedMode(mode) && title.startsWith(SANDBOX_TITLE_PREFIX)
    ? { simulated: true, setting: 'practice in a sandbox, on simulated hosts' }
    : { simulated: isSimulatedMode(mode), setting }
}

/**
 * Formats who detected a fault. The journal stores 'monitor' when the drill detected the fault itself. We reword that, because
 * users would think that it means their own monitoring system.
 */
export const nameDetector = (by: string): string => (by === 'monitor' ? "the drill's own polling" : by)

/**
 * If the drill has several fault phases, returns a note on how to interpret its measurements. Otherwise returns an empty list.
 */
export function explainSeveralFaults(phases: readonly { readonly kind: string }[]): readonly string[] {
  const count = phases.filter(({ kind }) => kind === 'fault').length
  if (count < 2) return []
  return [
    `this drill has ${count} fault phases, and all times are measured from the first fault. RTO and redundancy include any healthy time between the faults; detection, decision and RPO refer to the first fault. To measure each fault, give it a drill of its own`,
  ]
}

/** Describes a fault, as in "stop-engine on m1, m2". For a user-defined fault, appends the commands that cause and undo it. */
export function describeFault({ do: kind, hosts, run, undo }: FaultSpec): string {
  const commands = run === undefined ? '' : `: \`${run.trim()}\`, undone by \`${undo?.trim()}\``
  return `${kind} on ${hosts.join(', ')}${commands}`
}

export function describeProcedure({ file, set }: ProcedureCall): string {
  return `the procedure ${file}${set.length === 0 ? '' : ` with ${set.join(', ')}`}`
}
