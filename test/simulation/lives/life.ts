import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { getRecordPath } from '../../../src/diagnosis/record.ts'
import { type Beginning, saveIfShared } from './beginnings.ts'
import { endOutages, hostDamage, listNamedHostsAgain, listOutages, siteDamage } from './damage.ts'
import { setAdminPassword } from './judge/byHand.ts'
import { judgeEnd, judgeWellCluster } from './judge/checkpoints.ts'
import { forgetUploadsLostTo } from './judge/copies.ts'
import { isBackupFresh } from './judge/data.ts'
import { listLeftovers } from './judge/declared.ts'
import { DeadEnd, followAdvice, typeCommand } from './judge/operator.ts'
import { noteOrderedRestores } from './judge/rows.ts'
import type { Kind } from './kinds.ts'
import {
  backupsFolder,
  CHANGING_FOLDERS,
  createSite,
  fileOf,
  folder,
  listRuns,
  listStorageHosts,
  root,
  runsFolder,
  savePlaybook,
  type Site,
  withKey,
} from './site.ts'
import { unpinServices } from './volumes.ts'
import { type Mishap, Terminal } from './terminal.ts'
import { retire, unlist } from './unlisting.ts'
import { time } from './virtualTime.ts'

export interface Life {
  readonly kind: Kind
  readonly events: readonly string[]
  readonly story: Terminal['story']
  /** Numbers of events after which the cluster was well. */
  readonly wellAfter: readonly number[]
  /** Each fault as 'RULE: WORDS', with the number of events after which it first showed. */
  readonly faults: ReadonlyMap<string, number>
  /** True if the life has ended after a `repair` that lacked the stage in which it was to be killed. */
  readonly isSurplus: boolean
}

/** Time between two events. */
const PAUSE_MS = 30_000

/**
 * Plays a life on an installed cluster. Only a dead end or a crash ends it early.
 * @param expectations what its story must show (judge/expectations.ts)
 * @param beginning its first events, as another life has played them
 */
export async function playLife(
  kind: Kind,
  nextEvent: (site: Site, index: number) => string | undefined,
  expectations: readonly string[] = [],
  beginning?: Beginning,
): Promise<Life> {
  const terminal = beginning?.resume() ?? (await install(kind))
  const { site, story, witness } = terminal
  const [events, wellAfter] = [[...(beginning?.events ?? [])], [...(beginning?.wellAfter ?? [])]]
  const isSurplus = (): boolean => events.at(-1) === 'repair' && terminal.mishap?.kind === 'killed-in-stage'
  let error: Error | undefined
  try {
    for (let event; !isSurplus() && (event = nextEvent(site, events.length)) !== undefined;) {
      witness.eventCount = events.push(event)
      await playEvent(terminal, event)
      if (event === 'follow-advice' && !witness.isDamaged) wellAfter.push(events.length)
      saveIfShared(terminal, events, wellAfter)
    }
    if (!isSurplus()) await finishLife(terminal)
  } catch (thrown) {
    error = thrown as Error
    if (!(error instanceof DeadEnd)) story.push({ line: error.stack ?? '' })
  }
  judgeEnd(terminal, error, expectations)
  return { kind, events, story, wellAfter, faults: witness.faults, isSurplus: isSurplus() }
}

/** Repairs all outages, follows the advice, and removes what has left the playbook. */
async function finishLife(terminal: Terminal): Promise<void> {
  const { site, story, witness } = terminal
  story.push({ line: 'event the end' })
  const outages = listOutages(site)
  endOutages(site)
  witness.noteEvent(outages.flatMap(name => (name === 'storage' ? listStorageHosts(site.playbook) : name)))
  terminal.mishap = undefined
  await terminal.wait(PAUSE_MS)
  await attend(terminal)
  if (listLeftovers(site).length === 0) return
  if (!isBackupFresh(site, { ofRunningVersions: true })) await playEvent(terminal, 'backup create')
  await playEvent(terminal, 'apply --prune')
  await attend(terminal)
}

const installed = new Map<Kind, Site>()

/** Returns a terminal at a cluster that is installed and backed up. The installation runs once per process. */
export async function install(kind: Kind): Promise<Terminal> {
  for (const name of CHANGING_FOLDERS) rmSync(join(folder, name), { recursive: true, force: true })
  const known = installed.get(kind)
  const site = known ? { ...structuredClone(known), kind } : createSite(kind)
  const firstBackup = join(folder, `first-backup-${kind.name}`)
  time.reset(site.simulation.clockMs)
  savePlaybook(site, site.playbook)
  const terminal = new Terminal(site)
  if (known) {
    if (site.playbook.backup) cpSync(firstBackup, backupsFolder, { recursive: true })
    return terminal
  }
  for (const command of site.playbook.backup ? ['apply', 'backup create'] : ['apply']) {
    const { code, text } = await terminal.type(`runbook ${command} ${fileOf(site)}`)
    if (code !== exits.ok) throw new Error(`${kind.name}: ${command} fails:\n${text}`)
    terminal.witness.traffic.upload()
  }
  if (site.playbook.backup) cpSync(backupsFolder, firstBackup, { recursive: true })
  forgetOldRuns(site)
  installed.set(kind, site)
  return install(kind)
}

