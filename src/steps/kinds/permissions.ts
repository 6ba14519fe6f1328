import { embedScript } from '../../embed/script.ts'
import { exit } from '../../os/exit.ts'
import { scriptCommand, scriptOp, parseScriptCall, type InstantSimulator } from '../../os/scriptCall.ts'
import { getProperty, requireStringArg } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import { isPathMissing } from '../../plan/pathProbe.ts'
import type { PermissionsSpec } from '../../playbook/steps.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { invalidKeys, invalidValue, type KeyPath } from '../errors.ts'
import { warnIfFileWillBeMissing } from './caveat.ts'
import { type FileTargetSpec, readFileTarget, readMode } from './paths.ts'
import { getMutableSimulatedHostState, readSimulatedHostState } from './simulatedState.ts'
import { permissionsShellCheck } from './shellChecks.ts'
import { type HostContext, listCheckedValues, type StepDraft, type StepKind } from './stepKind.ts'
import { isSystemCriticalFolder } from './systemFolders.ts'
import { buildRollbackFromUndoRecord, nameUndoRecordOfStep } from './undoRecord.ts'

/** The mode, owner and group that a step sets. A missing member stays as it is on the host. */
export type Permissions = { readonly [name in 'mode' | 'owner' | 'group']?: string }

const CHECK_SCRIPT_NAME = 'runbook-step-permissions'
const SET_SCRIPT_NAME = 'runbook-step-permissions-set'

/** Prints the type, mode, owner and group of the path $1. If $2 is `yes`, does the same for everything below it. */
const CHECK_SCRIPT = `LC_ALL=C stat -L -c '%F|%a|%U|%G' -- "$1" || exit
[ "$2" = yes ] || exit 0
tree=$(find -H "$1" ! -type l -printf '%y|%m|%u|%g\\n') && printf '%s\\n' "$tree" | sort -u`

const SET_SCRIPT = embedScript('steps/kinds/permissions.sh')

const RESTORE_SCRIPT = `[ ! -e "$note/before" ] || xargs -0 -r -n 3 sh -c '[ -L "$3" ] || [ ! -e "$3" ] || { chown -h -- "$2" "$3" && chmod -- "00$1" "$3"; }' sh <"$note/before" || exit
[ ! -e "$note/created" ] || [ -s "$1" ] || rm -f -- "$1" || exit`

export const permissionsFact: Fact = {
  name: 'step.permissions',
  about:
    'Mode, owner and group of args {path}, or of its target if it is a link: null, or {mode, owner, group}. With args {tree: {mode?, directoryMode?, owner?, group?}} also {tree: true} if everything below the path has these settings. Args {ifMissing} is the answer for a missing path.',
  scope: 'host',
  shellCheck: permissionsShellCheck,
  probe(args) {
    const isRecursive = getProperty(args, 'tree') !== undefined
    return scriptCommand(CHECK_SCRIPT, CHECK_SCRIPT_NAME, [
      requireStringArg(args, 'path'),
      isRecursive ? 'yes' : 'no',
    ])
  },
  parse(result, args) {
    const { code, stdout } = result
    if (code !== 0)
      return stdout === '' && isPathMissing(result) ? (getProperty(args, 'ifMissing') ?? null) : undefined
    const [top, ...entries] = stdout.trim().split('\n').map(parseStatLine)
    if (top === undefined || entries.includes(undefined)) return undefined
    const { mode, owner, group } = top
    const tree = getProperty(args, 'tree')
    if (tree === undefined) return { mode, owner, group }
    const allows = (name: string, value?: string): boolean => (getProperty(tree, name) ?? value) === value
    const isAsWanted = entries.every(
      entry =>
        allows(entry?.type === 'd' ? 'directoryMode' : 'mode', entry?.mode) &&
        allows('owner', entry?.owner) &&
        allows('group', entry?.group),
    )
    return entries.length === 0 ? undefined : { mode, owner, group, tree: isAsWanted }
  },
}

function parseStatLine(line: string): (Required<Permissions> & { readonly type: string }) | undefined {
  const [, type = '', mode, owner = '', group = ''] =
    /^([^|]+)\|([0-7]{1,4})\|([^|]+)\|([^|]+)$/.exec(line) ?? []
  return mode === undefined ? undefined : { type, mode: mode.padStart(4, '0'), owner, group }
}

export function readPermissions(
  spec: FileTargetSpec,
  context: HostContext,
  keyPath: KeyPath,
): { readonly path: string; readonly permissions: Permissions } {
  const { path, mode, oldMode: _, ...ownership } = readFileTarget(spec, '0644', context, keyPath)
  return { path, permissions: { ...(spec.mode !== undefined && { mode }), ...ownership } }
}

