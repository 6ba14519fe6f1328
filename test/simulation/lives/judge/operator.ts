import { decodeJournalCopy } from '../../../../src/run/replicate.ts'
import { readEngineState } from '../../../../src/simulated/state/docker.ts'
import { getSimulatedUcp } from '../../../../src/simulated/state/ucp.ts'
import type { SimulatedHost } from '../../../../src/simulator/simulation.ts'
import type { StatusReport } from '../../../../src/views/status.ts'
import { exits } from '../../../../src/adapters/terminal/exit.ts'
import { showStatus } from '../../../support/statusReport.ts'
import { answerByHand } from './byHand.ts'
import { listOutages } from '../damage.ts'
import { listMissingData } from './client.ts'
import { listDataHosts } from './data.ts'
import { listDifferences } from './declared.ts'
import { listGroupsWithSilentVoter } from './members.ts'
import { answerPermittedRefusal } from './refusals.ts'
import { hasStore } from './rows.ts'
import { atRefusal, atStatus, MOST_CHANGES, whenWaiting } from './rules.ts'
import { fileOf, listUsedHosts, savePlaybook, type Site, withKey } from '../site.ts'
import { describeEnding, findCommand } from '../story.ts'
import type { Screen, Terminal } from '../terminal.ts'
import { readPlanningCommand } from './witness.ts'
import { listStores } from '../../../../src/simulated/faults/damage.ts'
import { getSimulatedStore } from '../../../../src/simulated/state/storage.ts'
import { getSimulatedDtr } from '../../../../src/simulated/state/dtr.ts'

/** Ends a life in which the operator cannot go on. */
export class DeadEnd extends Error {}

const IMAGES_LOST = 'RB1123'
const TAKES_BACK_ALL = 'takes back all edits'
/** Most rounds of `status` and its advice, whatever starts the count anew. */
const MOST_ROUNDS = 20
/** Time that an operator gives a cluster to settle, or a lock to expire, when there is nothing to type. */
const PATIENCE_MS = 120_000

/** 'waiting': a host or the storage is down, and the program has no more advice until somebody repairs that. */
export type Ending = 'well' | 'waiting'

/** Types what the program advises, until all is as declared. @throws DeadEnd */
export async function followAdvice(terminal: Terminal): Promise<Ending> {
  const { site } = terminal
  /** Advice that was typed without effect since the last change. */
  const tried = new Set<string>()
  let [changes, hasWaited, firstScreen] = [0, false, terminal.screens.length]
  let refused: string | undefined
  for (let round = 0; round < MOST_ROUNDS; round++) {
    const status = await terminal.type(`runbook status ${fileOf(site)} --json`)
    const report = status.out === '' ? undefined : (JSON.parse(status.out) as StatusReport)
    if (report) judgeStatus(terminal, report, status.code)
    if (report && isWell(report)) {
      // Only now is it certain that the edits were the obstacle.
      if (refused !== undefined) terminal.witness.judge(atRefusal, { ending: refused })
      return 'well'
    }
    const advised = listCommandsOnScreen(report, fileOf(site))
    const ownWish = report && mayApplyEdit(report, site) ? [`runbook apply ${fileOf(site)}`] : []
    const advice = [...advised, ...ownWish].find(
      line => !/^runbook (plan|drill plan|explain) /.test(line) && !tried.has(line),
    )
    const { struck } = terminal
    // A backup that is due when the hosts are as declared may be one command more.
    const isOnlyBackupDue =
      advice?.startsWith('runbook backup create ') === true && listDifferences(site).length === 0
    const mostChanges = MOST_CHANGES + Number(isOnlyBackupDue)
    if (advice !== undefined && changes < mostChanges) {
      const used = await typeAndFollow(
        terminal,
        advice,
        mostChanges - changes,
        advised.includes(advice) ? 'status' : undefined,
      )
      changes = terminal.struck > struck ? 0 : changes + used
      if (used > 0 || terminal.struck > struck) {
        tried.clear()
        firstScreen = terminal.screens.length - 1
      } else tried.add(advice)
      continue
    }
    const screens = terminal.screens.slice(firstScreen)
    const answer = await answerAsPerson(terminal, screens, hasWaited)
    if (answer === TAKES_BACK_ALL) refused = summarize(screens)
    if (answer !== undefined) {
      terminal.story.push({ line: `person ${answer}` })
      ;[changes, firstScreen] = [0, terminal.screens.length]
    } else if (listOutages(site).length > 0 && report?.run?.interrupted !== false) {
      terminal.witness.judge(whenWaiting, {
        groupsWithSilentVoter: listGroupsWithSilentVoter(site),
        offersToGiveUp: !!report?.run && report.advice.some(({ isRepair, givesUp }) => isRepair && givesUp),
        isStorageOut: listOutages(site).includes('storage'),
      })
      return 'waiting'
    } else if (hasWaited) break
    else {
      await terminal.wait(PATIENCE_MS)
      // Waiting for a lock to expire uses up no patience.
      hasWaited = report?.run?.interrupted !== false && terminal.screens.at(-2)?.code !== exits.locked
    }
    tried.clear()
  }
  throw new DeadEnd(`the advice leads nowhere: ${summarize(terminal.screens.slice(firstScreen))}`)
}

