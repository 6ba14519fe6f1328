import { renameSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Io } from '../workflow/terminal/io.ts'
import { type Change, Requests, type Scheduled, type Stage } from './requests.ts'

const PAUSE_MS = 15_000
/** Only this many of the newest changes are included in the metrics. */
const NEWEST = 100

/** Rewrites the metrics file periodically. While the database is unreachable, the file is left unchanged. */
export async function writeMetrics(url: string, path: string, io: Pick<Io, 'err'>): Promise<never> {
  for (let lastError = ''; ;) {
    try {
      const requests = await Requests.open(url)
      try {
        writeFileSync(`${path}.part`, metricsText(await requests.list(NEWEST), await requests.schedules()))
        renameSync(`${path}.part`, path)
      } finally {
        await requests.close()
      }
      lastError = ''
    } catch (error) {
      const { message } = error as Error
      if (message !== lastError) io.err(`could not write the metrics file: ${message}\n`)
      lastError = message
    }
    await sleep(PAUSE_MS)
  }
}

const stages: readonly Exclude<Stage, 'over'>[] = ['waiting', 'planning', 'to approve', 'applying']

/** Formats the metrics for Prometheus. See https://prometheus.io/docs/instrumenting/exposition_formats/. */
export function metricsText(changes: readonly Change[], schedules: readonly Scheduled[]): string {
  const metric = (name: string, help: string, lines: readonly string[]): string =>
    [`# HELP ${name} ${help}`, `# TYPE ${name} gauge`, ...lines.map(line => `${name}${line}`), ''].join('\n')
  const ran = schedules.filter(schedule => schedule.code !== undefined && schedule.endedAt !== undefined)
  const labelsOf = ({ name, does }: Scheduled): string => `{schedule="${name}",does="${does}"}`
  return [
    metric(
      'runbook_team_changes',
      'Number of unfinished changes.',
      stages.map(stage => `{stage="${stage}"} ${changes.filter(change => change.stage === stage).length}`),
    ),
    metric(
      'runbook_team_schedule_wrong',
      'Number of problems found by the last run of the schedule.',
      ran.map(schedule => `${labelsOf(schedule)} ${schedule.wrong?.length ?? 0}`),
    ),
    metric(
      'runbook_team_schedule_exit_code',
      'Exit code of the last run of the schedule.',
      ran.map(schedule => `${labelsOf(schedule)} ${schedule.code ?? ''}`),
    ),
    metric(
      'runbook_team_schedule_ended_seconds',
      'Unix time at which the last run of the schedule ended.',
      ran.map(schedule => `${labelsOf(schedule)} ${Math.floor(Date.parse(schedule.endedAt ?? '') / 1000)}`),
    ),
  ].join('')
}
