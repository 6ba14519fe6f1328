import { cpSync, existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { exits } from '../../../src/workflow/terminal/exit.ts'
import { endOutages, hostDamage, siteDamage } from './damage.ts'
import {
  forgetDataSinceBackup,
  forgetImagesOnNoReplica,
  isStorageForgotten,
  listDataHosts,
  uploadData,
} from './data.ts'
import type { Kind } from './kinds.ts'
import { followAdvice, typeCommand } from './operator.ts'
import { forgetUploadsLostTo } from './secondSwarm.ts'
import {
  backupsFolder,
  createSite,
  fileOf,
  folder,
  root,
  runsFolder,
  savePlaybook,
  type Site,
  withKey,
} from './site.ts'
import { type Mishap, type Screen, Terminal } from './terminal.ts'
import { time } from './virtualTime.ts'
import { Violation } from './witness.ts'

export interface Life {
  readonly kind: Kind
  readonly events: readonly string[]
  /** All commands that were typed, and the index of the first one after each event. */
  readonly screens: readonly Screen[]
  readonly firstScreens: readonly number[]
  /** Answers that a person had to give. */
  readonly answered: readonly string[]
  readonly mishaps: number
  /** Number of events after which the cluster was last seen well. */
  readonly wellAfter: number
  readonly violation?: Violation
}

/** Time between two events. */
const PAUSE_MS = 30_000

/** Plays a life on an installed cluster. At its end all outages are repaired, and the operator follows the advice. */
export async function playLife(
  kind: Kind,
  nextEvent: (site: Site, index: number) => string | undefined,
): Promise<Life> {
  const terminal = await install(kind)
  const { site, screens, witness } = terminal
  const life = {
    kind,
    events: [] as string[],
    firstScreens: [] as number[],
    answered: [] as string[],
    screens,
    wellAfter: 0,
  }
  try {
    for (let event; (event = nextEvent(site, life.events.length)) !== undefined;) {
      life.events.push(event)
      life.firstScreens.push(screens.length)
      const { timesWell } = witness
      await playEvent(terminal, event, life.answered)
      if (witness.timesWell > timesWell) life.wellAfter = life.events.length
    }
    life.firstScreens.push(screens.length)
    endOutages(site)
    witness.disturbances++
    terminal.mishap = undefined
    await terminal.wait(PAUSE_MS)
    await attend(terminal, life.answered)
    return { ...life, mishaps: terminal.struck }
  } catch (error) {
    const violation =
      error instanceof Violation ? error : new Violation('no crash', (error as Error).stack ?? '')
    return { ...life, mishaps: terminal.struck, violation }
  }
}

export function replayLife(kind: Kind, events: readonly string[]): Promise<Life> {
  return playLife(kind, (_, index) => events[index])
}

const installed = new Map<Kind, Site>()

/** Returns a terminal at a cluster that is installed and backed up. The installation runs once per process. */
async function install(kind: Kind): Promise<Terminal> {
  for (const name of ['.runbook', 'backups', 'drills'])
    rmSync(join(folder, name), { recursive: true, force: true })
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
  for (const verb of site.playbook.backup ? ['apply', 'backup create'] : ['apply']) {
    const { code, text } = await terminal.type(`runbook ${verb} ${fileOf(site)}`)
    if (code !== exits.ok || !uploadData(site)) throw new Error(`${kind.name}: ${verb} fails:\n${text}`)
  }
  if (site.playbook.backup) cpSync(backupsFolder, firstBackup, { recursive: true })
  forgetOldRuns(site)
  installed.set(kind, site)
  return install(kind)
}

async function playEvent(terminal: Terminal, event: string, answered: string[]): Promise<void> {
  const { site, witness } = terminal
  const [name = '', first = '', ...rest] = event.split(' ')
  if (name === 'follow-advice') await attend(terminal, answered)
  else if (['apply', 'backup', 'collect'].includes(name))
    await typeCommand(terminal, `runbook ${event} ${fileOf(site)}`)
  else if (name === 'drill') await runDrill(terminal, first)
  else if (name === 'set') savePlaybook(site, withKey(site.playbook, first, JSON.parse(rest.join(' '))))
  else if (name === 'rotate') {
    witness.disturbances++
    site.secrets.push((site.env[first] = `Pa55-rotated-${site.secrets.length}-x`))
  } else if (name === 'next-run')
    terminal.mishap = { kind: first as Mishap['kind'], effects: Number(rest[0]), calls: Number(rest[1]) }
  else if (name === 'days-pass') await terminal.wait(Number(first) * 86_400_000)
  else {
    const damage = hostDamage[name] ?? siteDamage[name]
    if (damage === undefined) throw new Error(`there is no event '${event}'`)
    const before = listDataHosts(site)
    forgetUploadsLostTo(site, () => damage(site, first, rest.join(' ')))
    witness.disturbances++
    const after = listDataHosts(site)
    const isGroupGone = (['swarm', 'dtr'] as const).some(
      group => before[group].length > 0 && after[group].length === 0,
    )
    if (isGroupGone || name === 'lose-storage') forgetDataSinceBackup(site)
    else if (after.dtr.length < before.dtr.length) forgetImagesOnNoReplica(site)
  }
  if (isStorageForgotten(site)) forgetDataSinceBackup(site)
  await terminal.wait(PAUSE_MS)
  if (!site.hasLostData) uploadData(site)
  if (witness.violation) throw witness.violation
}

/** Runs a shipped drill live. Its file is copied only now, because `status` reads every drill beside the playbook. */
async function runDrill(terminal: Terminal, name: string): Promise<void> {
  const drills = join(root, 'playbooks/drills')
  cpSync(join(drills, `${name}.yml`), join(folder, `drills/${name}.yml`))
  terminal.witness.disturbances++
  await terminal.type(
    `runbook drill run drills/${name}.yml --mode live --answers '${drills}/answers/rehearsal.yml'`,
  )
}

/** Follows the advice. If the cluster is then well, checks the hosts, the data and a second apply. */
async function attend(terminal: Terminal, answered: string[]): Promise<void> {
  const { site, witness } = terminal
  if ((await followAdvice(terminal, answered)) === 'waiting') return
  site.hasLostData = false
  witness.checkAsDeclared()
  const { mishap } = terminal
  terminal.mishap = undefined
  const { code, effects } = await typeCommand(terminal, `runbook apply ${fileOf(site)}`)
  terminal.mishap = mishap
  if (site.acceptedPlaybook !== site.playbook && code === exits.refused)
    savePlaybook(site, site.acceptedPlaybook)
  else if (code !== exits.ok || effects > 0)
    witness.report(
      'second apply',
      `status has nothing to say, but apply ${effects > 0 ? 'changes hosts' : `ends with ${code}`}`,
    )
  witness.checkStoredSecrets()
  if (witness.violation) throw witness.violation
  witness.timesWell++
  forgetOldRuns(site)
}

/** Deletes the records of runs once the cluster is well, so that long lives stay cheap. */
function forgetOldRuns({ simulation }: Site): void {
  for (const run of existsSync(runsFolder) ? readdirSync(runsFolder) : [])
    rmSync(join(runsFolder, run), { recursive: true })
  for (const host of Object.values(simulation.hosts)) {
    host.jobs = {}
    if (host.custody) host.custody.kept = {}
  }
}
