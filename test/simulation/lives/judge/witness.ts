import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { CommandLine } from '../../../../src/hosts/commandLine.ts'
import { parseScriptCall } from '../../../../src/os/scriptCall.ts'
import type { Plan, Step } from '../../../../src/plan/step.ts'
import { findSecretLeaks } from '../../../../src/simulator/leaks.ts'
import type { PlanReport } from '../../../../src/views/planReport.ts'
import type { RunOrigin } from '../../../../src/workflow/runs/runFolder.ts'
import { folder, runsFolder, type Site } from '../site.ts'
import { forgetUploadsLostTo, forgetUploadsOfUnusableRaftLogs, listLostStores } from './copies.ts'
import { listDataHosts } from './data.ts'
import { listChangedProperties, type Properties, readHealthyMembers } from './healthyMembers.ts'
import { listAnnouncedRequests } from './interruptions.ts'
import { isLastOfMajority, listDroppedReplicas, listMajorities } from './members.ts'
import { forgetRowsTakenBack, mayMisplaceService, noteOrderedRestores } from './rows.ts'
import { afterEffect, atHostCommand, atInterruption, type Rules } from './rules.ts'
import { type Cause, Traffic } from './traffic.ts'

/** A command that a run has started on a host. */
export interface Job {
  readonly run: string
  readonly step: Step | undefined
  readonly op: number
  readonly cause: Cause
  /** Set if the operator has ordered the damage that the command does. */
  readonly orderedBy: 'reset' | 'drill' | undefined
  /** Set for a command of `runbook repair`: the members that were healthy when its stage began. */
  readonly healthyMembers?: Properties | undefined
}

const INSTALLS: { readonly [kind: string]: 'dtr' | 'swarm' } = {
  'dtr.install': 'dtr',
  'restore.newSwarm': 'swarm',
  'swarm.init': 'swarm',
  'ucp.install': 'swarm',
}

/** A job is named RUN.STEP.ATTEMPT.OP. In a drill, the run is DRILL.PHASE, or DRILL.undo-NAME.TIME. */
const JOB_NAME = /^([^.]+)\.(.+)\.\d+\.(\d+)$/
const DRILL_JOB_NAME = /^([^.]+\.[^.]+(?:\.\d+)?)\.(.+)\.\d+\.(\d+)$/

/** The warning that a restore goes without the newest raft log. */
const RAFT_LOG_WARNING = 'warning[RB0590]'

const readJson = (path: string): unknown =>
  existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : undefined

/** Reads the plan of a rollback or of a drill's phase, which the program hands to no terminal. */
function readStoredPlan(run: string): Plan | undefined {
  const [id = '', phase] = run.split('.')
  const path = phase
    ? join(folder, '.runbook/drills', id, `${phase}.plan.json`)
    : join(runsFolder, id, 'plan.json')
  return readJson(path) as Plan | undefined
}

/** Reads the command that has planned a run. For `resume --replan` it is the command of the replaced run. */
export const readPlanningCommand = (run: string): string =>
  (readJson(join(runsFolder, run, 'run.json')) as RunOrigin | undefined)?.by?.verb ?? 'apply'

interface Origin {
  readonly isReset: boolean
  readonly plan: Plan | undefined
  readonly forecasts: PlanReport['forecasts']
  /** Length of `damaged` when the run began. */
  readonly since: number
}

/** Watches what really happens on the simulated hosts, and collects the faults that the rules find in it. */
export class Witness {
  /** Each fault as 'RULE: WORDS', with the number of events after which it first showed. */
  readonly faults = new Map<string, number>()
  eventCount = 0
  /** True from any damage, mishap or failed command until the cluster is well again. */
  isDamaged = false
  /** True from a mishap until the cluster is well again. */
  hadMishap = false
  readonly traffic: Traffic
  private readonly site: Site
  /** The hosts, and the variables of secrets, that events have changed, in order. Its length serves as a clock. */
  private readonly damaged: string[] = []
  /** Length of `damaged` when the cluster was last well. */
  private wellAt = 0
  /** True if a screen has shown RAFT_LOG_WARNING since the cluster was last well. */
  private isWarnedOfRaftLog = false
  /** The storages that were lost when images were restored into another, since the cluster was last well. */
  private givenUpStores: readonly string[] = []
  /** How each run began. */
  private readonly runs = new Map<string, Origin>()
  /** Steps whose last command has succeeded, as 'RUN STEP', with the length of `damaged` at that time. */
  private readonly completed = new Map<string, number>()
  /** Texts that must not contain a secret, by their place. */
  private readonly texts = new Map<string, Set<string>>()

