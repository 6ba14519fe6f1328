import { getOwn } from '../plan/collections.ts'
import { readVariables, reportStrayCiphertext } from './encryptedVars.ts'
import type { Path } from './placed.ts'
import type { ReportFinding } from './problem.ts'
import type { Source, Sources } from './sources.ts'
import { type NamedValues, overlayValues, wrapFileChoice } from '../plan/valuesByFile.ts'

/** Variables defined in one place: a `vars` section or a variable file. */
export interface Layer {
  readonly values: NamedValues
  /** Key path of the variables within the file that defines them. */
  readonly path: Path
  readonly source?: Source
}

/** The part of a playbook, role, host or step file that defines variables. */
export interface VariableSection {
  readonly vars?: { readonly [name: string]: unknown }
  readonly varsFiles?: readonly (string | readonly string[] | { readonly [variable: string]: string })[]
}

export interface LoadContext {
  readonly sources: Sources
  readonly report: ReportFinding
}

/** Loads the `vars` and `varsFiles` of a playbook, role or host, highest precedence first. */
export function loadSectionLayers(
  { vars, varsFiles = [] }: VariableSection,
  path: Path,
  context: LoadContext,
  folder = '.',
): readonly Layer[] {
  const { sources, report } = context
  const files = varsFiles.flatMap((entry, i) => {
    const here = [...path, 'varsFiles', i]
    const names = (typeof entry === 'string' ? [entry] : Object.values(entry)).map(name =>
      folder === '.' ? name : `${folder}/${name}`,
    )
    if (!names.every(name => sources.checkStaysInRepository(`${folder}/`, name, here, report))) return []
    if (typeof entry === 'object' && !Array.isArray(entry)) {
      const texts = names.map(name => toLiteral(sources.readText(name, here, report)))
      const values = Object.fromEntries(Object.keys(entry).map((key, k) => [key, texts[k] ?? '']))
      reportStrayCiphertext(values, here, report)
      return [{ values, path: here }]
    }
    const [only = ''] = names
    return typeof entry === 'string' && !only.includes('${{')
      ? loadVariableFile(only, here, context)
      : loadPerHostVariableFiles(names, here, context)
  })
  reportStrayCiphertext((vars ?? {}) as NamedValues, [...path, 'vars'], report)
  const inlineVars = vars === undefined ? [] : [{ values: vars as NamedValues, path: [...path, 'vars'] }]
  return [...inlineVars, ...files.reverse()]
}

const toLiteral = (text: string): string => text.replace(/\r?\n$/, '').replaceAll('${{', '${{ "${{" }}')

/** Merges several sets of variables into one. If a name occurs twice, the earlier definition wins. */
export function mergeLayers(layers: readonly Layer[]): NamedValues {
  return layers.reduceRight((lower, { values }) => overlayValues(lower, values), {})
}

function loadVariableFile(file: string, path: Path, { sources, report }: LoadContext): readonly Layer[] {
  const source = sources.open(file, path, report)
  if (source === undefined) return []
  if (source.root.members !== undefined)
    return [{ values: readVariables(file, source, path, report), path: [], source }]
  report('RB0205', path, `'${file}' is not a map of variables, as in 'port: 80'`, 'give each value a name')
  return []
}

/** Loads all variable files that match a path such as `vars/${{ host.name }}.yml`. Which one a host uses is decided later. */
function loadPerHostVariableFiles(
  pathTemplates: readonly string[],
  path: Path,
  context: LoadContext,
): readonly Layer[] {
  const { sources, report } = context
  const candidates = [...new Set(pathTemplates.flatMap(name => sources.listExisting(name)))]
  if (candidates.length === 0) {
    const message = `no file matches ${pathTemplates.map(name => `'${name}'`).join(' or ')}`
    report('RB0204', path, message, 'paths are relative to the file that names them')
  }
  const loadedFiles = candidates.map(file => ({
    file,
    values: mergeLayers(loadVariableFile(file, path, context)),
  }))
  const variables = new Set(loadedFiles.flatMap(({ values }) => Object.keys(values)))
  const valueChoices = [...variables].map(name => {
    const valueByFile = loadedFiles.map(({ file, values }) => [file, getOwn(values, name) ?? null] as const)
    return [name, wrapFileChoice({ names: pathTemplates, files: Object.fromEntries(valueByFile) })] as const
  })
  return [{ values: Object.fromEntries(valueChoices), path }]
}
