import { basename, dirname, join } from 'node:path'
import type { Code } from '../findings/registry.ts'
import { isObject } from '../plan/check.ts'
import { suggestName } from '../plan/nearest.ts'
import type { NamedValues } from '../plan/valuesByFile.ts'
import type { CustomServices, CustomStep, Playbook } from './generated/schema.gen.ts'
import type { Path } from './placed.ts'
import type { LocalFileAccess } from './resolveActions.ts'
import { describeSchemaErrors, MINIMAL_PLAYBOOK } from './shape.ts'
import { expandShortForms } from './shortForms.ts'
import type { Source, Sources } from './sources.ts'
import { loadSectionLayers, mergeLayers, type VariableSection, type LoadContext } from './varsFiles.ts'
import validate from './generated/validate.gen.js'

/** A step file that a playbook includes with `uses`. */
export interface UsedFile {
  /** File path relative to the playbook. */
  readonly file: string
  /** Parameters with their defaults. Null marks a required parameter. */
  readonly vars: NamedValues
  readonly steps: readonly CustomStep[]
  readonly services: CustomServices
  readonly facts: NonNullable<Playbook['facts']>
  readonly outputs: CustomStep['outputs']
}

/** Derives a step name from the name of a step file: 'node-exporter.steps.yml' becomes 'node-exporter'. */
export function stepNameFromFile(uses: NonNullable<CustomStep['uses']>): string {
  return basename(typeof uses === 'string' ? uses : uses.path).replace(/(\.steps)?\.(ya?ml|json)$/, '')
}

/** Loads the file that a step includes with `uses`. `includers` lists the including files, to detect cycles. */
export function loadStepFile(
  { uses = '', with: passedVars = {}, inherit }: CustomStep,
  path: Path,
  includers: readonly string[],
  { sources, report }: LoadContext,
): UsedFile | undefined {
  // Never pass an invalid URL or version to git. The playbook's schema check has already reported it.
  if (typeof uses !== 'string' && !validate({ ...MINIMAL_PLAYBOOK, steps: [{ uses }] })) return undefined
  const here = [...path, 'uses']
  const folder =
    typeof uses === 'string' ? dirname(includers.at(-1) ?? '') : sources.locate(uses, here, report)
  if (folder === undefined) return undefined
  const file = join(folder, typeof uses === 'string' ? uses : uses.path)
  if (!sources.checkStaysInRepository(`${folder}/`, file, here, report)) return undefined
  if (includers.includes(file)) {
    const cycle = [...includers.slice(includers.indexOf(file)), file]
    const message = `${file} uses ${cycle.slice(1).join(', which uses ')}`
    report('RB0225', here, message, "break the cycle: remove one of these 'uses'")
    return undefined
  }
  const source = sources.open(file, here, report)
  if (source === undefined) return undefined
  sources.mount(path, source)
  const content = validateStepFile(file, source, sources)
  if (content === undefined) return undefined
  const { steps, services, facts, outputs } = content
  const vars = mergeLayers(loadSectionLayers(content, path, { sources, report }, dirname(file)))
  for (const name of Object.keys(passedVars))
    if (!Object.hasOwn(vars, name)) {
      const help = suggestName(name, Object.keys(vars), 'its vars')
      report('RB0226', [...path, 'with', name], `${file} has no '${name}'`, help)
    }
  const isMissing = (name: string): boolean => vars[name] === null && !Object.hasOwn(passedVars, name)
  // An inherited parameter may be set on some hosts only, so it is checked later, when a step uses it.
  const missing = inherit ? [] : Object.keys(vars).filter(isMissing)
  for (const name of missing)
    report('RB0226', here, `${file} needs '${name}'`, "add it under 'with', or add 'inherit: true'")
  // The missing parameters were reported above. Set them to '' to avoid follow-up errors.
  return {
    file,
    vars: { ...vars, ...Object.fromEntries(missing.map(name => [name, ''])) },
    steps,
    services,
    facts,
    outputs,
  }
}

const STEP_FILE_KEYS = ['vars', 'varsFiles', 'facts', 'steps', 'services', 'outputs']

type Sections = Pick<UsedFile, 'steps' | 'services' | 'facts' | 'outputs'>

function validateStepFile(
  file: string,
  source: Source,
  sources: Sources,
): (VariableSection & Sections) | undefined {
  const root = expandShortForms(source.root)
  const value = root.value as VariableSection & Partial<Sections>
  const report = (code: Code, message: string, help: string, range = { start: 0, end: 1 }): void =>
    sources.addProblem(source, { code, message, help, range })
  if (root.members === undefined || !Array.isArray(value.steps)) {
    report(
      'RB0123',
      "a file named by 'uses' must have 'steps', and may have 'vars'",
      "write its steps under 'steps:'",
    )
    return undefined
  }
  for (const [name, { key: keyRange }] of root.members) {
    if (STEP_FILE_KEYS.includes(name)) continue
    const help = suggestName(name, STEP_FILE_KEYS, 'keys here')
    report('RB0122', `unknown key '${name}' in ${file}`, help, keyRange)
  }
  const { vars = {}, varsFiles = [], steps, services = {}, facts = {}, outputs } = value
  if (outputs !== undefined && !isObject(outputs)) {
    const help = "write it as in outputs: { id: '${{ facts.id }}' }"
    report('RB0121', `'outputs' of ${file} should be a map`, help, root.members.get('outputs')?.key)
    return undefined
  }
  const sections = { vars, varsFiles, steps, services, facts }
  const content = { ...sections, outputs }
  if (validate({ ...MINIMAL_PLAYBOOK, ...sections })) return content
  const { problems, hasValidTypes } = describeSchemaErrors(validate.errors ?? [], root, source.source)
  for (const { code, message, help, range } of problems) report(code, message, help ?? '', range)
  return hasValidTypes ? content : undefined
}

/** Wraps the functions that read local files, so that paths are relative to the step file in which they appear. */
export function resolveFilesRelativeTo(
  stepFile: string | undefined,
  { text, copy, listMatchingFiles, warnAboutCrlf, tree, sources, report }: LocalFileAccess & LoadContext,
): LocalFileAccess {
  const folder = dirname(stepFile ?? '')
  if (folder === '.') return { text, copy, listMatchingFiles, warnAboutCrlf, tree, folder: '' }
  const resolve = (file: string, path: Path): string => {
    sources.checkStaysInRepository(`${folder}/`, join(folder, file), path, report)
    return join(folder, file)
  }
  return {
    folder: `${folder}/`,
    text: (file, path) => text(resolve(file, path), path),
    copy: (file, path) => copy(resolve(file, path), path),
    tree: name => tree(join(folder, name)),
    listMatchingFiles: (name, path) =>
      listMatchingFiles(`${folder}/${name}`, path).map(file => file.slice(folder.length + 1)),
    warnAboutCrlf: (file, path, isForLinux) => warnAboutCrlf(join(folder, file), path, isForLinux),
  }
}
