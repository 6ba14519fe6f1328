import { dirname, join } from 'node:path/posix'
import type { Json } from '../../plan/step.ts'
import { translateCondition } from './cel.ts'
import { createLiteral, fromPlaybookValue, stringifyValue } from './celValue.ts'
import { type InheritedContext, withTaskVariables } from './keywords.ts'
import type { VariableMap } from './samples.ts'
import type { Scope } from './scope.ts'
import { type SourceLocation, loadYamlSourceFile, valueAt } from './source.ts'
import { convertString } from './strings.ts'
import { MissingFileError, UnsupportedError } from './unsupported.ts'
import { asList, asMap, type IncludedVariables } from './variables.ts'
import { createEncryptedFileMarker, isEncrypted, ENCRYPTED_FILE_KEY } from './vaultFiles.ts'
import { ENCRYPTED_VALUE } from './yamlValues.ts'

/** Stops cycles of files that include each other. */
export const MAX_INCLUDE_DEPTH = 20

/**
 * Makes the tasks inside an Ansible block or include inherit its `vars` and `when`.
 * The `when` of a dynamic include (`include_tasks`) is evaluated once, and not again for each task.
 */
export function inheritVarsAndCondition(
  task: VariableMap,
  inherited: InheritedContext,
  isDynamicInclude: boolean,
): InheritedContext {
  const scope = withTaskVariables(task, inherited.scope)
  if (task['when'] === undefined) return { ...inherited, scope }
  const conditionAtInclude = isDynamicInclude ? translateCondition(task['when'], scope) : undefined
  return {
    ...inherited,
    scope,
    when: [...inherited.when, taskScope => conditionAtInclude ?? translateCondition(task['when'], taskScope)],
  }
}

