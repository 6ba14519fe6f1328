import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { playbookRules } from '../../catalog/rules.ts'
import { toUtf8 } from '../../plan/encoding.ts'
import type { Finding } from '../../plan/finding.ts'
import { withFile } from '../../plan/quote.ts'
import type { Digest, HostName } from '../../plan/step.ts'
import { hasErrors } from '../../playbook/diagnostic.ts'
import { renderDiagnostics } from '../../playbook/frame.ts'
import { type Loaded, loadPlaybook, readPlaybook } from '../../playbook/read.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { PlacedFinding } from '../../views/text.ts'
import { Quit } from '../terminal/exit.ts'
import { rememberValues, valuesOf } from '../terminal/givenValues.ts'
import type { Io } from '../terminal/io.ts'
import { workingFolder } from '../terminal/thisProcess.ts'
import { ownCertificates } from './certificates.ts'
import { choose } from './choose.ts'
import { leftOut } from './leaveOut.ts'

/** A playbook without errors. */
export interface ValidPlaybook {
  /** As it was named on the command line. */
  readonly file: string
  readonly path: string
  /** What files and secrets beside it are relative to. */
  readonly folder: string
  readonly topology: Topology
  readonly digest: Digest
  /** Values that it was given in place of its own, as 'NAME=VALUE'. */
  readonly set: readonly string[]
  /** Hosts that are neither asked nor changed, sorted. */
  readonly without: readonly HostName[]
  /** The warnings and notes that `validate` reports, without those about certificates. */
  readonly findings?: readonly Finding[]
  /** Findings with their places in the file. */
  readonly place: (findings: readonly Finding[]) => readonly PlacedFinding[]
}

/**
 * Reads a playbook; warnings are for `validate` and the plan.
 * @param without hosts and sites to leave out, separated by commas
 * @param only hosts, roles and names of steps: the rest is left out
 * @throws Quit after printing every problem, when there are errors
 */
export async function loadValidPlaybook(
  file: string,
  io: Io,
  prune = false,
  without?: string,
  only?: string,
): Promise<ValidPlaybook> {
  const path = resolve(io.cwd, file)
  const set = io.set !== undefined && io.set.length > 0 ? io.set : valuesOf(path)
  rememberValues(path, file, set)
  // Certificates are judged with the plan, which knows whether they are installed.
  const loaded = await readWhole(io.cwd === workingFolder() ? file : path, () => [], set)
  const { diagnostics, digest } = loaded
  // As the playbook was named, whatever folder it was read from.
  const nameOf = (name: string): string =>
    name === loaded.file ? file : join(dirname(file), relative(dirname(path), resolve(io.cwd, name)))
  const read = loaded.topology && {
    ...loaded.topology,
    ...(loaded.topology.backup && { playbook: { file: basename(path), sha256: sha256Of(path) } }),
  }
  const topology = read && prune ? { ...read, prune: true as const } : read
  if (hasErrors(diagnostics) || topology === undefined || digest === undefined) {
    const named = diagnostics.map(one => ({ ...one, file: nameOf(one.file) }))
    io.err(`${renderDiagnostics(named, io.coloured.err)}\n`)
    throw new Quit('invalid', `${file} cannot be used; nothing was done`)
  }
  const place = (findings: readonly Finding[]): readonly PlacedFinding[] =>
    findings.map(given => {
      const finding = { ...given, ...(given.help !== undefined && { help: withFile(given.help, file) }) }
      const [at] = loaded.place([finding])
      return at === undefined || at.line === 0 || finding.path.length === 0
        ? { finding }
        : { finding, place: `${nameOf(at.file)}:${at.line}:${at.column}` }
    })
  io.admit?.({ path, digest })
  const out = leftOut(without, topology)
  const common = { file, path, folder: dirname(path), digest, set, place, findings: loaded.findings ?? [] }
  if (only === undefined) return { ...common, topology, without: out }
  const chosen = await choose(only, topology)
  const all = [...new Set([...out, ...chosen.out])].sort()
  if (chosen.only.hosts.every(host => all.includes(host)))
    throw new Quit('usage', '--without leaves none of the hosts of --only', 'leave one of the two out')
  return { ...common, topology: { ...topology, only: chosen.only }, without: all }
}

/** Returns the digest of a playbook file as a backup keeps it: in UTF-8. */
export function sha256Of(path: string): string {
  return createHash('sha256')
    .update(toUtf8(readFileSync(path)))
    .digest('hex')
}

/** Reads a playbook and everything that any rule has to say about it and the files that it names. */
export function checkPlaybook(path: string, given: readonly string[] = []): Promise<Loaded> {
  return readWhole(path, topology => ownCertificates(topology, dirname(path)), given)
}

/** The same for a text that came without a file. It has nothing beside it: no file that it names is read. */
export function checkText(text: string): Promise<Loaded> {
  return whole(
    rules => readPlaybook(text, 'text', () => 'missing', rules),
    () => [],
  )
}

type Rules = (topology: Topology) => readonly Finding[]

/**
 * Interpreters of expressions and templates, and the catalog that own steps are put into, are loaded only for a playbook that has steps of its
 * own.
 */
function readWhole(path: string, files: Rules, given: readonly string[]): Promise<Loaded> {
  return whole(rules => loadPlaybook(path, rules, given), files)
}

async function whole(read: (rules: Rules) => Loaded, files: Rules): Promise<Loaded> {
  let known: Topology | undefined
  const loaded = read(topology => {
    known = topology
    return playbookRules(topology, files(topology))
  })
  if (known?.steps === undefined || known.steps.length === 0) return loaded
  const [{ loadToolsFor }, { products }] = await Promise.all([
    import('../../catalog/steps/tools.ts'),
    import('../../catalog/index.ts'),
  ])
  await loadToolsFor(known)
  const own = products.filter(product => product.place)
  return loaded.under(topology =>
    playbookRules(topology, [...files(topology), ...own.flatMap(product => product.rules(topology))]),
  )
}