function draftPermissionsStep(spec: PermissionsSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const { host, read } = context
  const { path, permissions } = readPermissions(spec, context, keyPath)
  const { mode, ...ownership } = permissions
  if (spec.directoryMode !== undefined && !spec.recursive)
    throw invalidKeys(
      [...keyPath, 'directoryMode'],
      "'directoryMode' needs 'recursive: true'",
      "write 'mode'",
    )
  const directoryMode =
    spec.directoryMode === undefined
      ? mode
      : readMode(read, spec.directoryMode, [...keyPath, 'directoryMode'])
  if (Object.keys(permissions).length === 0 && directoryMode === undefined && !spec.create)
    throw invalidKeys(keyPath, 'the step sets no permissions', "add 'mode', 'owner' or 'group'")
  if (spec.recursive && isSystemCriticalFolder(path))
    throw invalidValue(
      [...keyPath, 'path'],
      `'${path}' is a system folder, which cannot be changed recursively`,
      'name a folder inside it',
    )
  const tree = { ...permissions, ...(directoryMode !== undefined && { directoryMode }) }
  const scriptArgs = [
    ...[path, mode ?? '', directoryMode ?? '', ownership.owner ?? '', ownership.group ?? ''],
    ...[spec.recursive, spec.create].map(flag => (flag ? 'yes' : 'no')),
  ]
  const undoRecord = nameUndoRecordOfStep(context, path, scriptArgs)
  return {
    goal: [
      spec.recursive
        ? { fact: permissionsFact.name, host, args: { path, tree }, is: { ...ownership, tree: true } }
        : { fact: permissionsFact.name, host, args: { path }, is: permissions },
    ],
    run: [scriptOp(SET_SCRIPT, SET_SCRIPT_NAME, [...scriptArgs, undoRecord], spec.recursive ? 1_200 : 30)],
    undo: buildRollbackFromUndoRecord(host, undoRecord, RESTORE_SCRIPT, [path]),
    withinSeconds: 5,
    takes: { p50Seconds: 1, p90Seconds: spec.recursive ? 30 : 2 },
  }
}

/** Sets the permissions of a simulated file or folder, and saves the previous ones for a rollback. */
export function setSimulatedPermissions(
  simulation: Simulation,
  host: string,
  entry: string,
  { mode = '', owner = '', group = '' }: Permissions,
  undoRecordName: string,
): void {
  const state = getMutableSimulatedHostState(simulation, host)
  const files = simulation.hosts[host]?.files ?? {}
  const path = entry.replace(/\/$/, '')
  const before = state.owners[path] ?? 'root:root'
  const undoRecord = state.undo?.[undoRecordName]
  state.undo = {
    ...state.undo,
    [undoRecordName]: {
      files: { [entry]: files[entry] ?? null, ...undoRecord?.files },
      owners: { [path]: before, ...undoRecord?.owners },
    },
  }
  files[entry] = { content: '', mode: '0644', ...files[entry], ...(mode !== '' && { mode }) }
  const [oldOwner = '', oldGroup = ''] = before.split(':')
  if (owner + group !== '') state.owners[path] = `${owner || oldOwner}:${group || oldGroup}`
}

const simulatePermissions: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name !== CHECK_SCRIPT_NAME && script?.name !== SET_SCRIPT_NAME) return undefined
  const files = simulation.hosts[host]?.files ?? {}
  const [path = '', mode = '', folderMode = '', owner = '', group = '', , , undoRecord = ''] = script.args
  const isRecursive = script.args[script.name === CHECK_SCRIPT_NAME ? 1 : 5] === 'yes'
  const top = files[`${path}/`] === undefined ? path : `${path}/`
  const below = Object.keys(files).filter(entry => isRecursive && entry.startsWith(`${path}/`))
  if (script.name === SET_SCRIPT_NAME) {
    // Set the permissions of each path. Create missing files, because simulated packages do not install their files.
    for (const entry of [top, ...below]) {
      const permissions = { mode: entry.endsWith('/') ? folderMode : mode, owner, group }
      setSimulatedPermissions(simulation, host, entry, permissions, undoRecord)
    }
    return exit(0)
  }
  if (files[top] === undefined)
    return exit(1, '', `stat: cannot statx '${path}': No such file or directory\n`)
  const { owners } = readSimulatedHostState(simulation, host)
  const lines = [top, ...(isRecursive ? [top, ...below] : [])].map(entry => {
    const ownership = (owners[entry.replace(/\/$/, '')] ?? 'root:root').replace(':', '|')
    return `${entry.endsWith('/') ? 'd' : 'f'}|${files[entry]?.mode ?? ''}|${ownership}\n`
  })
  return exit(0, lines.join(''))
}

export const permissionsKind: StepKind<PermissionsSpec> = {
  title: 'Set the mode, owner or group of an existing path',
  does: 'Sets the mode, owner or group of an existing path, without changing its content. With `recursive`, also changes everything below the path. `runbook rollback` restores the previous permissions.',
  care: 'A link at `path` is followed; links below it are skipped. The step fails if the path is missing, unless it has `create: true`.',
  facts: [permissionsFact],
  draft: draftPermissionsStep,
  forecast: (_, context) =>
    warnIfFileWillBeMissing(context, 'correct the path, or create it in an earlier step'),
  touches: draft =>
    draft.goal.some(({ args }) => getProperty(args, 'tree') !== undefined)
      ? { paths: listCheckedValues(draft, 'path') }
      : { goalPaths: true },
  simulate: simulatePermissions,
}
