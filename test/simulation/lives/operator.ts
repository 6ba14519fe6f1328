import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { SimulatedHost } from '../../../src/twin/simulation.ts'
import type { StatusReport } from '../../../src/views/status.ts'
import type { RunOrigin } from '../../../src/workflow/runs/runFolder.ts'
import { exits } from '../../../src/workflow/terminal/exit.ts'
import { answerByHand, loadReleaseByHand } from './byHand.ts'
import { listOutages } from './damage.ts'
import { discardLateWrites, giveUpUploadsOnNoManager } from './secondSwarm.ts'
import { fileOf, runsFolder, savePlaybook } from './site.ts'
import { KILLED, type Screen, type Terminal } from './terminal.ts'
import { Violation } from './witness.ts'

/** Most commands that may change hosts until all is as declared. A mishap or a person's answer starts the count anew. */
const MOST_CHANGES = 5
/** Most rounds of `status` and its advice, whatever starts the count anew. */
const MOST_ROUNDS = 20
/** Time that an operator gives a cluster to settle, or a lock to expire, when there is nothing to type. */
const PATIENCE_MS = 120_000

/** 'waiting': a host or the storage is down, and the program has no more advice until somebody repairs that. */
export type Ending = 'well' | 'waiting'

/** Types what the program advises, until all is as declared. @throws Violation */
export async function followAdvice(terminal: Terminal, answered: string[]): Promise<Ending> {
  const { site } = terminal
  /** Advice that was typed without effect since the last change. */
  const tried = new Set<string>()
  let [changes, hasWaited, firstScreen] = [0, false, terminal.screens.length]
  for (let round = 0; round < MOST_ROUNDS; round++) {
    const status = await terminal.type(`runbook status ${fileOf(site)} --json`)
    const report = status.out === '' ? undefined : (JSON.parse(status.out) as StatusReport)
    if (report && isWell(report)) return 'well'
    const advice = (report?.next ?? []).find(
      line => !/^runbook (plan|explain) /.test(line) && !tried.has(line),
    )
    const { struck } = terminal
    // A backup that is due when the hosts are as declared may be one command more.
    const isOnlyBackupDue =
      report?.drift.length === 0 && advice?.startsWith('runbook backup create ') === true
    const mostChanges = MOST_CHANGES + Number(isOnlyBackupDue)
    if (advice !== undefined && changes < mostChanges) {
      const used = await typeAndFollow(terminal, advice, mostChanges - changes)
      changes = terminal.struck > struck ? 0 : changes + used
      if (used > 0 || terminal.struck > struck) {
        tried.clear()
        firstScreen = terminal.screens.length - 1
      } else tried.add(advice)
      continue
    }
    const answer = await answerAsPerson(terminal, terminal.screens.slice(firstScreen))
    if (answer !== undefined) {
      answered.push(answer)
      ;[changes, firstScreen] = [0, terminal.screens.length]
    } else if (listOutages(site).length > 0 && report?.run?.interrupted !== false) return 'waiting'
    else if (hasWaited) break
    else {
      await terminal.wait(PATIENCE_MS)
      // Waiting for a lock to expire uses up no patience.
      hasWaited = report?.run?.interrupted !== false && terminal.screens.at(-2)?.code !== exits.locked
    }
    tried.clear()
  }
  throw new Violation('advice', `the advice leads nowhere: ${summarize(terminal.screens.slice(firstScreen))}`)
}

/** True if `status` reports no work. An overdue drill and the end of a vendor's support are no work for `apply`. */
function isWell({ next, health, rows, drift, findings, unreachable, run }: StatusReport): boolean {
  return (
    next.every(line => line.startsWith('runbook drill plan ')) &&
    health.every(({ state }) => state === 'healthy') &&
    rows.every(({ state, source }) => state === 'ok' || source !== undefined) &&
    findings.every(({ severity, code }) => severity !== 'error' && code !== 'RB0544') &&
    drift.length + Object.keys(unreachable).length === 0 &&
    run === undefined
  )
}

/** Types a command, then the advice on each screen that follows. Returns the number of commands that changed hosts. */
async function typeAndFollow(terminal: Terminal, first: string, mostChanges: number): Promise<number> {
  const typed = new Set<string>()
  let changes = 0
  for (let line: string | undefined = first; line !== undefined && changes < mostChanges;) {
    if (typed.add(line).size > MOST_ROUNDS)
      throw new Violation(
        'advice',
        `the advice goes in a circle: ${summarize(terminal.screens.slice(-MOST_ROUNDS))}`,
      )
    const screen = await typeCommand(terminal, line)
    if (screen.code === exits.usage && !screen.refusal.includes('If no copy is left'))
      throw new Violation('advice', `${line} cannot be typed: ${screen.text}`)
    if (screen.effects > 0) changes++
    line = listAdvice(screen).find(next => !typed.has(next))
  }
  return changes
}

/** Types a command, and notes if the program has accepted the playbook. */
export async function typeCommand(terminal: Terminal, line: string): Promise<Screen> {
  const screen = await terminal.type(line)
  if (screen.code !== exits.usage && /runbook [\w -]+ FILE/.test(screen.refusal))
    throw new Violation('advice', 'a refusal advises a command with FILE in place of the playbook')
  const kinds = screen.plan?.plan.steps.map(({ kind }) => kind) ?? []
  const isRefused = screen.plan?.findings.some(({ finding }) => finding.severity === 'error') !== false
  const onlyStarts = kinds.every(kind => /^(docker|dtr)\.(start|awake)$/.test(kind))
  const isApply = ['apply', 'restore'].includes(findPlanningVerb(line)) && !onlyStarts
  for (const { finding } of isRefused ? [] : screen.plan.findings) {
    if (finding.code === 'RB0542') discardLateWrites(terminal.site, finding.host ?? '')
    if (finding.code === 'RB0541') giveUpUploadsOnNoManager(terminal.site)
    if (finding.code === 'RB0918') loadReleaseByHand(terminal.site, finding.host ?? '')
  }
  if (isApply && !isRefused) terminal.site.acceptedPlaybook = terminal.site.playbook
  return screen
}

