import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { nameWithInventory } from '../../adapters/terminal/inventoryFlag.ts'
import { nameTarget } from '../settings.ts'
import { readAllDrills } from '../../drills/folder.ts'
import { describeDrillResult } from '../../drills/report/content.ts'
import { buildSavedDrillReport } from '../../drills/reports.ts'
import { isMajorityLost } from '../../plan/quorum.ts'
import { readSavedPlan } from '../../plan/saved.ts'
import { labelEnding, labelFailure } from '../../views/failure.ts'
import { plainStyle, pluralize } from '../../views/layout.ts'
import { describeQuorumFailureTolerance, formatMembersUp } from '../../views/quorumText.ts'
import { renderPlanText } from '../../views/text.ts'
import { getPlanReport } from '../../workflow/plans/planFile.ts'
import { listRunIds, loadRun } from '../../workflow/runs/runFolder.ts'
import { formatAge } from '../../workflow/plans/snapshot.ts'
import type { ChangeDetails, ScheduleStatus, TeamClient } from '../requests.ts'
import { describeChangeStage, listSigners } from '../statusTexts.ts'
import type { ClusterHealth } from '../health.ts'

export interface TeamPage {
  readonly at: string
  readonly warnings: readonly string[]
  readonly sections: readonly {
    readonly title: string
    readonly ifEmpty: string
    readonly entries: readonly Entry[]
  }[]
}

export interface Entry {
  readonly anchor: string
  readonly title: string
  readonly state: string
  readonly tone: 'good' | 'warn' | 'bad' | 'plain'
  readonly facts: readonly (readonly [label: string, value: string])[]
  readonly texts: readonly { readonly title: string; readonly text: string; readonly isOpen?: boolean }[]
}

export interface PageFolders {
  readonly runsDir: string
  readonly drillsDir: string
}

const MAX_ENTRIES = 20
const MAX_CHANGES = 50

/** Collects the data for the team's status page from the database and from a folder's runs and drills. Contacts no host. */
export async function readTeamPage(
  client: Pick<TeamClient, 'list' | 'schedules' | 'warnings'>,
  folders: PageFolders,
  nowMs: number,
): Promise<TeamPage> {
  const [changes, schedules, warnings] = await Promise.all([
    client.list(MAX_CHANGES),
    client.schedules(),
    client.warnings().then(list => [...list]),
  ])
  const open = changes.filter(({ stage }) => stage !== 'over')
  const ended = changes
    .filter(({ stage }) => stage === 'over')
    .reverse()
    .slice(0, MAX_ENTRIES)
  const runs = [...ended.map(describeChange), ...describeRuns(folders.runsDir)]
  const drills = describeDrills(folders.drillsDir, text => void warnings.push(text.trim()))
  const clusters = [
    ...schedules.filter(({ does }) => does === 'status').map(check => describeHealth(check, nowMs)),
    ...schedules.filter(({ does }) => does === 'drift').map(describeCluster),
  ]
  return {
    at: formatTime(new Date(nowMs).toISOString()),
    warnings,
    sections: [
      {
        title: 'Clusters',
        ifEmpty: 'No cluster is watched: team.yml has no status or drift schedule.',
        entries: clusters,
      },
      { title: 'Open changes', ifEmpty: 'No change is waiting.', entries: open.map(describeChange) },
      { title: 'Runs', ifEmpty: 'Nothing has run yet.', entries: runs },
      { title: 'Drills', ifEmpty: 'No drill has been run here yet.', entries: drills },
      { title: 'Schedules', ifEmpty: 'There are no schedules.', entries: schedules.map(describeSchedule) },
    ],
  }
}

const toneOf = ({ verdict }: ClusterHealth): Entry['tone'] =>
  verdict === 'ok' ? 'good' : verdict === 'at risk' ? 'warn' : 'bad'
const stateOf = ({ name, headline }: ClusterHealth): string => headline.slice(`${name}: `.length)

function describeHealth(
  { name, file, inventory, code, health, endedAt, said = '' }: ScheduleStatus,
  nowMs: number,
): Entry {
  const describeAge = (time: string | undefined): string =>
    time === undefined ? 'none on record' : `${formatAge(time, nowMs)} ago`
  const failure = code === undefined ? 'not checked yet' : `the check failed with exit code ${code}`
  const tone = health && toneOf(health)
  return {
    anchor: `cluster-${name}`,
    title: health?.name ?? file,
    state: health ? stateOf(health) : failure,
    tone: tone ?? (code === undefined ? 'plain' : 'bad'),
    facts: [
      ['Last backup', health ? describeAge(health.backupAt) : ''],
      ['Last test restore', health ? describeAge(health.restoreAt) : ''],
      ['Playbook', nameTarget({ file, inventory })],
      ['Checked', formatTime(endedAt)],
    ],
    texts: [{ title: 'Status output', text: said, isOpen: tone !== 'good' }],
  }
}

function describeCluster(driftCheck: ScheduleStatus): Entry {
  const { name, file, inventory, code, cluster, endedAt, said: output = '', wrong = [], health } = driftCheck
  const details =
    cluster?.plan === undefined ? { title: 'Output', text: output } : { title: 'Plan', text: cluster.plan }
  const groups = Object.entries(cluster?.groups ?? {})
  const isDegraded = groups.some(([, { up, members }]) => up < members)
  const [state, tone] = ((): readonly [string, Entry['tone']] => {
    if (code === undefined) return ['not checked yet', 'plain']
    if (health) return [stateOf(health), toneOf(health)]
    if (code === exits.unreachable) return ['a host does not answer', 'bad']
    if (groups.some(([, margin]) => margin.members > 0 && isMajorityLost(margin)))
      return ['a quorum is lost', 'bad']
    if (code === exits.changes) return [`drift: ${pluralize(wrong.length, 'step')} would run`, 'warn']
    if (code !== exits.ok) return [`the check failed with exit code ${code}`, 'bad']
    return isDegraded ? ['members are down', 'warn'] : ['matches its playbook', 'good']
  })()
  return {
    anchor: `cluster-${name}`,
    title: cluster?.name ?? file,
    state,
    tone,
    facts: [
      ['Playbook', nameTarget({ file, inventory })],
      ['Checked', formatTime(endedAt)],
      ...groups.map(
        ([group, margin]) =>
          [group, `${formatMembersUp(margin)} up, ${describeQuorumFailureTolerance(margin)}`] as const,
      ),
    ],
    texts: code === exits.ok ? [] : [details],
  }
}

