import { embedScript } from '../../embed/script.ts'
import { exit } from '../../os/exit.ts'
import { parseScriptCall, type InstantSimulator } from '../../os/scriptCall.ts'
import { getProperty, requireStringArg } from '../../os/text.ts'
import { listStepCommands } from '../../plan/effects.ts'
import { lookUpAnswer, type Fact } from '../../plan/fact.ts'
import type { Touches } from '../../plan/sideEffects.ts'
import type { FileSpec } from '../../playbook/steps.ts'
import { invalidValue, StepError, UndecidedError, type KeyPath } from '../errors.ts'
import { isPreviewWithoutHost } from '../language/reader.ts'
import type { CreatedPath } from './createdPaths.ts'
import { readPath } from './paths.ts'
import type { StepDraft, HostContext } from './stepKind.ts'

const LIST_SCRIPT_NAME = 'runbook-step-others'

/** Limit on the files that one step deletes from a folder. A larger number suggests that the playbook names the wrong folder. */
const MAX_PRUNED_FILES = 200

const LIST_SCRIPT = embedScript('steps/kinds/pruneList.sh', { MAX_PRUNED_FILES })

/** Lists the entries of a folder that are not in the list `keep`. In that list, `name/` stands for a whole subfolder. */
export const extraFilesFact: Fact<{ readonly others: readonly string[] }> = {
  name: 'step.others',
  about: `The entries of the folder args {path} that are not in args {keep}: {others}, at most ${MAX_PRUNED_FILES + 1} names.`,
  scope: 'host',
  probe(args) {
    const keep = getProperty(args, 'keep')
    return {
      argv: ['sh', '-c', LIST_SCRIPT, LIST_SCRIPT_NAME, requireStringArg(args, 'path')],
      stdin: Array.isArray(keep) ? keep.join('\n') : '',
    }
  },
  parse({ code, stdout }) {
    const lines = stdout.split('\n')
    return code === 0 && lines.at(-2) === 'end' ? { others: lines.slice(0, -2).sort() } : undefined
  },
}

function listNamesThatPruneMustSpare(
  path: string,
  copiedNames: readonly string[],
  createdPaths: readonly CreatedPath[],
  keyPath: KeyPath,
): readonly string[] {
  const below = createdPaths.map(created => ({ ...created, name: `${created.path.replace(/\/+$/, '')}/` }))
  const copied = new Set(copiedNames)
  const nameIn = (name: string): string => name.slice(path.length + 1, -1)
  const conflict = below.find(
    ({ name, hasUnknownFiles }) =>
      hasUnknownFiles && (`${path}/`.startsWith(name) || copied.has(nameIn(name))),
  )
  if (conflict !== undefined)
    throw new StepError(
      'RB0916',
      [...keyPath, 'prune'],
      `step '${conflict.stepName}' also writes to ${path}, and 'prune' would remove its files because their names are unknown`,
      "delete 'prune', or give each step its own folder",
    )
  const names = new Set(below.flatMap(({ name }) => (name.startsWith(`${path}/`) ? nameIn(name) : [])))
  const others = [...names].filter(name => name !== '' && !copied.has(name))
  const keptTrees = others.filter(
    name => !listParentFolders(name).some(folder => names.has(folder) && !copied.has(folder)),
  )
  const treeNames = keptTrees.map(name => `${name}/`)
  return [...new Set([...copiedNames, ...keptTrees.flatMap(listParentFolders), ...treeNames])]
}

function listParentFolders(name: string): readonly string[] {
  const parts = name.split('/')
  return parts.slice(1).map((_, i) => parts.slice(0, i + 1).join('/'))
}

/** Builds a step that deletes exactly the extra files found during planning. @throws StepError, UndecidedError */
export function draftPruneStep(
  { path: rawPath, keep: copiedNames = [] }: FileSpec,
  { host, read, facts = new Map(), createdPaths }: HostContext,
  keyPath: KeyPath,
): StepDraft {
  const path = readPath(read, rawPath, [...keyPath, 'path'])
  if (createdPaths === undefined && !isPreviewWithoutHost(read))
    throw new UndecidedError(`${host} must be queried for the files that other steps put into ${path}`)
  const keep = listNamesThatPruneMustSpare(path, copiedNames, createdPaths ?? [], keyPath)
  const query = { fact: extraFilesFact.name, host, args: { path, keep } }
  const answer = lookUpAnswer<{ readonly others: readonly string[] }>(query, facts)
  const takes = { p50Seconds: 1, p90Seconds: 5 }
  if (!answer && isPreviewWithoutHost(read)) {
    const ask = `By hand on ${host}: delete the files in ${path} that these steps did not create.`
    return { goal: [], run: [{ ask, answer: { enum: ['yes'] } }], withinSeconds: 0, takes }
  }
  if (!answer) throw new UndecidedError(`${host} must be queried for the other files in ${path}`, query)
  const { others } = answer
  if (others.length > MAX_PRUNED_FILES)
    throw invalidValue(
      [...keyPath, 'prune'],
      `'prune' would remove more than ${MAX_PRUNED_FILES} files from ${path} on ${host}`,
      "use a folder that contains only this step's files, or remove the other files by hand",
    )
  const argv = ['rm', '-rf', '--one-file-system', '--', ...others.map(name => `${path}/${name}`)]
  const run = others.length === 0 ? [] : [{ exec: { argv }, timeoutSeconds: 300 }]
  return { goal: [{ ...query, is: { others: [] } }], run, withinSeconds: 5, takes }
}

export function findPathsDeletedByPrune(draft: StepDraft): Touches | undefined {
  const isPruneStep = draft.goal[0]?.fact === extraFilesFact.name
  if (!isPruneStep) return undefined
  const argvOfRm = listStepCommands(draft).flatMap(({ argv }) => argv)
  return { paths: argvOfRm.filter((arg): arg is string => typeof arg === 'string' && arg.startsWith('/')) }
}

export const simulateExtraFiles: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name !== LIST_SCRIPT_NAME) return undefined
  const [path = ''] = script.args
  const keep = new Set((line.stdin ?? '').split('\n'))
  const keptTrees = [...keep].filter(name => name.endsWith('/'))
  const others = Object.keys(simulation.hosts[host]?.files ?? {})
    .filter(file => file.startsWith(`${path}/`) && file !== `${path}/`)
    .map(file => file.slice(path.length + 1).replace(/\/$/, ''))
    .filter(name => !keep.has(name) && !keptTrees.some(tree => `${name}/`.startsWith(tree)))
  const roots = others.filter(name => !others.some(other => name.startsWith(`${other}/`)))
  return exit(0, [...roots, 'end', ''].join('\n'))
}
