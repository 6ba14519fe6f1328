import { basename, dirname, join } from 'node:path'
import type { createFindingFactory } from '../plan/finder.ts'
import type { Finding } from '../plan/finding.ts'
import { suggestName } from '../plan/nearest.ts'
import { createDiagnostic } from './diagnostic.ts'
import { getSeverity } from './pages.ts'
import { findKeyRange, type Path } from './placed.ts'
import type { LocalFileAccess } from './resolveActions.ts'
import { playbookSchema } from './schemaAt.ts'
import type { OwnStep } from './schema.gen.ts'
import { describeSchemaErrors } from './shape.ts'
import type { Source, Sources } from './sources.ts'
import validate from './validate.gen.js'
import type { NamedValues } from '../plan/valuesByFile.ts'
import { loadSectionLayers, mergeLayers, type VariableSection } from './varsFiles.ts'

/** A step file that a playbook includes with `uses`. */
export interface UsedFile {
  /** File path relative to the playbook. */
  readonly file: string
  /** Parameters with their defaults. Null marks a required parameter. */
  readonly vars: NamedValues
  readonly steps: readonly OwnStep[]
}

interface IncludeContext {
  readonly sources: Sources
  readonly find: ReturnType<typeof createFindingFactory>
  readonly findings: Finding[]
}

const MINIMAL_PLAYBOOK = { runbook: 1, name: 'x', hosts: { x: { address: 'x' } } }

/** Derives a step name from a file path: 'lib/node-exporter.steps.yml' becomes 'node-exporter'. */
export function stepNameFromFile(uses: NonNullable<OwnStep['uses']>): string {
  return basename(typeof uses === 'string' ? uses : uses.path).replace(/(\.steps)?\.(ya?ml|json)$/, '')
}

/**
 * Loads the step file named by `uses`. Reports the problem and returns undefined if the file is unusable.
 * @param within chain of files that include this step, outermost first
 */
export function loadStepFile(
  { uses = '', with: given = {} }: OwnStep,
  path: Path,
  within: readonly string[],
  { sources, find, findings }: IncludeContext,
): UsedFile | undefined {
  // The schema check reports an invalid URL or version, which must never reach git.
  if (typeof uses !== 'string' && !validate({ ...MINIMAL_PLAYBOOK, steps: [{ uses }] })) return undefined
  const here = [...path, 'uses']
  const folder =
    typeof uses === 'string' ? dirname(within.at(-1) ?? '') : sources.locate(uses, here, findings)
  if (folder === undefined) return undefined
  const file = join(folder, typeof uses === 'string' ? uses : uses.path)
  if (!sources.mayName(`${folder}/`, file, here, findings)) return undefined
  if (within.includes(file)) {
    const cycle = [...within.slice(within.indexOf(file)), file]
    const message = cycle
      .slice(1)
      .reduce((all, next, i) => `${all}${i === 0 ? ' uses ' : ', which uses '}${next}`, cycle[0])
    findings.push(find('RB0225', here, message ?? '', 'let one of them do without the other'))
    return undefined
  }
  const source = sources.open(file, here, findings)
  if (source === undefined) return undefined
  sources.mount(path, source)
  const content = validateStepFile(file, source, sources)
  if (content === undefined) return undefined
  const { steps } = content
  const vars = mergeLayers(loadSectionLayers(content, path, { sources, find, findings }, dirname(file)))
  for (const name of Object.keys(given))
    if (!Object.hasOwn(vars, name)) {
      const help = suggestName(name, Object.keys(vars), 'its vars')
      findings.push(find('RB0226', [...path, 'with', name], `${file} has no '${name}'`, help))
    }
  const missing = Object.keys(vars).filter(name => vars[name] === null && !Object.hasOwn(given, name))
  for (const name of missing)
    findings.push(find('RB0226', here, `${file} needs '${name}'`, "add it under 'with'"))
  // Fill missing parameters with empty strings to avoid follow-up errors.
  return { file, vars: { ...vars, ...Object.fromEntries(missing.map(name => [name, ''])) }, steps }
}

const STEP_FILE_KEYS = ['vars', 'varsFiles', 'steps']

/** Validates a step file by wrapping its `vars` and `steps` in a minimal playbook. */
function validateStepFile(
  file: string,
  source: Source,
  sources: Sources,
): (VariableSection & Pick<UsedFile, 'steps'>) | undefined {
  const { root } = source
  const value = root.value as VariableSection & { readonly steps?: readonly OwnStep[] }
  const report = (code: string, message: string, help: string, range = { start: 0, end: 1 }): void => {
    sources.diagnostics.push(
      createDiagnostic(source, range, { code, severity: getSeverity(code), message, help }),
    )
  }
  if (root.members === undefined || !Array.isArray(value.steps)) {
    report('RB0123', "a file that is used has 'steps', and maybe 'vars'", "write its steps under 'steps:'")
    return undefined
  }
  for (const [key] of root.members)
    if (!STEP_FILE_KEYS.includes(key))
      report(
        'RB0122',
        `unknown key '${key}' in ${file}`,
        suggestName(key, STEP_FILE_KEYS, 'keys here'),
        findKeyRange(root, [], key),
      )
  const { vars = {}, varsFiles = [], steps } = value
  const wrapper = { ...MINIMAL_PLAYBOOK, vars, varsFiles, steps }
  if (validate(wrapper)) return { vars, varsFiles, steps }
  const fileKind = { schema: playbookSchema, name: 'playbook' }
  const { problems, isTyped } = describeSchemaErrors(validate.errors ?? [], root, source.source, fileKind)
  for (const { code, message, help, range } of problems) report(code, message, help ?? '', range)
  return isTyped ? { vars, varsFiles, steps } : undefined
}

/** Returns file accessors that resolve names relative to the including step file. */
export function resolveFilesRelativeTo(
  within: string | undefined,
  { text, copy, like, lineEnds, tree, sources, findings }: LocalFileAccess & IncludeContext,
): LocalFileAccess {
  const folder = dirname(within ?? '')
  if (folder === '.') return { text, copy, like, lineEnds, tree, folder: '' }
  const resolve = (file: string, path: Path): string => {
    sources.mayName(`${folder}/`, join(folder, file), path, findings)
    return join(folder, file)
  }
  return {
    folder: `${folder}/`,
    text: (file, path) => text(resolve(file, path), path),
    copy: (file, path) => copy(resolve(file, path), path),
    tree: name => tree(join(folder, name)),
    like: (name, path) => like(`${folder}/${name}`, path).map(file => file.slice(folder.length + 1)),
    lineEnds: (file, path, isForLinux) => lineEnds(join(folder, file), path, isForLinux),
  }
}