function describeChange(change: ChangeDetails): Entry {
  const { id, stage, code, plan, digest = '' } = change
  const isWaiting = stage === 'to approve'
  const isFailed = code !== undefined && code !== exits.ok && code !== exits.unanswered
  const progress = isFailed ? `failed with exit code ${code}` : describeChangeStage(change)
  const saved = plan === undefined ? undefined : readSavedPlan(plan)
  const render = (commands: boolean): string =>
    saved === undefined ? '' : renderPlanText(getPlanReport(saved), plainStyle, { commands })
  return {
    anchor: id,
    title: `${change.cluster}: ${nameTarget(change)}`,
    state: isWaiting ? 'waiting for approval' : progress,
    tone: isFailed ? 'bad' : code === exits.ok ? 'good' : isWaiting ? 'warn' : 'plain',
    facts: [
      ['Change', id],
      ['Requested', `${formatTime(change.at)} by ${change.by}`],
      ['Commit', change.commit?.slice(0, 12) ?? ''],
      ['Reason', change.reason ?? ''],
      ['Ended', formatTime(change.endedAt)],
      ['Approvals', isWaiting ? describeChangeStage(change) : ''],
      ['Signatures from', listSigners(change).join(', ')],
      ['To approve', isWaiting ? `runbook team approve ${id} --digest ${digest.slice(0, 12)}` : ''],
    ],
    texts: [
      { title: 'How it ended', text: stage === 'over' ? change.said : '', isOpen: isFailed },
      { title: 'Plan', text: render(false), isOpen: isWaiting },
      { title: 'Plan with every command', text: isWaiting ? render(true) : '' },
    ],
  }
}

function describeRuns(runsDir: string): readonly Entry[] {
  return listRunIds(runsDir)
    .slice(-MAX_ENTRIES)
    .reverse()
    .map(id => {
      const entry = { anchor: `run-${id}`, facts: [['Run', id]] as const }
      try {
        const { plan, origin, past } = loadRun(runsDir, id)
        const state = labelEnding(past.events)
        const results = new Map<string, string>()
        for (const event of past.events)
          if (event.kind === 'step-done' || event.kind === 'step-failed')
            results.set(
              event.step,
              event.kind === 'step-done' ? event.how : labelFailure(event.failure).toLowerCase(),
            )
        const steps = plan.steps
          .filter(step => results.get(step.id) !== 'already')
          .map(step => `${results.get(step.id) ?? 'not done'}: ${step.title}`)
        return {
          ...entry,
          title: `${plan.name}: ${nameWithInventory(origin.named, origin.inventory)}`,
          state,
          tone: state === 'done' ? 'good' : state === 'not ended' || state === 'waiting' ? 'warn' : 'bad',
          facts: [...entry.facts, ['Started', `${formatTime(past.events[0]?.at)}, outside team mode`]],
          texts: [{ title: 'Plan', text: steps.join('\n') }],
        }
      } catch (error) {
        if (!(error instanceof CommandError)) throw error
        return {
          ...entry,
          title: id,
          state: 'unreadable',
          tone: 'bad',
          texts: [{ title: 'Reason', text: error.message }],
        }
      }
    })
}

function describeDrills(drillsDir: string, warn: (text: string) => void): readonly Entry[] {
  return readAllDrills(drillsDir, warn)
    .slice(-MAX_ENTRIES)
    .reverse()
    .map(saved => {
      const report = buildSavedDrillReport(saved)
      const phaseLines = report.phases.map(({ outcome, title }) => `${outcome}: ${title}`)
      const isJudged = report.outcome !== 'not ended' && report.passed !== null
      return {
        anchor: `drill-${report.id}`,
        title: report.name,
        state: describeDrillResult(report),
        tone: !isJudged ? 'plain' : report.passed ? 'good' : 'bad',
        facts: [
          ['Drill', report.id],
          ['Mode', report.mode],
          ['Started', `${formatTime(report.startedAt)} by ${report.by}`],
        ],
        texts: [{ title: 'Plan', text: phaseLines.join('\n') }],
      }
    })
}

function describeSchedule(schedule: ScheduleStatus): Entry {
  const { name, at, does, wrong, said: output = '', endedAt } = schedule
  const result = wrong?.length ? `${wrong.length} to investigate` : 'all is well'
  return {
    anchor: `schedule-${name}`,
    title: name,
    state: wrong === undefined ? 'has not run yet' : result,
    tone: wrong === undefined ? 'plain' : wrong.length === 0 ? 'good' : 'warn',
    facts: [
      ['Task', `${does} of ${nameTarget(schedule)}`],
      ['Due (crontab, UTC)', at],
      ['Last run', formatTime(endedAt)],
    ],
    texts: [
      { title: 'Problems', text: wrong?.join('\n') ?? '' },
      { title: 'Output', text: output },
    ],
  }
}

function formatTime(time: string | undefined): string {
  return time === undefined || time === '' ? '' : `${time.slice(0, 16).replace('T', ' ')} UTC`
}
