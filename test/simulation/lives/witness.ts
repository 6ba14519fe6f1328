import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  findNodeOfHost,
  findSwarmOfHost,
  hasQuorum,
  isNodeUp,
} from '../../../src/catalog/docker/simulatedState.ts'
import { hasMajority, isReplicaRunning, getSimulatedDtr } from '../../../src/catalog/dtr/simulatedState.ts'
import { registryPaths } from '../../../src/catalog/registry/paths.ts'
import { getFilesLoadedByRegistry, simulateRegistryHttpStatus } from '../../../src/catalog/registry/state.ts'
import { getSimulatedUcp } from '../../../src/catalog/ucp/simulatedState.ts'
import type { Step } from '../../../src/plan/step.ts'
import { findSecretLeaks } from '../../../src/twin/leaks.ts'
import type { PlanReport } from '../../../src/views/text.ts'
import { listDamagedBackupFiles, listDataHosts, listMissingData, uploadData } from './data.ts'
import { listManagers, runsFolder, type Site } from './site.ts'

/** The promises that hold in every life. */
export type Invariant =
  | 'majority'
  | 'data'
  | 'once'
  | 'as planned'
  | 'second apply'
  | 'secrets'
  | 'no second install'
  | 'one at a time'
  | 'as declared'
  | 'advice'
  | 'no crash'

export class Violation extends Error {
  readonly invariant: Invariant
  constructor(invariant: Invariant, message: string) {
    super(message)
    this.invariant = invariant
  }
}

/** A command that a run has started on a host. */
export interface Job {
  readonly run: string
  readonly step: Step
  readonly op: number
  readonly plan: PlanReport
}

/** Watches what really happens on the simulated hosts, and compares it with the plans that were shown. */
export class Witness {
  /** The first violation. It is thrown after the command, so that the program cannot catch it. */
  violation: Violation | undefined
  /** Number of events so far that changed the hosts from outside. */
  disturbances = 0
  timesWell = 0
  private readonly site: Site
  private readonly plans = new Map<string, { readonly plan: PlanReport; readonly disturbances: number }>()
  /** Steps whose last command has succeeded, as 'RUN STEP', with the number of disturbances at that time. */
  private readonly completed = new Map<string, number>()
  private readonly checkedArguments = new Set<string>()

  constructor(site: Site) {
    this.site = site
  }

  report(invariant: Invariant, message: string): void {
    this.violation ??= new Violation(invariant, message)
  }

  /** Checks a command that is about to start. Returns undefined for the commands of drills, which show no such plan. */
  startJob(name: string, shown: PlanReport | undefined): Job | undefined {
    const [, run = '', id = '', op = ''] = /^([^.]+)\.(.+)\.\d+\.(\d+)$/.exec(name) ?? []
    if (shown && !this.plans.has(run)) this.plans.set(run, { plan: shown, disturbances: this.disturbances })
    const { plan, disturbances } = this.plans.get(run) ?? {}
    if (plan === undefined) return undefined
    // `collect` takes back its steps after a failure, by the undo that its plan has for them.
    if (plan.plan.steps.some(step => step.undo !== undefined && `undo:${step.id}` === id)) return undefined
    const step = plan.plan.steps.find(step => step.id === id)
    if (step === undefined) {
      this.report('as planned', `${id} ran, but is not in the plan`)
      return undefined
    }
    if (
      disturbances === this.disturbances &&
      plan.outlooks.some(({ step, will }) => step === id && will === 'hold')
    )
      this.report('as planned', `${id} ran, but the plan showed it as done`)
    if (this.completed.get(`${run} ${id}`) === this.disturbances && step.inDoubt !== 'repeat')
      this.report('once', `${id} ran again after it had succeeded`)
    const group = { 'dtr.install': 'dtr', 'swarm.init': 'swarm', 'ucp.install': 'swarm' }[step.kind]
    const holders = group === undefined ? [] : listDataHosts(this.site)[group as 'dtr' | 'swarm']
    if (this.site.acknowledged.length > 0 && holders.length > 0)
      this.report('no second install', `${id} ran, although ${holders.join(', ')} still had the data`)
    return { run, step, op: Number(op), plan }
  }

  endJob({ run, step, op }: Job, code: number | undefined): void {
    if (code === 0 && step.run.slice(op + 1).every(later => 'await' in later))
      this.completed.set(`${run} ${step.id}`, this.disturbances)
  }

  hasCompleted(run: string, step: string): boolean {
    return this.completed.has(`${run} ${step}`)
  }

