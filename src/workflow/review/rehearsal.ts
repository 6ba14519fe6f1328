import { readFileSync } from 'node:fs'
import { isAbsolute, join } from 'node:path'
import { products } from '../../catalog/index.ts'
import { findPinnedText } from '../../plan/encoding.ts'
import { preview } from '../../plan/preview.ts'
import type { Rehearsed } from '../../plan/rehearsed.ts'
import type { Level } from '../../plan/saved.ts'
import type { Check, Digest, Json, Plan, Step } from '../../plan/step.ts'
import { createRedact } from '../../run/redact.ts'
import { openSessions, type World } from '../../run/world.ts'
import { pairCases, playAll } from '../../twin/cases.ts'
import { virtualClock } from '../../twin/clock.ts'
import { connectTwin } from '../../twin/connect.ts'
import type { Estate } from '../../twin/estate.ts'
import { type Fault, faultKinds } from '../../twin/faults.ts'
import { play, type Stage } from '../../twin/play.ts'
import { rehearse } from '../../twin/rehearse.ts'
import { failureLine, lastLines } from '../../views/failure.ts'
import { Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'
import { leaveOut } from '../reach/leaveOut.ts'
import type { ValidPlaybook } from '../reach/load.ts'
import { ownCommands } from './ownCommands.ts'
import { bareEstate } from '../../catalog/os/bareHost.ts'
import { type Survey, survey } from '../reach/survey.ts'
import { factsOf } from '../reach/connect.ts'

/** The pretended hosts' day. Any fixed one, so that the same playbook gives the same plan and the same rehearsal. */
const DAY_MS = Date.UTC(2026, 0, 1)
const WIDTH = 10

/** Pretended hosts, and what they are in words. */
export interface SimulatedHosts {
  readonly from: string
  readonly estate: Estate
  /** Goals of the earlier playbook's steps that the simulation cannot show, and that are taken to hold. */
  readonly assumed?: readonly Check[]
}

export interface Draw {
  /** At most so many failures; 0: all. */
  readonly most: number
  /** Also so many pairs of them, the second in the resume after the first. */
  readonly pairs?: number
  readonly seed: number
  /** Called now and then with how many are through. */
  readonly tell?: (through: number, of: number) => void
}

const TELL_EVERY_MS = 10_000

/** Says now and then how far a rehearsal is. */
export function teller(io: Pick<Io, 'err'>): NonNullable<Draw['tell']> {
  let toldMs = performance.now()
  return (through, of) => {
    if (performance.now() - toldMs < TELL_EVERY_MS) return
    toldMs = performance.now()
    io.err(`rehearsing: ${through} of ${of} failures\n`)
  }
}

/**
 * Pretended hosts for a playbook: fresh from their installer, or as `after` leaves them. Needs no host and no secret.
 * @throws Quit when `after` cannot be applied even there
 */
export async function simulatedHosts(
  playbook: ValidPlaybook,
  after?: ValidPlaybook,
): Promise<SimulatedHosts> {
  const fresh = { ...bareEstate(playbook.topology), clockMs: DAY_MS }
  if (after === undefined) return { from: 'bare hosts', estate: fresh }
  const old = { ...bareEstate(after.topology), clockMs: DAY_MS }
  const estate = { ...old, hosts: { ...fresh.hosts, ...old.hosts } }
  const { plan } = await surveySimulated(after, estate)
  return { from: `what ${after.file} leaves`, ...(await applyEarlier(after, plan, estate)) }
}

/**
 * Applies the plan of an earlier playbook. That playbook is known to work on real hosts, so one of its own steps that fails here
 * needs something that is not simulated, such as a program or a port: the step is skipped and its goal assumed.
 */
async function applyEarlier(
  playbook: ValidPlaybook,
  plan: Plan,
  bare: Estate,
): Promise<Omit<SimulatedHosts, 'from'>> {
  const withoutHost = ({ id, host }: Step): string => id.replace(`@${host}`, '')
  const skipped = new Set<string>()
  const isSkipped = (step: Step): boolean => skipped.has(withoutHost(step))
  const taken = new Set(ownCommands(plan, stageFor(playbook, bare).models, bare).taken)
  for (let estate = bare; ;) {
    const steps = plan.steps.map(step =>
      isSkipped(step) ? { ...step, requires: [], goal: [], run: [] } : step,
    )
    const ended = await play({ ...plan, steps }, withOwn(plan, stageFor(playbook, estate)).stage, {})
    estate = ended.estate
    // The next run has other job names.
    for (const host of Object.values(estate.hosts)) host.jobs = {}
    if (ended.run.outcome === 'done')
      return {
        estate,
        assumed: plan.steps.flatMap(step => (isSkipped(step) || taken.has(step.id) ? step.goal : [])),
      }
    const failureOf = (step: Step) => ended.run.steps.get(step.id)?.failure
    const failed = plan.steps.filter(step => failureOf(step) !== undefined)
    const fatal = failed.find(step => !/^steps?\./.test(step.kind) || isSkipped(step))
    const failure = fatal && failureOf(fatal)
    if (fatal !== undefined || failed.length === 0)
      throw new Quit(
        'refused',
        `${playbook.file} could not be applied to pretended hosts: ${
          failure === undefined
            ? `the run ${ended.run.outcome ?? 'did not end'}`
            : [`step "${fatal?.title ?? ''}" failed: ${failureLine(failure)}`, ...lastLines(failure)].join(
                '\n',
              )
        }`,
        'plan without --after, or against a snapshot of the real hosts: runbook inspect, then --from',
      )
    for (const step of failed) skipped.add(withoutHost(step))
  }
}

/** Returns the world in which planning reads a copy of simulated hosts. */
export function simulatedWorld(playbook: ValidPlaybook, estate: Estate): World {
  const stage = stageFor(playbook, estate)
  const clock = virtualClock(estate.clockMs)
  const connect = connectTwin(structuredClone(estate), stage.models, clock)
  const ask = (): Promise<never> => Promise.reject(new Error('planning asks nobody'))
  return { ...stage, hosts: playbook.topology.hosts, connect, clock, ask, redact: createRedact() }
}

/** What planning would see of pretended hosts. Nothing on them is changed. */
export async function surveySimulated(playbook: ValidPlaybook, estate: Estate): Promise<Survey> {
  const { topology, without } = playbook
  const world = simulatedWorld(playbook, estate)
  const sessions = openSessions(topology.hosts, world.connect)
  return leaveOut(await survey(topology, playbook.digest, products, world, sessions, without), without)
}

/**
 * Runs the playbook's plan on pretended hosts, once undisturbed, then once for each failure that is drawn.
 * @throws Quit when these hosts are not what the plan is for, or when even the undisturbed run does not get through
 */
export async function rehearsePlan(
  playbook: ValidPlaybook,
  planned: Survey & { readonly level: Level },
  { from, estate }: SimulatedHosts,
  draw: Draw,
): Promise<Rehearsed> {
  const { plan, facts } = await surveySimulated(playbook, estate)
  const { more, less } = unlike(plan, facts, planned)
  // Offline, what is not known is taken as not there. The twin knows: where the playbook wants an engine that is there, it is.
  const held = planned.level === 'offline' && more.length === 0 ? less.length : 0
  const other = held > 0 || more.length + less.length === 0 ? undefined : differenceWords(more, less)
  if (other !== undefined)
    throw new Quit(
      'refused',
      `this plan cannot be rehearsed from ${from}: there, ${other}`,
      'name the playbook that these hosts were last made by: --after OLD.yml',
    )
  const { stage, taken } = withOwn(plan, stageFor(playbook, estate))
  try {
    const pairs = draw.pairs ?? 0
    const isDrawn = drawFaults(draw.most === 0 ? undefined : draw.most, draw.seed)
    let of = 0
    let through = 0
    const wanted = (fault: Fault, calls: number): boolean => {
      const faults = calls * faultKinds.length
      of = (draw.most === 0 ? faults : Math.min(faults, draw.most)) + pairs
      return isDrawn(fault, calls)
    }
    const tell = (): void => draw.tell?.(++through, of)
    const result = await rehearse(plan, stage, wanted, tell)
    const { calls } = result
    const twice =
      pairs === 0
        ? undefined
        : await playAll(plan, stage, all => pairCases(all, pairs, mulberry32(draw.seed)), tell)
    const at = ({ at: call, kind }: Fault): string => `${kind} at call ${call + 1} of ${calls}`
    return {
      from,
      ...(held > 0 && { held }),
      ...(taken > 0 && { taken }),
      calls,
      faults: calls * faultKinds.length,
      injected: result.cases,
      ...(twice && { pairs }),
      ...((result.cases < calls * faultKinds.length || twice) && { seed: draw.seed }),
      inDoubt: result.inDoubt + (twice?.inDoubt ?? 0),
      stuck: [
        ...result.stuck.map(one => `${at(one.fault)}: stuck at ${one.step}: ${one.why}`),
        ...(twice?.stuck ?? []),
      ],
      diverged: [
        ...result.diverged.map(one => `${at(one.fault)}: ended elsewhere: ${one.where}`),
        ...(twice?.diverged ?? []),
      ],
      wrong: [
        ...result.unfaithful.map(one => `promised and not seen: ${one}`),
        ...result.unplanned.map(one => `not as planned: ${one}`),
        ...[...new Set([...result.leaks, ...(twice?.leaks ?? [])])].map(one => `a secret is in ${one}`),
      ],
    }
  } catch (error) {
    if (!(error instanceof Error) || !error.message.startsWith('the undisturbed run')) throw error
    throw new Quit('refused', `the rehearsal did not get through: ${error.message}`, 'nothing was changed')
  }
}

/** Steps that would run on pretended hosts and not here, and the other way. */
function unlike(plan: Plan, facts: Survey['facts'], planned: Survey) {
  const moving = (some: Plan, seen: Survey['facts']): readonly string[] =>
    preview(some, seen)
      .filter(outlook => outlook.will !== 'hold')
      .map(outlook => outlook.step)
  const [there, here] = [moving(plan, facts), moving(planned.plan, planned.facts)]
  return { more: there.filter(id => !here.includes(id)), less: here.filter(id => !there.includes(id)) }
}

function differenceWords(more: readonly string[], less: readonly string[]): string {
  const some = (ids: readonly string[]): string =>
    `${ids.slice(0, 3).join(', ')}${ids.length > 3 ? ` and ${ids.length - 3} more` : ''}`
  return [
    ...(more.length === 0 ? [] : [`${some(more)} would run too`]),
    ...(less.length === 0 ? [] : [`${some(less)} would not run`]),
  ].join(', and ')
}

/** Pretended hosts with all that a run needs of the outside. */
export function stageFor({ folder }: ValidPlaybook, estate: Estate): Stage {
  return {
    estate,
    models: products.map(product => product.model),
    facts: factsOf(products),
    // Long, and with what shells, URLs and JSON change, so that a leak would be seen; no real secret is read.
    secret: reference => `pretended "&<'$/+ secret of ${reference}`,
    file: (file, sha256) => pinnedText(isAbsolute(file) ? file : join(folder, file), sha256),
    width: WIDTH,
    ask: (_, answer) => Promise.resolve({ by: 'the rehearsal', answer: yes(answer) }),
  }
}

/** The stage with answers for commands that no model knows, and in how many steps they stand. */
function withOwn(plan: Plan, stage: Stage): { readonly stage: Stage; readonly taken: number } {
  const { taken, model } = ownCommands(plan, stage.models, stage.estate)
  return { stage: { ...stage, models: [model, ...stage.models] }, taken: taken.length }
}

function pinnedText(path: string, sha256: Digest): string {
  const text = findPinnedText(readFileSync(path), sha256)
  if (text !== undefined) return text
  throw new Quit('stale', `${path} was changed while the plan was rehearsed`, 'run the same command again')
}

/** The answer that lets the run go on. */
function yes(schema: Json): Json {
  if (typeof schema !== 'object' || schema === null || Array.isArray(schema)) return 'yes'
  const { enum: choices, type } = schema as { readonly [key: string]: Json }
  if (Array.isArray(choices)) return (choices as readonly Json[])[0] ?? 'yes'
  return type === 'boolean' ? true : 'yes'
}

/**
 * At most so many of a run's faults, drawn once it is known how many calls it has; the same for the same seed.
 * @param most undefined: all
 */
export function drawFaults(most: number | undefined, seed: number): (fault: Fault, calls: number) => boolean {
  let drawn: ReadonlySet<number> | undefined
  return ({ at, kind }, calls) => {
    if (most === undefined) return true
    drawn ??= drawNumbers(calls * faultKinds.length, most, seed)
    return drawn.has(at * faultKinds.length + faultKinds.indexOf(kind))
  }
}

/** So many different numbers below `below`, the same for the same seed. */
export function drawNumbers(below: number, most: number, seed: number): ReadonlySet<number> {
  const all = Array.from({ length: below }, (_, i) => i)
  const next = mulberry32(seed)
  for (let i = all.length - 1; i > 0; i--) {
    const j = Math.floor(next() * (i + 1))
    ;[all[i], all[j]] = [all[j] ?? 0, all[i] ?? 0]
  }
  return new Set(all.slice(0, most))
}

/** Numbers from 0 up to 1, the same for the same seed. Tommy Ettinger's generator, public domain. */
export function mulberry32(seed: number): () => number {
  let state = seed
  return () => {
    state = (state + 0x6d2b79f5) | 0
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4294967296
  }
}
