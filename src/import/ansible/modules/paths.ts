import { editAroundExpressions, stringifyValue } from '../celValue.ts'
import {
  type ConvertedStep,
  type ModuleConverter,
  omitUndefined,
  checkedCommandAsUser,
  checkedCommand,
  type TaskContext,
} from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'
import {
  completeAttributes,
  type FileAttributes,
  readModeAndOwnership,
  readAbsolutePathArgument,
} from './attributes.ts'
import { createRelativeChmodStep, isRelativeMode } from './modes.ts'

/** Folders that every Linux host has. */
const SYSTEM_FOLDER =
  /^(|\/(bin|etc|home|mnt|opt|root|run|sbin|srv|tmp|usr|var)|\/usr(\/local)?\/(bin|etc|lib|sbin|share|src)|\/usr\/local|\/var\/(cache|lib|log|run|spool|tmp)|\/etc\/(default|systemd\/system|(cron|init|logrotate|profile|sudoers|sysctl)\.d|cron\.(hourly|daily|weekly|monthly)))$/

/** Names that by convention only folders have, such as `conf.d` and `sites-available`. */
const FOLDER_NAME = /^\/etc\/.*(\.d|-available|-enabled)$|\/\.ssh$/

export function isKnownFolder(path: string, { folders: createdFolders, scope }: TaskContext): boolean {
  const possiblePaths = scope.listTextsOf(path)
  const isFolder = (candidate: string): boolean =>
    SYSTEM_FOLDER.test(candidate) || FOLDER_NAME.test(candidate) || createdFolders.has(candidate)
  return createdFolders.has(path) || (possiblePaths.length > 0 && possiblePaths.every(isFolder))
}

export function createPermissionSteps(
  path: string,
  { mode, ...owners }: FileAttributes,
  task: TaskContext,
  isRecursive = false,
): readonly ConvertedStep[] {
  const absoluteAttributes = {
    ...owners,
    ...omitUndefined({ mode: isRelativeMode(mode) ? undefined : mode }),
  }
  const permissions = { path, ...absoluteAttributes, ...(isRecursive && { recursive: true }) }
  return [
    ...(Object.keys(absoluteAttributes).length > 0 ? [{ purpose: 'permissions', permissions }] : []),
    ...(isRelativeMode(mode) ? [createRelativeChmodStep(path, mode, isRecursive, task)] : []),
  ]
}

export const convertFile: ModuleConverter = (args, task) => {
  const path = readAbsolutePathArgument(args, task, 'path', 'dest', 'name')
  const isRecursive = args.flag('recurse') === true
  const state = args.choice('state') ?? (isRecursive ? 'directory' : 'file')
  const follows = args.flag('follow') !== false
  args.ignore('force')
  if (state === 'absent') {
    args.ignore('mode', 'owner', 'group', 'src')
    if (!task.isHandler) return { file: { path, state } }
    return { risk: 'irreversible', ...checkedCommandAsUser(task, ['rm', '-rf', '--', path], []) }
  }
  const attributes = readModeAndOwnership(args, task)
  if (state === 'directory') return convertDirectory(path, attributes, isRecursive, task)
  const permissions = createPermissionSteps(path, attributes, task)
  if (state === 'link') {
    if (!follows && permissions.length > 0)
      throw new UnsupportedError('setting the owner of a symlink itself is not supported')
    if (task.user !== undefined) task.scope.warn("the link belongs to root instead of the task's user")
    // Like Ansible, apply the mode and owner to the target of the symbolic link.
    return [{ file: { path, state, target: args.requireText('src') } }, ...permissions]
  }
  if ((state !== 'file' && state !== 'touch') || !follows)
    throw new UnsupportedError(follows ? `'state: ${state}'` : "'follow: false'")
  const times = ['modification_time', 'access_time'].map(key => args.choice(key) ?? 'now')
  const exists = ['test', '-e', path]
  if (state === 'file')
    return permissions.length > 0
      ? permissions.map(({ purpose, ...step }) => step)
      : checkedCommand(task, exists, exists)
  if (times.some(time => time !== 'preserve'))
    task.scope.warn('an existing file keeps its timestamps, so the step changes nothing in a second run')
  else task.scope.warnOfRareCase('the missing target of a link is created: Ansible leaves it missing')
  if (task.user === undefined && !isRelativeMode(attributes.mode))
    return { permissions: { path, ...attributes, create: true } }
  return [checkedCommandAsUser(task, ['touch', '--', path], exists), ...permissions]
}

function convertDirectory(
  path: string,
  given: FileAttributes,
  isRecursive: boolean,
  task: TaskContext,
): readonly ConvertedStep[] {
  const folder = path.replace(/\/+$/, '')
  for (const name of [folder, ...task.scope.listValuesOf(folder)]) task.folders.add(stringifyValue(name))
  const isRelative = isRelativeMode(given.mode)
  const attributes = isRelative ? given : completeAttributes(given, 'folder', task)
  const { mode = '0755', owner = 'root', group = 'root' } = attributes
  const parent = editAroundExpressions(folder, text => text.replace(/\/[^/]*$/, ''))
  const isLikeParents = /^0?755$/.test(mode) && owner === 'root' && group === 'root'
  if (!isLikeParents && (parent === folder || !isKnownFolder(parent, task)))
    task.scope.warn(
      "missing parents of the folder get mode 0755 and belong to root: Ansible gives them the folder's mode and owner",
    )
  if (isRecursive)
    task.scope.warn('symlinks below the folder are skipped; Ansible changes them and their targets')
  // For a relative mode such as 'g+w', use mkdir. A `file` step would reset the folder's other permission bits on every run.
  const create = isRelative
    ? checkedCommandAsUser(task, ['mkdir', '-p', '--', path], ['test', '-d', path])
    : { file: { path, state: 'directory' as const, ...attributes } }
  return [create, ...(isRecursive || isRelative ? createPermissionSteps(path, given, task, isRecursive) : [])]
}