export async function playEvent(terminal: Terminal, event: string): Promise<void> {
  const { site, witness, story } = terminal
  const [name = '', first = '', second] = event.split(' ')
  story.push({ line: `event ${event}` })
  if (name === 'set' || name === 'restore') listNamedHostsAgain(site, event)
  noteOrderedRestores(site, `runbook ${event}`, true)
  if (name === 'follow-advice') await attend(terminal)
  else if (['apply', 'backup', 'collect', 'recover', 'repair', 'reset', 'restore'].includes(name))
    await typeCommand(terminal, `runbook ${event} ${fileOf(site)}`)
  else if (name === 'rollback' || name === 'resume') await terminal.type(`runbook ${event}`)
  else if (name === 'drill') await runDrill(terminal, first)
  else if (name === 'retire') await retire(terminal, first, second)
  else if (name === 'pause-uploads') witness.traffic.isPaused = true
  else if (name === 'without-record') deleteRecords(site)
  else if (name === 'without-pins') unpinServices(site)
  else if (name === 'days-pass') await terminal.wait(Number(first) * 86_400_000)
  else witness.noteEvent(changeSite(terminal, event))
  await terminal.wait(PAUSE_MS)
  witness.traffic.upload()
}

/** Plays an event that is no command. Returns the hosts, or the variable of a secret, that it has changed. */
function changeSite(terminal: Terminal, event: string): readonly string[] {
  const { site } = terminal
  const [name = '', first = '', ...rest] = event.split(' ')
  if (name === 'set') savePlaybook(site, withKey(site.playbook, first, JSON.parse(rest.join(' '))))
  else if (name === 'unlist') unlist(site, first, rest.join())
  else if (name === 'own-steps') {
    const vars = { release: Number(first), swappiness: 10 * Number(first), users: [`user${first}`] }
    savePlaybook(site, { ...site.playbook, vars, steps: site.kind.customSteps ?? [] })
  } else if (name === 'next-run' && first === 'killed-in-stage')
    terminal.mishap = { kind: first, stages: Number(rest[0]), percent: Number(rest[1]) }
  else if (name === 'next-run')
    terminal.mishap = { kind: first as Mishap['kind'], effects: Number(rest[0]), calls: Number(rest[1]) }
  else if (name === 'rotate') {
    site.secrets.push((site.env[first] = `Pa55-rotated-${site.secrets.length}-x`))
    if (first === 'UCP_ADMIN_PASSWORD') setAdminPassword(site)
    return [first]
  } else {
    const damage = hostDamage[name] ?? siteDamage[name]
    if (damage === undefined) throw new Error(`there is no event '${event}'`)
    forgetUploadsLostTo(site, () => damage(site, first, rest.join(' ')))
    if (['successor', 'abandon', 'move-address'].includes(name)) return [first, ...rest]
    if (name in hostDamage) return [first]
    return name.includes('storage') ? listStorageHosts(site.playbook) : Object.keys(site.simulation.hosts)
  }
  return []
}

/** Makes the cluster one that has no record of what was applied, and gets none. */
function deleteRecords(site: Site): void {
  site.keepsNoRecord = true
  for (const { files } of Object.values(site.simulation.hosts))
    Reflect.deleteProperty(files, getRecordPath(site.kind.base))
}

/** Runs a shipped drill live. Its file is copied only now, because `status` reads every drill beside the playbook. */
async function runDrill(terminal: Terminal, name: string): Promise<void> {
  const drills = join(root, 'playbooks/drills')
  cpSync(join(drills, `${name}.yml`), join(folder, `drills/${name}.yml`))
  await terminal.type(
    `runbook drill run drills/${name}.yml --mode live --answers '${drills}/answers/rehearsal.yml'`,
  )
  terminal.witness.noteEvent(Object.keys(terminal.site.simulation.hosts))
}

/** Follows the advice. If `status` then reports no work, has the cluster judged. */
async function attend(terminal: Terminal): Promise<void> {
  if ((await followAdvice(terminal)) === 'well' && (await judgeWellCluster(terminal)))
    forgetOldRuns(terminal.site)
}

/** Deletes the records of runs once the cluster is well, so that long lives stay cheap. */
function forgetOldRuns({ simulation }: Site): void {
  for (const run of listRuns()) rmSync(join(runsFolder, run), { recursive: true })
  for (const host of Object.values(simulation.hosts)) {
    host.jobs = {}
    if (host.custody) host.custody.kept = {}
  }
}
