import { cpSync, existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { CHANGING_FOLDERS, folder, savePlaybook } from './site.ts'
import { Terminal } from './terminal.ts'
import { time } from './virtualTime.ts'

/** A copy of a life after its first events, from which other lives go on: the site, the operator's files, and all that the judge has noted. */
export interface Beginning {
  readonly events: readonly string[]
  readonly wellAfter: readonly number[]
  readonly resume: () => Terminal
}

/** The beginnings after which two lives part, by their kind and events. Undefined until one of them has got there. */
const beginnings = new Map<string, Beginning | undefined>()

/** Other events are quicker to play than to copy. */
const COSTLY_EVENT = /^(follow-advice|apply|backup|collect|drill|repair|reset|restore)\b/

/** @param lives the kind and the events of each, sorted */
export function shareBeginnings(lives: readonly (readonly string[])[]): void {
  if (process.argv.includes('--no-cache')) return
  for (const [index, life] of lives.entries()) {
    const partsAt = life.findIndex((word, i) => word !== lives[index + 1]?.[i])
    const common = partsAt === -1 ? life : life.slice(0, partsAt)
    const length = common.findLastIndex(event => COSTLY_EVENT.test(event)) + 1
    if (length > 0) beginnings.set(life.slice(0, length).join('; '), undefined)
  }
}

/** Returns the longest saved beginning of the next life. Forgets those of other lives, which the sorted lives are past. */
export function findBeginning(kind: string, events: readonly string[]): Beginning | undefined {
  const keys = events.map((_, i) => [kind, ...events.slice(0, i + 1)].join('; '))
  for (const key of beginnings.keys()) if (!keys.includes(key)) beginnings.set(key, undefined)
  return keys.map(key => beginnings.get(key)).findLast(Boolean)
}

/** Saves nothing while a timer waits, such as that of a command which a host still runs, since no callback can be copied. */
export function saveIfShared(
  terminal: Terminal,
  events: readonly string[],
  wellAfter: readonly number[],
): void {
  const key = [terminal.site.kind.name, ...events].join('; ')
  if (!beginnings.has(key) || !time.isIdle()) return
  const files = join(folder, `beginning-${[...beginnings.keys()].indexOf(key)}`)
  copyFolders(folder, files)
  const { kind } = terminal.site
  const [savedSite, nowMs] = [structuredClone(terminal.site), time.now()]
  const notes = listNoteTakers(terminal).map(taker => copyNotes(listNotes(taker, terminal)))
  const resume = (): Terminal => {
    const site = { ...structuredClone(savedSite), kind }
    copyFolders(files, folder)
    savePlaybook(site, site.playbook)
    time.reset(nowMs)
    const resumed = new Terminal(site)
    listNoteTakers(resumed).forEach((taker, i) =>
      Object.assign(taker, Object.fromEntries(copyNotes(notes[i] ?? []))),
    )
    return resumed
  }
  beginnings.set(key, { events: [...events], wellAfter: [...wellAfter], resume })
}

function copyFolders(from: string, to: string): void {
  for (const name of CHANGING_FOLDERS) {
    rmSync(join(to, name), { recursive: true, force: true })
    if (existsSync(join(from, name)))
      cpSync(join(from, name), join(to, name), { recursive: true, preserveTimestamps: true })
  }
}

const listNoteTakers = (terminal: Terminal): object[] => [
  terminal,
  terminal.witness,
  terminal.witness.traffic,
]

type Notes = readonly (readonly [name: string, value: unknown])[]

/** Lists all fields, apart from those by which a new terminal links its own parts. */
function listNotes(taker: object, { site, hosts, witness }: Terminal): Notes {
  const links = new Set<unknown>([site, hosts, witness, witness.traffic])
  return Object.entries(taker).filter(([, value]) => typeof value !== 'function' && !links.has(value))
}

const copyNotes = (notes: Notes): Notes => notes.map(([name, value]) => [name, copyNote(value)])

/** Screens and plans never change, so the copy of a list or an object shares its members. */
function copyNote(value: unknown): unknown {
  if (value instanceof Map) return new Map(copyNotes([...(value as Map<string, unknown>)]))
  if (value instanceof Set) return new Set(value)
  if (Array.isArray(value)) return value.slice()
  return typeof value === 'object' && value !== null ? { ...value } : value
}