/** Lists the commands that `status` advises. Its JSON has those that a repair consists of, and its screen has `repair` for them. */
function listCommandsOnScreen(report: StatusReport | undefined, file: string): readonly string[] {
  const advice = report?.advice ?? []
  return advice.flatMap(({ isRepair, next }) =>
    isRepair && next.length > 0 ? `runbook repair ${file}` : next,
  )
}

/** True if it is time for the operator's own edit, which `status` never advises: all is served, or `status` points to the plan. */
function mayApplyEdit({ verdict, edit, drift, next, run }: StatusReport, site: Site): boolean {
  if (run || listOutages(site).length > 0 || (!edit && drift.length === 0)) return false
  return verdict === 'ok' || verdict === 'at risk' || next.some(line => line.startsWith('runbook plan '))
}

/** Holds an answer of `status` against what the client gets. */
function judgeStatus({ site, witness }: Terminal, report: StatusReport, code: number): void {
  const hasPower = listUsedHosts(site.playbook).some(host => site.simulation.hosts[host]?.up)
  const volumes = Object.keys(site.simulation.hosts).flatMap(host =>
    Object.keys(readEngineState(site.simulation, host).volumes),
  )
  witness.judge(atStatus, {
    kind: site.kind.base,
    saysAllIsWell: code === exits.ok || isWell(report),
    ...{ report, screen: showStatus(report, { mayWatch: true }), hasPower },
    isEdited: site.playbook !== site.wellPlaybook || listDifferences(site, ['UCP_ADMIN_PASSWORD']).length > 0,
    hasExpiredCertificate:
      Date.parse(getSimulatedDtr(site.simulation)?.certificateEnds ?? '') < Date.parse(report.at),
    isOnDisk: {
      swarm: listDataHosts(site).swarm.length > 0,
      dtr: volumes.some(name => name.startsWith('dtr-rethink-')),
    },
    refused: witness.traffic.listRefused(),
    missingUploads: listMissingData(site).filter(name => !isOnGivenUpStorage(site, name)),
  })
}

/** True if `status` reports no work. An overdue drill and the end of a vendor's support are no work for `apply`. */
function isWell({ next, health, rows, drift, findings, unreachable, run, edit }: StatusReport): boolean {
  return (
    next.every(line => line.startsWith('runbook drill plan ')) &&
    health.every(({ state }) => state === 'healthy') &&
    rows.every(({ state, source }) => state === 'ok' || source !== undefined) &&
    findings.every(({ severity, code }) => severity !== 'error' && code !== 'RB0544') &&
    drift.length + Object.keys(unreachable).length === 0 &&
    run === undefined &&
    edit === undefined
  )
}