  /** Calls `effect`, and reports each majority that it costs although the plan did not say so. */
  watchMajorities<T>({ step, plan }: Job, effect: () => T): T {
    const before = this.listMajorities()
    const result = effect()
    const after = this.listMajorities()
    const lost = before.filter(group => !after.includes(group))
    const { lowest = {}, margins = {} } = plan.outlooks.find(outlook => outlook.step === step.id) ?? {}
    const isAnnounced = [...Object.values(lowest), ...Object.values(margins)].some(({ spare }) => spare < 0)
    if (lost.length > 0 && !isAnnounced)
      this.report(
        'majority',
        `${step.id} cost ${lost.join(' and ')} the majority, and the plan did not say so`,
      )
    return result
  }

  private listMajorities(): readonly string[] {
    const { simulation } = this.site
    const swarms = listDataHosts(this.site).swarm.flatMap(
      host => findSwarmOfHost(simulation, host)?.swarm ?? [],
    )
    const dtr = getSimulatedDtr(simulation)
    return [
      ...(swarms.some(swarm => hasQuorum(simulation, swarm)) ? ['the swarm'] : []),
      ...(dtr && hasMajority(simulation, dtr) ? ['DTR'] : []),
    ]
  }

  checkCommandLine(argv: readonly string[]): void {
    const unchecked = argv.filter(argument => !this.checkedArguments.has(argument))
    for (const argument of unchecked) this.checkedArguments.add(argument)
    if (unchecked.length > 0) this.checkSecrets('a command line', unchecked)
  }

  checkSecrets(place: string, texts: readonly string[]): void {
    if (findSecretLeaks(this.site.secrets, [], texts).length > 0)
      this.report('secrets', `a secret is in ${place}`)
  }

  /** Searches the plans and journals of all runs, and the hosts' leases, audit logs and copies of journals. */
  checkStoredSecrets(): void {
    const paths = existsSync(runsFolder) ? readdirSync(runsFolder, { recursive: true, encoding: 'utf8' }) : []
    const files = paths.filter(path => /\.jsonl?$/.test(path))
    this.checkSecrets(
      'the files of a run',
      files.map(path => readFileSync(join(runsFolder, path), 'utf8')),
    )
    const records = Object.values(this.site.simulation.hosts).map(({ custody }) =>
      JSON.stringify(custody ?? {}),
    )
    this.checkSecrets("a host's records", records)
  }

  /** Checks a cluster that `status` calls well against the simulated hosts themselves. */
  checkAsDeclared(): void {
    const [difference] = listDifferences(this.site)
    if (difference !== undefined) this.report('as declared', `status has nothing to say, but ${difference}`)
    if (!uploadData(this.site)) this.report('as declared', 'status has nothing to say, but an upload fails')
    const missing = listMissingData(this.site)
    if (missing.length > 0) this.report('data', `${missing.length} acknowledged uploads are gone`)
    const [damaged] = listDamagedBackupFiles()
    if (damaged !== undefined) this.report('data', `${damaged} of a complete backup was overwritten`)
  }
}

function* listDifferences({ simulation, playbook, env }: Site): Iterable<string> {
  const { ucp, swarm, dtr, registry, vars } = playbook
  const managers = listManagers(playbook)
  const nodes = [...managers, ...((ucp ?? swarm)?.workers ?? [])]
  for (const host of nodes) {
    const { node } = findNodeOfHost(simulation, host) ?? {}
    const role = managers.includes(host) ? 'manager' : 'worker'
    if (node?.role !== role || !isNodeUp(simulation, node)) yield `${host} is not a working ${role}`
  }
  if (new Set(nodes.map(host => findSwarmOfHost(simulation, host)?.id)).size > 1) yield 'there are two swarms'
  if (ucp && getSimulatedUcp(simulation)?.version !== ucp.version) yield 'UCP has another version'
  if (dtr && getSimulatedDtr(simulation)?.version !== dtr.version) yield 'DTR has another version'
  const members = Object.entries(getSimulatedDtr(simulation)?.members ?? {})
  for (const { host } of dtr?.replicas ?? [])
    if (!members.some(([id, member]) => member.host === host && isReplicaRunning(simulation, id, host)))
      yield `${host} runs no replica`
  for (const host of registry?.hosts ?? []) {
    if (simulateRegistryHttpStatus(simulation, host, registry?.port ?? 5000) !== 401)
      yield `the member on ${host} does not serve`
    if (
      !getFilesLoadedByRegistry(simulation, host)?.[registryPaths.secrets]?.includes(
        env['REGISTRY_SECRET'] ?? '',
      )
    )
      yield `the member on ${host} runs with an old secret`
  }
  for (const [host, { roles }] of Object.entries(playbook.hosts)) {
    const { files = {} } = simulation.hosts[host] ?? {}
    if (!roles?.includes('app')) continue
    if (files['/etc/app/loaded']?.content !== `${vars?.release}\n`) yield `${host} has not loaded the release`
    if (files['/etc/app/password']?.content !== env['APP_PASSWORD']) yield `${host} has an old password`
  }
}