  /** @param tell adds a line to the story */
  constructor(site: Site, tell?: (line: string) => void) {
    this.site = site
    this.traffic = new Traffic(site, (refused, requests, cause) => {
      const since = cause && requests.length > 0 ? ` (${cause.step})` : ''
      tell?.(`client ${refused.length > 0 ? `refused ${refused.join(' ')}${since}` : 'served'}`)
      if (cause) this.judge(atInterruption, { requests, ...cause })
    })
  }

  /** Applies rules. Host names are left out, so that lives with the same fault give the same words. */
  judge<Observation>(rules: Rules<Observation>, observation: Observation): void {
    for (const [rule, findFault] of Object.entries(rules)) {
      const words = findFault(observation)
      if (words === false) continue
      const fault = `${rule}: ${words.replaceAll(/(?<![.@])\b(?:[mwdr]|lb)\d\b/g, 'a host')}`
      if (!this.faults.has(fault)) this.faults.set(fault, this.eventCount)
    }
  }

  /** Notes an event that has happened. @param names the hosts, or the variable of a secret, that it has changed */
  noteEvent(names: readonly string[]): void {
    this.damaged.push(...names)
    if (names.length > 0) this.isDamaged = true
    this.traffic.requestAfter(undefined)
  }

  noteWellCluster(): void {
    this.wellAt = this.damaged.length
    this.isWarnedOfRaftLog = false
    this.givenUpStores = []
  }

  /** Notes a text at the moment at which the operator sees it. */
  noteOutput(text: string): void {
    this.isWarnedOfRaftLog ||= text.includes(RAFT_LOG_WARNING)
  }

  /** Notes a stage of a repair, by the command that does the same. Returns what the stage must leave as it is. */
  beginStage(command: string): Properties {
    noteOrderedRestores(this.site, command, false)
    const damagedHosts = this.damaged.slice(this.wellAt)
    return readHealthyMembers(this.site, {
      isUndamaged: host => !this.hadMishap && !damagedHosts.includes(host),
      givenUpStores: this.givenUpStores,
    })
  }

  noteMishap(): void {
    this.isDamaged = this.hadMishap = true
  }

  private isDamagedSince({ id, host, goal }: Step, since: number): boolean {
    const names = this.damaged.slice(since)
    return names.length > 0 && new RegExp(`\\b(${names.join('|')})\\b`).test(JSON.stringify([id, host, goal]))
  }

  private getOrigin(run: string, command: string, shown: PlanReport | undefined): Origin {
    const origin = this.runs.get(run) ?? {
      isReset: (command === 'resume --replan' ? readPlanningCommand(run) : command) === 'reset',
      plan: shown?.plan ?? readStoredPlan(run),
      forecasts: shown?.forecasts ?? [],
      since: this.damaged.length,
    }
    this.runs.set(run, origin)
    return origin
  }

