import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { CommandError } from '../adapters/terminal/exit.ts'
import { packageVersion } from '../adapters/terminal/package.ts'
import { rememberInventoryFlag } from '../adapters/terminal/inventoryFlag.ts'
import { rememberSetValues } from '../adapters/terminal/setValues.ts'
import type { ClusterOverview } from '../plan/clusterOverview.ts'
import type { Drill, DrillIdentity, ProcedureRecord } from '../plan/drill.ts'
import type { Plan } from '../plan/step.ts'
import { type JournalContents, readJournal } from '../run/journal.ts'
import { createIdFolder, locateRunFolder, type RunFolder } from '../workflow/runs/runFolder.ts'

/** Contents of drill.json, which stores the settings needed to resume or report on a drill. Contains no secrets. */
export interface DrillRecord {
  readonly format: 'runbook.drill-run/1'
  readonly id: string
  readonly tool: string
  readonly drill: Drill
  readonly identity: DrillIdentity
  /** Absolute path of the drill file. */
  readonly file: string
  readonly playbook: string
  /** The inventory file that was given with `-i`, relative to the playbook's folder. */
  readonly inventory?: string
  readonly commit?: string
  /** Input values passed to the playbook, as 'NAME=VALUE'. */
  readonly set?: readonly string[]
  readonly procedures?: readonly ProcedureRecord[]
  readonly hosts: Plan['hosts']
  /** Summary of the cluster for the report. Missing if an older version of runbook wrote the file. */
  readonly overview?: ClusterOverview
}

/** The folder of one drill run, with drill.json, journal.jsonl, the phase plans and the reports. */
export type DrillFolder = RunFolder

export interface SavedDrill {
  readonly at: DrillFolder
  readonly record: DrillRecord
  readonly journal: JournalContents
}

/**
 * Restores the `-i` and `--set` flags with which a saved drill was started. The flags then apply when the playbook is loaded
 * again, and appear in the commands that runbook suggests.
 */
export function rememberFlagsOfDrill({ file, playbook, set, inventory }: DrillRecord): void {
  for (const path of [playbook, file]) {
    rememberSetValues(path, path, set)
    rememberInventoryFlag(path, inventory, dirname(playbook))
  }
}

export function createDrillFolder(
  drillsDir: string,
  record: Omit<DrillRecord, 'format' | 'id' | 'tool'>,
  nowMs: number,
): DrillFolder {
  const id = createIdFolder(drillsDir, record.drill.name, nowMs)
  const json = JSON.stringify(
    { format: 'runbook.drill-run/1', id, tool: packageVersion(), ...record },
    null,
    1,
  )
  writeFileSync(join(drillsDir, id, 'drill.json'), `${json}\n`, { mode: 0o600, flag: 'wx', flush: true })
  return locateRunFolder(drillsDir, id)
}

/** Returns the ids of the recorded drills, oldest first. @throws CommandError if the folder cannot be read */
export function listDrillIds(drillsDir: string): readonly string[] {
  if (!existsSync(drillsDir)) return []
  try {
    return readdirSync(drillsDir)
      .filter(name => existsSync(join(drillsDir, name, 'journal.jsonl')))
      .sort()
  } catch (error) {
    throw new CommandError('usage', `the drills in ${drillsDir} cannot be read: ${(error as Error).message}`)
  }
}

/** Reads the drill with this id, or the newest drill. @throws CommandError if it is missing or unreadable */
export function readSavedDrill(drillsDir: string, id: string | undefined): SavedDrill {
  const ids = listDrillIds(drillsDir)
  const drillId = id ?? ids.at(-1)
  if (drillId === undefined)
    throw new CommandError(
      'usage',
      `no drill has been recorded in ${drillsDir}`,
      'start one with: runbook drill run FILE',
    )
  if (!ids.includes(drillId))
    throw new CommandError(
      'usage',
      `there is no drill '${drillId}' in ${drillsDir}`,
      ids.length === 0 ? undefined : `drills, the newest first: ${ids.slice(-5).reverse().join(', ')}`,
    )
  const location = locateRunFolder(drillsDir, drillId)
  try {
    const record = JSON.parse(readFileSync(join(location.folder, 'drill.json'), 'utf8')) as DrillRecord
    // oxlint-disable-next-line typescript/no-unnecessary-condition -- the value was read from a file and is not validated
    if (record.format !== 'runbook.drill-run/1')
      throw new Error('drill.json has a format that this version does not know')
    return { at: location, record, journal: readJournal(location.journal) }
  } catch (error) {
    throw new CommandError(
      'refused',
      `the drill ${drillId} cannot be read: ${(error as Error).message}`,
      "runbook drill stop FILE undoes the drill's active faults, and needs no journal",
    )
  }
}

/** Reads all drills, oldest first. Unreadable drills are skipped with a warning. */
export function readAllDrills(drillsDir: string, warn: (text: string) => void): readonly SavedDrill[] {
  const readOrWarn = <T>(read: () => readonly T[]): readonly T[] => {
    try {
      return read()
    } catch (error) {
      warn(`${(error as Error).message}\n`)
      return []
    }
  }
  return readOrWarn(() => listDrillIds(drillsDir)).flatMap(id =>
    readOrWarn(() => [readSavedDrill(drillsDir, id)]),
  )
}

export function readPhasePlan({ folder }: DrillFolder, phase: string): Plan | undefined {
  const path = join(folder, `${phase}.plan.json`)
  return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as Plan) : undefined
}

export function savePhasePlan({ folder }: DrillFolder, phase: string, plan: Plan): void {
  const json = JSON.stringify(plan, null, 1)
  writeFileSync(join(folder, `${phase}.plan.json`), `${json}\n`, { mode: 0o600, flush: true })
}

export function removeUnstartedDrill({ folder, journal }: DrillFolder): void {
  if (!existsSync(journal) || statSync(journal).size === 0) rmSync(folder, { recursive: true, force: true })
}