/** Returns the verb of a command line. For `resume --replan`, returns the verb that began the run. */
function findPlanningVerb(line: string): string {
  const [, verb = '', run = ''] = line.split(' ')
  const origin = join(runsFolder, run, 'run.json')
  if (!line.includes('--replan') || !existsSync(origin)) return verb
  return (JSON.parse(readFileSync(origin, 'utf8')) as RunOrigin).by?.verb ?? 'apply'
}

/** Lists the commands that a screen advises: its `next:` lines, then the commands in the help of a refusal. */
function listAdvice(screen: Screen): readonly string[] {
  const { text } = screen
  const next = [...text.matchAll(/next: (runbook .*)$/gm)].map(([, line = '']) => line)
  const inHelp = [
    ...`${screen.refusal}\n${/^or, to make a new plan.*/m.exec(text)?.[0] ?? ''}`.matchAll(COMMAND_IN_TEXT),
  ]
  return [...next, ...inHelp.map(([line]) => line)].filter(
    line => !/^runbook (status|plan|explain|backup list) |FILE|HOST/.test(line),
  )
}

/** A command that changes hosts, up to where the prose goes on. */
const COMMAND_IN_TEXT =
  /runbook (?:apply|resume|recover(?: [a-z]+(?:-[a-z]+)+)?|restore|abandon|backup create)(?: (?:--(?:without|set|from-host) [\w,-]+|--[a-z-]+|\S+\.yml|\d{8}-[\w-]+))+/g

/** Answers a question that only a person can answer. Returns the answer's name, or undefined if none was asked. */
async function answerAsPerson(terminal: Terminal, screens: readonly Screen[]): Promise<string | undefined> {
  const { site, witness } = terminal
  const text = screens.map(screen => screen.text).join('\n')
  const [, run, step] = /runbook resume (\S+) --assume (\S+)=done/.exec(text) ?? []
  if (run !== undefined && step !== undefined && listOutages(site).length === 0) {
    await terminal.type(
      `runbook resume ${run} --assume ${step}=${witness.hasCompleted(run, step) ? '' : 'not-'}done`,
    )
    return 'looks at a step in doubt'
  }
  const [lockBreak] = /runbook lock break \S+\.yml --reason/.exec(text) ?? []
  if (lockBreak !== undefined && listOutages(site).length === 0) {
    const [, lostRun = ''] = /"id":"([^"]+)","interrupted":true/.exec(text) ?? []
    const hasCopy = ({ custody }: SimulatedHost): boolean =>
      ['plan', 'run', 'journal'].every(part => custody?.kept[`${lostRun}/${part}.kept`])
    if (Object.values(site.simulation.hosts).some(hasCopy))
      throw new Violation('advice', 'the lock is to be broken, although a host has a copy of the run')
    await terminal.type(`${lockBreak} 'no command runs any more'`)
    return 'breaks the lock of a lost run'
  }
  const answer = answerByHand(site, text)
  if (answer !== undefined) return answer
  const prune = `runbook apply ${fileOf(site)} --prune`
  if (
    text.includes('--prune') &&
    !screens.some(({ command, code, hadMishap }) => command === prune && code !== exits.locked && !hadMishap)
  ) {
    const first = terminal.screens.length
    const changes = await typeAndFollow(terminal, prune, MOST_CHANGES)
    const isInVain = listOutages(site).length > 0 && terminal.screens.at(-1)?.code === exits.failed
    if (changes > 0 && !isInVain) return 'agrees to remove what has left the playbook'
    // The question is still open while another run holds the hosts.
    const asksToBreakLock =
      listOutages(site).length === 0 && terminal.screens.at(-1)?.refusal.includes('If no copy is left')
    if (terminal.screens[first]?.code !== exits.locked || asksToBreakLock)
      return answerAsPerson(terminal, [...screens, ...terminal.screens.slice(first)])
  }
  const isRefused = screens.some(
    ({ code, out }) =>
      code === exits.invalid ||
      code === exits.refused ||
      (out.includes('"severity":"error"') && !out.includes('"next":["runbook restore ')),
  )
  if (isRefused && JSON.stringify(site.playbook) !== JSON.stringify(site.acceptedPlaybook)) {
    savePlaybook(site, site.acceptedPlaybook)
    witness.disturbances++
    return 'takes back a refused edit'
  }
  return undefined
}

/** Describes why the operator is stuck, in words that are the same for lives with the same fault. */
function summarize(screens: readonly Screen[]): string {
  const reasons = screens.map(({ command, code, text, out }) => {
    const verb = command.split(' ')[1] ?? ''
    if (verb === 'status' && out !== '') {
      const { findings, health } = JSON.parse(out) as StatusReport
      const errors = findings.filter(({ severity }) => severity === 'error').map(({ code }) => code)
      const unwell = health
        .filter(({ state }) => state !== 'healthy')
        .map(({ product, state }) => `${product} ${state}`)
      return `status (${[...new Set([...errors, ...unwell])].join(', ')})`
    }
    const cause = /says? no: (.*)/.exec(text)?.[1] ?? /^(?:failed|in doubt): .*\(([\w.]+)/m.exec(text)?.[1]
    return `${verb} (${cause ?? (code === KILLED ? 'killed' : `exit ${code}`)})`
  })
  return [...new Set(reasons)].sort().join(', ')
}