/** Removes a leading `role_path` or `playbook_dir` variable from a file name, because the importer searches those folders anyway. */
export function stripRoleOrPlaybookFolder(name: string): string {
  return name.replace(/^\{\{\s*(role_path|playbook_dir)\s*\}\}\//, '')
}

/** Finds an included task file, searching next to the including file first. @throws MissingFileError */
export function findTaskFile(
  name: string,
  { source }: SourceLocation,
  { fields: { files, role } }: Scope,
  folder = 'tasks',
): string {
  const siblingPath = source.file === undefined ? undefined : join(dirname(source.file), name)
  if (siblingPath !== undefined && files.read(siblingPath) !== undefined) return siblingPath
  const taskFile = files.find(`${folder}/${name}`, 'tasks', role) ?? files.find(name, 'tasks', role)
  if (taskFile === undefined || taskFile.isFolder) throw new MissingFileError(name)
  return taskFile.path
}

/**
 * Returns the scope for converting the task file or template at `path`. File lookups in that scope start in the folder of `path`.
 */
export function enterFile(path: string, scope: Scope): Scope {
  const { files } = scope.fields
  return scope.with({ files: files.enter?.(path, 'tasks') ?? files })
}

/** One of the files that an include such as `setup-{{ os }}.yml` may load, with the condition that selects the file. */
interface Candidate {
  readonly when: string
  readonly name: string
  readonly path: string
}

export interface CandidateFiles {
  readonly files: readonly Candidate[]
  readonly isRequired: boolean
}

/** Lists the files that an Ansible include may load, trying its file name with every supported operating system. */
export function listCandidates(
  task: VariableMap,
  given: Json | undefined,
  scope: Scope,
  find: (name: string) => string,
): CandidateFiles {
  const { names, isRequired } = listNamePatterns(task, stringifyValue(given), scope)
  const files = names.flatMap(pattern => {
    const { cel, constant } = fromPlaybookValue(convertString(stripRoleOrPlaybookFolder(pattern), scope))
    const fileNames = scope.listTexts(cel)
    if (fileNames.length === 0)
      throw new UnsupportedError(
        `the file name '${pattern}' depends on values that are unknown at import time`,
      )
    return fileNames.flatMap(name => {
      const when = constant === undefined ? buildConditionForIncludingFile(cel, name) : 'true'
      try {
        return [{ name, path: find(name), when }]
      } catch (error) {
        if (error instanceof MissingFileError) return []
        throw error
      }
    })
  })
  if (files.length === 0 && isRequired) {
    const missing = new MissingFileError(names.join("' or '"))
    if (scope.fields.isUnconditional) throw missing
    scope.warn(`${missing.message}: planning fails if the condition is true on a host, as Ansible would`)
  }
  return { files, isRequired }
}

const ONE_FACT_BETWEEN_TEXTS = /^(?:"([^"\\]*)" \+ )?string\((vars\.ansible_\w+)\)(?: \+ "([^"\\]*)")?$/

function buildConditionForIncludingFile(templatedNameCel: string, fileName: string): string {
  const [, textBefore = '', onlyFact, textAfter = ''] = ONE_FACT_BETWEEN_TEXTS.exec(templatedNameCel) ?? []
  const wholeNameMatches = `(${templatedNameCel}) == ${createLiteral(fileName).cel}`
  if (onlyFact === undefined) return wholeNameMatches
  const valueOfFact = fileName.slice(textBefore.length, fileName.length - textAfter.length)
  return `${onlyFact} == ${createLiteral(valueOfFact).cel}`
}

function listNamePatterns(
  task: VariableMap,
  name: string,
  scope: Scope,
): { readonly names: readonly string[]; readonly isRequired: boolean } {
  const playbookFiles =
    /^\{\{\s*(?:lookup|query|q)\(\s*['"](?:ansible\.builtin\.)?first_found['"]\s*,\s*(\w+)\s*\)\s*\}\}$/
  const isItem =
    name.replaceAll(/\s/g, '') === `{{${stringifyValue(asMap(task['loop_control'])['loop_var'] ?? 'item')}}}`
  const [, variable] = playbookFiles.exec(isItem ? stringifyValue(task['loop']) : name) ?? []
  const inlineTerms = isItem ? task['with_first_found'] : undefined
  const terms = variable === undefined ? inlineTerms : scope.fields.vars[variable]
  if (terms === undefined) return { names: [name], isRequired: true }
  const groups = asList(terms).map(term => (typeof term === 'string' ? { files: [term] } : asMap(term)))
  const names = groups.flatMap(({ files, paths = '' }) =>
    asList(files).flatMap(file =>
      asList(paths).map(path => join(stringifyValue(path), stringifyValue(file))),
    ),
  )
  return { names, isRequired: !groups.some(group => 'skip' in group && group['skip'] === true) }
}

export function isFirstFound(task: VariableMap): boolean {
  return task['with_first_found'] !== undefined || stringifyValue(task['loop']).includes('first_found')
}

/** Handles an Ansible `include_vars` task. The loaded variables are converted only when a later task uses them. */
export function includeVariables(
  task: VariableMap,
  args: VariableMap,
  when: string,
  scope: Scope,
): CandidateFiles {
  const { files: playbookFiles, role, store } = scope.fields
  const { _raw_params: raw, file = raw, name: mapName, ...others } = args
  const [unsupported] = Object.keys(others)
  letVaultInFolderOverrideVariables(others['dir'], when, scope)
  if (unsupported !== undefined) throw new UnsupportedError(`'include_vars' with '${unsupported}'`)
  const candidates = listCandidates(task, file, scope, name => {
    const found = playbookFiles.find(name, 'vars', role)
    if (found === undefined || found.isFolder) throw new MissingFileError(name)
    return found.path
  })
  const files = loadCandidates(candidates, scope).map(loaded => {
    if (mapName === undefined) return loaded
    const map = Object.hasOwn(loaded.values, ENCRYPTED_FILE_KEY) ? ENCRYPTED_VALUE : loaded.values
    return { ...loaded, values: { [stringifyValue(mapName)]: map } }
  })
  store.varsIncludes.push({ when, files, isRequired: candidates.isRequired })
  return candidates
}

function loadCandidates({ files }: CandidateFiles, scope: Scope): IncludedVariables['files'] {
  return files.map(({ when, name, path }) => ({
    when,
    name,
    values: loadVariablesUnlessEncrypted(path, scope),
  }))
}

export function loadVariablesUnlessEncrypted(path: string, { fields: { files } }: Scope): VariableMap {
  if (!isEncrypted(files.read(path))) return asMap(valueAt(loadYamlSourceFile(path, files)))
  const standIn = files.readStandIn?.(path)
  if (standIn === undefined) return markAnyVariableAsPossiblySet(path)
  return asMap(valueAt(loadYamlSourceFile(path, { ...files, read: () => standIn })))
}

function markAnyVariableAsPossiblySet(path: string): VariableMap {
  return { [ENCRYPTED_FILE_KEY]: createEncryptedFileMarker(path) }
}

/**
 * Records that an Ansible Vault file in the folder of `include_vars: dir=…` may override variables.
 * That task itself is not supported, but later tasks are converted and need this information.
 */
function letVaultInFolderOverrideVariables(dir: Json | undefined, taskCondition: string, scope: Scope): void {
  const { files, role, store } = scope.fields
  const folder = typeof dir === 'string' ? files.find(dir, 'vars', role) : undefined
  const paths = folder && files.list?.(folder.path)?.map(name => `${folder.path}/${name}`)
  const vaultFile = paths?.find(path => isEncrypted(files.read(path)))
  if (vaultFile === undefined) return
  const onlyCandidate = { when: 'true', name: vaultFile, values: markAnyVariableAsPossiblySet(vaultFile) }
  store.varsIncludes.push({ when: taskCondition, files: [onlyCandidate], isRequired: true })
}

/** Loads one entry of an Ansible play's `vars_files`. If the entry is a list, the first existing file is used. */
export function loadOrDeferVarsFile(entry: Json, scope: Scope): VariableMap {
  const candidates = listCandidatesOfVarsFilesEntry(entry, scope)
  const [preferredFile] = candidates.files
  const isChosenByAllHosts = preferredFile?.when === 'true'
  if (isChosenByAllHosts) return loadVariablesUnlessEncrypted(preferredFile.path, scope)
  deferChoiceOfVarsFileToEachHost(candidates, scope)
  return {}
}

function listCandidatesOfVarsFilesEntry(entry: Json, scope: Scope): CandidateFiles {
  const equivalentTask = { include_vars: '{{ item }}', with_first_found: entry }
  return listCandidates(equivalentTask, equivalentTask.include_vars, scope, name => {
    const varsFile = scope.fields.files.find(name, 'vars')
    if (varsFile === undefined) throw new MissingFileError(name)
    return varsFile.path
  })
}

function deferChoiceOfVarsFileToEachHost(candidates: CandidateFiles, scope: Scope): void {
  const { store, vars } = scope.fields
  const files = loadCandidates(candidates, scope)
  store.varsIncludes.push({ when: 'true', files, isRequired: true, playVarsAtLoad: vars })
}