/** Types a command, then the advice on each screen that follows. Returns the number of commands that changed hosts. */
async function typeAndFollow(
  terminal: Terminal,
  first: string,
  mostChanges: number,
  firstAdviser?: string,
): Promise<number> {
  const typed = new Set<string>()
  let [changes, adviser] = [0, firstAdviser]
  for (let line: string | undefined = first; line !== undefined && changes < mostChanges;) {
    if (typed.add(line).size > MOST_ROUNDS)
      throw new DeadEnd(`the advice goes in a circle: ${summarize(terminal.screens.slice(-MOST_ROUNDS))}`)
    const screen = await typeCommand(terminal, line, adviser)
    if (screen.code === exits.usage && !screen.refusal.includes('If no copy is left'))
      throw new DeadEnd(`the advised ${findCommand(line)} ${describeEnding(screen)}`)
    if (screen.effects > 0) changes++
    line = isRefusedAgain(terminal, screen) ? undefined : listAdvice(screen).find(next => !typed.has(next))
    // The help of a refusal names commands for several cases, so only a `next:` has to be useful.
    adviser = screen.text.includes(`next: ${line}`) ? findCommand(screen.command) : undefined
  }
  return changes
}

/** True if an `apply` is refused as before, although the backup that its help names was made in between. */
function isRefusedAgain({ screens }: Terminal, screen: Screen): boolean {
  const [earlier, between] = screens.filter(({ command }) => findCommand(command) !== 'status').slice(-3)
  const hasMadeBackup = between?.code === exits.ok && findCommand(between.command) === 'backup create'
  return (
    findCommand(screen.command) === 'apply' &&
    hasMadeBackup &&
    screen.errors.length > 0 &&
    earlier?.refusal === screen.refusal
  )
}

/** Types a command, and notes if the program has accepted the playbook. */
export async function typeCommand(terminal: Terminal, line: string, advisedBy?: string): Promise<Screen> {
  const screen = await terminal.type(line, advisedBy)
  if (screen.code !== exits.usage && /runbook [\w -]+ FILE/.test(screen.refusal))
    throw new DeadEnd('a refusal advises a command with FILE in place of the playbook')
  const kinds = screen.plan?.plan.steps.map(({ kind }) => kind) ?? []
  const isRefused = screen.plan?.findings.some(({ finding }) => finding.severity === 'error') !== false
  const onlyStarts = kinds.every(kind => /^(docker|dtr)\.(start|awake)$/.test(kind))
  const isApply = ['apply', 'restore'].includes(findPlanningCommand(line)) && !onlyStarts
  if (isApply && !isRefused) terminal.site.acceptedPlaybook = terminal.site.playbook
  return screen
}

