import { existsSync, readdirSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import type { Io } from '../adapters/terminal/io.ts'
import type { Plan } from '../plan/step.ts'
import type { OverdueDrill } from '../views/status.ts'
import { loadDrill } from './file/read.ts'
import { readAllDrills, type SavedDrill } from './folder.ts'
import type { DrillReport } from './report/report.ts'
import { buildSavedDrillReport } from './reports.ts'

export function countDaysSinceLastCompletedDrill(
  name: string,
  reports: readonly DrillReport[],
  modes: readonly string[],
  nowMs: number,
): number | undefined {
  const lastCompleted = reports.findLast(
    report => report.name === name && report.outcome === 'done' && modes.includes(report.mode),
  )
  // A simulated drill starts at the real time but runs on a fast simulated clock, so its end time can be in the future.
  return lastCompleted && Math.max(0, nowMs - Date.parse(lastCompleted.endedAt)) / 86_400_000
}

/** Builds the reports of the drills that ran on these hosts. Compares host addresses, as drill names are not unique. */
export function buildDrillReportsForCluster(
  hosts: Plan['hosts'],
  drills: readonly SavedDrill[],
): readonly DrillReport[] {
  const addresses = new Set(Object.values(hosts).map(({ address }) => address))
  return drills
    .filter(({ record }) => Object.values(record.hosts).some(({ address }) => addresses.has(address)))
    .map(buildSavedDrillReport)
}

/**
 * Finds the drills in the playbook's `drills` folder that have not run on real hosts within their `cadence`. The most
 * overdue drill comes first.
 */
export function findOverdueDrills(
  playbook: string,
  hosts: Plan['hosts'],
  drillsDir: string,
  io: Pick<Io, 'cwd' | 'clock' | 'err'>,
): readonly OverdueDrill[] {
  const folder = join(dirname(playbook), 'drills')
  if (!existsSync(folder)) return []
  const scheduled = readdirSync(folder)
    .filter(name => /\.ya?ml$/.test(name))
    .sort()
    .flatMap(name => {
      const path = join(folder, name)
      const { file } = loadDrill(path)
      if (file?.cadence === undefined || resolve(folder, file.cluster) !== playbook) return []
      return [{ name: file.name, path, everyDays: Number.parseInt(file.cadence, 10) }]
    })
  if (scheduled.length === 0) return []
  const reports = buildDrillReportsForCluster(hosts, readAllDrills(resolve(io.cwd, drillsDir), io.err))
  return scheduled
    .flatMap(({ name, path, everyDays }) => {
      const days = countDaysSinceLastCompletedDrill(name, reports, ['isolated', 'live'], io.clock.now())
      if (days !== undefined && days <= everyDays) return []
      const file = relative(io.cwd, path)
      return [{ drill: name, file, everyDays, ...(days !== undefined && { days: Math.floor(days) }) }]
    })
    .sort((a, b) => (b.days ?? Infinity) - b.everyDays - ((a.days ?? Infinity) - a.everyDays) || 0)
}
