import type { createFindingFactory } from '../plan/finder.ts'
import type { Finding } from '../plan/finding.ts'
import type { Path } from './placed.ts'
import type { Source, Sources } from './sources.ts'
import { type NamedValues, overlayValues, wrapFileChoice } from '../plan/valuesByFile.ts'

/** Variables defined in one place: a `vars` section or a variable file. */
export interface Layer {
  readonly values: NamedValues
  /** Path of the variables within the playbook, or within `source` if set. */
  readonly path: Path
  readonly source?: Source
}

/** The part of a playbook, role, host or step file that defines variables. */
export interface VariableSection {
  readonly vars?: { readonly [name: string]: unknown }
  readonly varsFiles?: readonly (string | readonly string[])[]
}

interface LoadContext {
  readonly sources: Sources
  readonly find: ReturnType<typeof createFindingFactory>
  readonly findings: Finding[]
}

/** Returns a section's layers, highest precedence first. @param folder folder that the file names are relative to */
export function loadSectionLayers(
  { vars, varsFiles = [] }: VariableSection,
  path: Path,
  context: LoadContext,
  folder = '.',
): readonly Layer[] {
  const files = varsFiles.flatMap((entry, i) => {
    const here = [...path, 'varsFiles', i]
    const names = [entry].flat().map(name => (folder === '.' ? name : `${folder}/${name}`))
    if (!names.every(name => context.sources.mayName(`${folder}/`, name, here, context.findings))) return []
    const [only = ''] = names
    return typeof entry === 'string' && !only.includes('${{')
      ? loadFile(only, here, context)
      : loadChoice(names, here, context)
  })
  const own = vars === undefined ? [] : [{ values: vars as NamedValues, path: [...path, 'vars'] }]
  return [...own, ...files.reverse()]
}

/** Merges layers so that earlier ones win. */
export function mergeLayers(layers: readonly Layer[]): NamedValues {
  return layers.reduceRight((lower, { values }) => overlayValues(lower, values), {})
}

function loadFile(file: string, path: Path, { sources, find, findings }: LoadContext): readonly Layer[] {
  const source = sources.open(file, path, findings)
  if (source === undefined) return []
  if (source.root.members !== undefined)
    return [{ values: source.root.value as NamedValues, path: [], source }]
  findings.push(
    find('RB0205', path, `'${file}' has no names with values, as in 'port: 80'`, 'give each value a name'),
  )
  return []
}

/** Loads every variable file that the names could refer to. Which file applies is decided later, per host. */
function loadChoice(names: readonly string[], path: Path, context: LoadContext): readonly Layer[] {
  const { sources, find, findings } = context
  const candidates = [...new Set(names.flatMap(name => sources.listExisting(name)))]
  if (candidates.length === 0) {
    const message = `no file matches ${names.map(name => `'${name}'`).join(' or ')}`
    findings.push(find('RB0204', path, message, 'paths are relative to the file that names them'))
  }
  const loaded = candidates.map(file => ({ file, values: mergeLayers(loadFile(file, path, context)) }))
  const variables = new Set(loaded.flatMap(({ values }) => Object.keys(values)))
  const choices = [...variables].map(name => {
    const files = Object.fromEntries(
      loaded.map(({ file, values }) => [file, Object.hasOwn(values, name) ? (values[name] ?? null) : null]),
    )
    return [name, wrapFileChoice({ names, files })] as const
  })
  return [{ values: Object.fromEntries(choices), path }]
}