  /** Judges a command that is about to start. Returns undefined for a request of a drill's own client. */
  startJob(
    name: string,
    line: CommandLine,
    typedCommand: string,
    shown: PlanReport | undefined,
  ): Job | undefined {
    const { name: script = '', args: [, unit = ''] = [] } = parseScriptCall(line) ?? {}
    if (/^runbook-drill-(canary|client)$/.test(script)) return undefined
    const isDrill = typedCommand.startsWith('drill')
    const [, run = '', id = '', op = ''] = (isDrill ? DRILL_JOB_NAME : JOB_NAME).exec(name) ?? []
    const { isReset, plan, forecasts, since } = this.getOrigin(run, typedCommand, shown)
    const step = plan?.steps.find(step => step.id === id)
    // `collect` takes back its steps after a failure, and a drill its faults.
    const isUndo =
      script === 'runbook-drill-undo' || plan?.steps.some(step => step.undo && `undo:${step.id}` === id)
    const isShownAsDone =
      step !== undefined &&
      forecasts.some(({ step, will }) => step === id && will === 'hold') &&
      !this.isDamagedSince(step, since)
    const completedAt = this.completed.get(`${run} ${id}`)
    const kind = step?.kind ?? id.replace(/@.*/, '')
    if (this.isWarnedOfRaftLog && (kind === 'restore.swarm' || kind === 'restore.newSwarm'))
      forgetUploadsOfUnusableRaftLogs(this.site)
    if (kind === 'restore.images') this.givenUpStores = [...this.givenUpStores, ...listLostStores(this.site)]
    const installed = this.site.acknowledged.length > 0 ? INSTALLS[kind] : undefined
    this.judge(atHostCommand, {
      step: kind,
      shownAs: isShownAsDone ? 'done' : step || isUndo ? 'due' : 'missing',
      hasSucceededBefore: !!step && completedAt !== undefined && !this.isDamagedSince(step, completedAt),
      // A package starts its unit, and the majority that this makes for a moment is not one that the run has found.
      restartsLastOfMajority:
        script === 'runbook-step-restart' &&
        !!step &&
        !this.completed.has(`${run} step.package@${step.host}:${unit}`) &&
        isLastOfMajority(this.site, step.host, unit),
      installsBeside: installed ? listDataHosts(this.site)[installed] : [],
    })
    // On another node, the restored copy replaces the old one only when the service is led there.
    if (/^runbook-volume-(swap|rehome)$/.test(script)) forgetRowsTakenBack(this.site, id)
    const orderedBy = isReset ? 'reset' : script === 'runbook-drill-strike' ? 'drill' : undefined
    // A drill shows no plans.
    const announced = step && !isDrill ? listAnnouncedRequests(step) : []
    const risked = mayMisplaceService(this.site, kind, step?.notes) ? (['lookup'] as const) : []
    return {
      run,
      step,
      op: Number(op),
      cause: { step: kind, announced: [...announced, ...risked] },
      orderedBy,
    }
  }

  /** Returns the job of a command whose stage has no plan, and so has announced no interruption. */
  startUnplannedJob(stage: string): Job {
    return { run: stage, step: undefined, op: 0, cause: { step: stage, announced: [] }, orderedBy: undefined }
  }

  /** Calls an effect of a job, and judges what it does to the majorities and to the client. */
  watchEffect<T>({ cause, orderedBy, healthyMembers }: Job, effect: () => T): T {
    const { site, traffic } = this
    const [before, droppedBefore] = [listMajorities(site), listDroppedReplicas(site)]
    const result = orderedBy === 'reset' ? forgetUploadsLostTo(site, effect, { isIntended: true }) : effect()
    const [after, dropped] = [listMajorities(site), listDroppedReplicas(site)]
    if (orderedBy === undefined)
      this.judge(afterEffect, {
        step: cause.step,
        before,
        after,
        droppedReplicas: dropped.length > droppedBefore.length ? dropped.length : 0,
        changedByRepair: healthyMembers ? listChangedProperties(site, healthyMembers) : [],
      })
    traffic.requestAfter(orderedBy ? undefined : cause)
    return result
  }

  endJob({ run, step, op }: Job, code: number | undefined): void {
    // A pause that was cut short begins anew.
    if (step?.kind === 'volume.stop' || step?.kind === 'volume.start') return
    // So does what a backup has saved during that pause, since all of it must be from one moment.
    if (step?.kind === 'backup.data' && step.within) return
    if (code === 0 && step?.run.slice(op + 1).every(later => 'await' in later))
      this.completed.set(`${run} ${step.id}`, this.damaged.length)
  }

  hasCompleted(run: string, step: string): boolean {
    return this.completed.has(`${run} ${step}`)
  }

  /** Keeps texts for the search for secrets at the end of the life. */
  keepTexts(place: string, texts: readonly string[]): void {
    const kept = this.texts.get(place) ?? new Set()
    this.texts.set(place, kept)
    for (const text of texts) kept.add(text)
  }

  /** Keeps the plans and journals of all runs, and the hosts' leases, audit logs and copies of journals. */
  keepRecords(): void {
    const paths = existsSync(runsFolder) ? readdirSync(runsFolder, { recursive: true, encoding: 'utf8' }) : []
    const files = paths.filter(path => /\.jsonl?$/.test(path))
    this.keepTexts(
      'the files of a run',
      files.map(path => readFileSync(join(runsFolder, path), 'utf8')),
    )
    const records = Object.values(this.site.simulation.hosts).map(({ custody }) =>
      JSON.stringify(custody ?? {}),
    )
    this.keepTexts("a host's records", records)
  }

  listPlacesWithSecrets(): readonly string[] {
    return [...this.texts].flatMap(([place, texts]) =>
      findSecretLeaks(this.site.secrets, [], [...texts]).length > 0 ? place : [],
    )
  }
}