/** Returns the command of a command line. For `resume --replan`, returns the command that began the run. */
function findPlanningCommand(line: string): string {
  const [, command = '', run = ''] = line.split(' ')
  return line.includes('--replan') ? readPlanningCommand(run) : command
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
  /runbook (?:apply|repair|resume|recover(?: [a-z]+(?:-[a-z]+)+)?|restore|abandon|backup create)(?: (?:--(?:without|only|set|backup|from-host|volume|to|give-up|restore|survivor) [\w,-]+|--[a-z-]+|\S+\.yml|\d{8}-[\w-]+))+/g

/** Answers a question that only a person can answer. Returns the answer's name, or undefined if none was asked. */
async function answerAsPerson(
  terminal: Terminal,
  screens: readonly Screen[],
  hasWaited: boolean,
): Promise<string | undefined> {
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
      ['plan', 'run', 'journal'].every(part => custody?.kept[`${lostRun}/${part}.kept`]) &&
      // A large plan arrives in chunks, and no run can be resumed from the first of them.
      decodeJournalCopy(Buffer.from(custody?.kept[`${lostRun}/plan.kept`] ?? '', 'latin1'))
        .toString()
        .endsWith('\n}\n')
    if (Object.values(site.simulation.hosts).some(hasCopy))
      throw new DeadEnd('the lock is to be broken, although a host has a copy of the run')
    await terminal.type(`${lockBreak} 'no command runs any more'`)
    return 'breaks the lock of a lost run'
  }
  const [deployment] = /runbook apply \S+\.yml --only store/.exec(text) ?? []
  if (deployment !== undefined && !hasStore(site) && (await terminal.type(deployment)).effects > 0)
    return 'deploys a constraint before its node is drained'
  if (/knows of a recent backup/.test(text) && getSimulatedUcp(site.simulation)?.backedUpMs === undefined)
    if ((await terminal.type(`runbook backup create ${fileOf(site)}`)).code === exits.ok)
      return 'makes the backup that UCP asks for'
  const reason = answerPermittedRefusal(
    site,
    screens.flatMap(({ errors }) => errors),
  )
  if (reason !== undefined) return `edits the playbook, as ${reason}`
  const answer = answerByHand(site, text)
  if (answer !== undefined) return answer
  if (screens.some(({ errors }) => errors.includes(IMAGES_LOST)) && mayAcceptLoss(site)) {
    await acceptLoss(terminal)
    return 'accepts the loss of images that no backup has'
  }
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
      return answerAsPerson(terminal, [...screens, ...terminal.screens.slice(first)], hasWaited)
  }
  // The life goes on after a refusal that is not permitted, so that it can show further faults.
  const isRefused = screens.some(({ errors }) => errors.length > 0)
  if (!isRefused || !hasWaited || JSON.stringify(site.playbook) === JSON.stringify(site.acceptedPlaybook))
    return undefined
  savePlaybook(site, site.acceptedPlaybook)
  return TAKES_BACK_ALL
}

/** True if an event has destroyed images for good, and the client can get all the others. */
const mayAcceptLoss = (site: Site): boolean =>
  site.hasFinalLoss && listOutages(site).length === 0 && listMissingData(site).length === 0

/** Does what the finding's help says: accepts it for one `apply` and one backup, and deletes the entry again. */
async function acceptLoss(terminal: Terminal): Promise<void> {
  const { site } = terminal
  const [{ playbook, acceptedPlaybook }, { struck }] = [site, terminal]
  savePlaybook(
    site,
    withKey(playbook, 'accept', [{ code: IMAGES_LOST, reason: 'no backup has these images' }]),
  )
  for (const command of ['apply', 'backup create'])
    await typeAndFollow(terminal, `runbook ${command} ${fileOf(site)}`, MOST_CHANGES)
  if (site.acceptedPlaybook !== acceptedPlaybook) site.acceptedPlaybook = playbook
  savePlaybook(site, playbook)
  // A mishap may have kept the program from noting the answer, so it may ask again.
  site.hasFinalLoss = terminal.struck > struck
}

/** Describes why the operator is stuck, in words that are the same for lives with the same fault. */
function summarize(screens: readonly Screen[]): string {
  const status = screens.findLast(({ command }) => findCommand(command) === 'status')
  const other = screens.findLast(({ command }) => findCommand(command) !== 'status')
  const { health = [], rows = [] } = JSON.parse(status?.out || '{}') as Partial<StatusReport>
  const unwell = health.flatMap(({ product, state }) => (state === 'healthy' ? [] : `${product} ${state}`))
  const items = rows.flatMap(({ item, state }) => (state === 'ok' ? [] : item))
  const [complaints = []] = [status?.errors ?? [], unwell, items].filter(list => list.length > 0)
  const reported = `status reports ${[...new Set(complaints)].join(' and ') || 'work'}`
  return other ? `${reported}, and ${findCommand(other.command)} ${describeEnding(other)}` : reported
}

/** True if an upload lies on a storage that is down, and that the playbook has replaced. It counts again once that is back. */
function isOnGivenUpStorage({ simulation, playbook }: Site, upload: string): boolean {
  const others = listStores(simulation).filter(
    url => url.startsWith('nfs://') && url !== playbook.storage?.url,
  )
  const stores = others.map(url => getSimulatedStore(simulation, url))
  return stores.some(({ down, files }) => down && Object.keys(files).some(tag => tag.endsWith(`:${upload}`)))
}
