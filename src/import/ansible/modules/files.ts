import type { ModuleArgs } from '../args.ts'
import { fromPlaybookValue, negate, stringifyValue } from '../celValue.ts'
import { stripRoleOrPlaybookFolder } from '../includes.ts'
import { convertTemplateToLiquid } from '../liquid.ts'
import { convertString, translateSingleExpression } from '../strings.ts'
import {
  type ConvertedStep,
  omitUndefined,
  type FoundFile,
  type ModuleConverter,
  type ModuleTable,
  runUnless,
  shellScript,
  type TaskContext,
} from '../task.ts'
import { MissingFileError, UnsupportedError } from '../unsupported.ts'
import {
  type FileAttributes,
  readAttributes,
  readNewFileAttributes,
  readPath,
  readValidateCommand,
  remarkOnBackup,
} from './attributes.ts'

/** Folders that every Linux host has. */
const SYSTEM_FOLDER =
  /^(|\/(bin|etc|home|mnt|opt|root|run|sbin|srv|tmp|usr|var)|\/usr(\/local)?\/(bin|etc|lib|sbin|share|src)|\/usr\/local|\/var\/(cache|lib|log|run|spool|tmp)|\/etc\/(default|systemd\/system|(cron|init|logrotate|profile|sudoers|sysctl)\.d|cron\.(hourly|daily|weekly|monthly)))$/

function isKnownFolder(path: string, { folders: createdFolders, scope }: TaskContext): boolean {
  const possiblePaths = scope.listTextsOf(path)
  const isFolder = (candidate: string): boolean =>
    SYSTEM_FOLDER.test(candidate) || createdFolders.has(candidate)
  return createdFolders.has(path) || (possiblePaths.length > 0 && possiblePaths.every(isFolder))
}

/** Appends the source's file name to the destination if the destination is known to be a folder. */
function resolveCopyDestination(destination: string, source: string, task: TaskContext): string {
  const endsWithSlash = [destination, ...task.scope.listTextsOf(destination)].some(text => text.endsWith('/'))
  if (!endsWithSlash && !isKnownFolder(destination, task)) return destination
  const lastSegment = source.replace(/\/+$/, '').split('/').at(-1) ?? ''
  const fileName = lastSegment.includes('${{')
    ? `\${{ replaceMatches(${fromPlaybookValue(source).cel}, "^.*/", "") }}`
    : lastSegment
  return endsWithSlash ? `${destination}${fileName}` : `${destination}/${fileName}`
}

/** Finds the local file named by the task's `src` argument. */
function locateSource(
  args: ModuleArgs,
  kind: 'files' | 'templates',
  { scope }: TaskContext,
): FoundFile & { readonly name: string } {
  const name = args.choice('src', [], stripRoleOrPlaybookFolder)
  if (name === undefined) throw new UnsupportedError("there is no 'src'")
  const localFile = scope.fields.files.find(name, kind, scope.fields.role)
  if (localFile === undefined) throw new MissingFileError(name)
  return { ...localFile, name }
}

/** With `force: no`, Ansible writes the file only if it does not exist yet. */
function skipExistingUnlessForced(
  args: ModuleArgs,
  path: string,
  task: TaskContext,
): Pick<ConvertedStep, 'when'> {
  return args.flag(['force', 'thirsty']) === false ? { when: negate(task.exists(path)) } : {}
}

/** runbook makes files with secrets readable only by their owner. Ansible does not, so set mode 0644 explicitly. */
function forceDefaultModeIfSecret(text: string, { scope }: TaskContext): FileAttributes {
  const usesSecret = JSON.stringify([text, scope.fields.store.selectUsed([text])]).includes('secret(')
  return usesSecret ? { mode: '0644' } : {}
}

const convertCopy: ModuleConverter = (args, task) => {
  args.ignore('decrypt')
  args.requireDefaults({ follow: false, local_follow: true, directory_mode: '0755' })
  remarkOnBackup(args, task)
  const destination = readPath(args, task, 'dest', 'path')
  if (args.flag('remote_src') === true) return convertRemoteCopy(destination, args, task)
  const content = args.take('content')
  if (content !== undefined) {
    const whole = typeof content === 'string' ? translateSingleExpression(content, task.scope) : undefined
    const kind = whole && !whole.isSecret ? task.scope.kindOf(whole) : undefined
    if (typeof content === 'object' || kind === 'list' || kind === 'map')
      throw new UnsupportedError("'content' is a list or a map")
    const text = convertString(stringifyValue(content), task.scope)
    const attributes = {
      ...forceDefaultModeIfSecret(text, task),
      ...readNewFileAttributes(args, task, 'file'),
    }
    return {
      ...skipExistingUnlessForced(args, destination, task),
      file: { path: destination, content: text, ...attributes, ...readValidateCommand(args) },
    }
  }
  const source = locateSource(args, 'files', task)
  if (source.isFolder) return convertFolderCopy(destination, source, args, task)
  if (task.scope.fields.files.read(source.path)?.startsWith('$ANSIBLE_VAULT') === true)
    throw new UnsupportedError(`'${source.name}' is encrypted, and is not opened`)
  const path = resolveCopyDestination(destination, source.name, task)
  const attributes = readNewFileAttributes(args, task, 'file', source.mode)
  return {
    ...skipExistingUnlessForced(args, path, task),
    file: { path, source: source.path, ...attributes, ...readValidateCommand(args) },
  }
}

/** As in Ansible, the source 'site' copies the folder itself and 'site/' copies only its contents. */
function convertFolderCopy(
  destination: string,
  source: ReturnType<typeof locateSource>,
  args: ModuleArgs,
  task: TaskContext,
): ConvertedStep {
  args.requireDefaults({ force: true })
  const folder = destination.replace(/\/+$/, '')
  const path = source.name.endsWith('/') ? folder : resolveCopyDestination(`${folder}/`, source.name, task)
  task.scope.warn(
    'in a copied folder, links stay links, and folders get their mode and owner in another way than in Ansible',
  )
  // Set a fixed mode, because Ansible does not preserve executable bits by default.
  return { file: { path, source: source.path, mode: '0644', ...readNewFileAttributes(args, task, 'file') } }
}

function convertRemoteCopy(
  destination: string,
  args: ModuleArgs,
  task: TaskContext,
): readonly ConvertedStep[] {
  const source = readPath(args, task, 'src')
  if (source.endsWith('/')) throw new UnsupportedError('a copy of a folder that is on the host')
  const path = resolveCopyDestination(destination, source, task)
  const check = args.flag('force') === false ? ['test', '-e', path] : ['cmp', '-s', '--', source, path]
  const copy = runUnless(task, ['cp', '-T', '--no-preserve=mode', '--', source, path], check)
  return [copy, ...createPermissionSteps(path, readAttributes(args, task))]
}

function createPermissionSteps(
  path: string,
  attributes: FileAttributes,
  extraSettings: object = {},
): readonly ConvertedStep[] {
  return Object.keys(attributes).length === 0
    ? []
    : [{ purpose: 'permissions', permissions: { path, ...attributes, ...extraSettings } }]
}

const convertTemplate: ModuleConverter = (args, task) => {
  args.requireDefaults({ follow: false, newline_sequence: '\\n', output_encoding: 'utf-8' })
  remarkOnBackup(args, task)
  const whitespace = {
    trimBlocks: args.flag('trim_blocks') ?? true,
    lstripBlocks: args.flag('lstrip_blocks') ?? false,
  }
  const source = locateSource(args, 'templates', task)
  const path = resolveCopyDestination(readPath(args, task, 'dest', 'path'), source.name, task)
  const text = task.scope.fields.files.read(source.path)
  if (text === undefined || text.startsWith('$ANSIBLE_VAULT'))
    throw new UnsupportedError(`'${source.path}' cannot be read`)
  const keys = { ...readNewFileAttributes(args, task, 'file', source.mode), ...readValidateCommand(args) }
  const condition = skipExistingUnlessForced(args, path, task)
  const liquid = convertTemplateToLiquid(text, task.scope, whitespace)
  if (liquid === text && !/\{[{%]/.test(text))
    return { ...condition, file: { path, source: source.path, ...keys } }
  return {
    ...condition,
    template: {
      source: task.write(source.name, liquid),
      path,
      ...forceDefaultModeIfSecret(liquid, task),
      ...keys,
    },
  }
}

const convertFile: ModuleConverter = (args, task) => {
  const path = readPath(args, task, 'path', 'dest', 'name')
  const isRecursive = args.flag('recurse') === true
  const state = args.choice('state') ?? (isRecursive ? 'directory' : 'file')
  const follows = args.flag('follow') !== false
  args.ignore('force')
  if (state === 'absent') {
    args.ignore('mode', 'owner', 'group', 'src')
    return { file: { path, state } }
  }
  if (state === 'directory') return convertDirectory(path, isRecursive, args, task)
  if (state === 'link') {
    const link: ConvertedStep = { file: { path, state, target: args.requireText('src') } }
    const attributes = readAttributes(args, task)
    if (!follows && Object.keys(attributes).length > 0)
      throw new UnsupportedError('the owner of a link itself')
    // Like Ansible, apply the mode and owner to the target of the symbolic link.
    return [link, ...createPermissionSteps(path, attributes)]
  }
  if ((state !== 'file' && state !== 'touch') || !follows)
    throw new UnsupportedError(follows ? `'state: ${state}'` : "'follow: false'")
  const attributes = {
    ...omitUndefined({ owner: state === 'touch' ? task.user : undefined }),
    ...readAttributes(args, task),
  }
  const times = ['modification_time', 'access_time'].map(key => args.choice(key) ?? 'now')
  if (state === 'touch' && times.some(time => time !== 'preserve'))
    task.scope.warn('an existing file keeps its times, so the step changes nothing in a second run')
  if (state === 'file' && Object.keys(attributes).length === 0)
    return runUnless(task, ['test', '-e', path], ['test', '-e', path])
  return { permissions: { path, ...attributes, ...(state === 'touch' && { create: true }) } }
}

function convertDirectory(
  path: string,
  isRecursive: boolean,
  args: ModuleArgs,
  task: TaskContext,
): readonly ConvertedStep[] {
  const attributes = readNewFileAttributes(args, task, 'folder')
  const { mode = '0755', owner = 'root', group = 'root' } = attributes
  const folder = path.replace(/\/+$/, '')
  const parent = folder.replace(/\/[^/]*$/, '')
  const isLikeParents = /^0?755$/.test(mode) && owner === 'root' && group === 'root'
  if (!isLikeParents && (parent === folder || !isKnownFolder(parent, task)))
    task.scope.warn(
      "missing parents of the folder get mode 0755 and belong to root: Ansible gives them the folder's mode and owner",
    )
  for (const name of [folder, ...task.scope.listValuesOf(folder)]) task.folders.add(stringifyValue(name))
  return [
    { file: { path, state: 'directory', ...attributes } },
    ...(isRecursive ? createPermissionSteps(path, attributes, { recursive: true }) : []),
  ]
}

const convertGetUrl: ModuleConverter = (args, task) => {
  args.ignore('timeout', 'tmp_dest', 'http_agent')
  args.requireDefaults({ validate_certs: true, decompress: true, use_proxy: true, use_netrc: true })
  remarkOnBackup(args, task)
  const url = args.requireText('url')
  const urlWithoutQuery = url.replace(/\?(?![\w.]*\.(orValue|value)\b).*$/, '')
  const path = resolveCopyDestination(readPath(args, task, 'dest'), urlWithoutQuery, task)
  const [, sha256, other] =
    /^(?:sha256:([0-9a-fA-F]{64}|\$\{\{[^}]*\}\})|([^]+))$/.exec(args.text('checksum') ?? '') ?? []
  if (other !== undefined)
    throw new UnsupportedError("a 'checksum' that is not a literal sha256 is not supported")
  args.ignore('force')
  if (sha256 === undefined) task.scope.warn("without 'sha256', an existing file is never fetched again")
  return {
    download: { url, path, ...omitUndefined({ sha256 }), ...readNewFileAttributes(args, task, 'file') },
  }
}

/** Script that unpacks an archive. Arguments: path or URL of the archive, target folder, options for tar. */
const UNPACK_SCRIPT = `name=$1 archive=$1 folder=$2; shift 2
case $name in *://*) archive=$(mktemp) && trap 'rm -f "$archive"' EXIT && curl -fsSL -o "$archive" "$name" || exit ;; esac
case $name in *.zip) unzip -qo "$archive" -d "$folder" ;; *) tar -xf "$archive" -C "$folder" "$@" ;; esac`

const convertUnarchive: ModuleConverter = (args, task) => {
  args.requireDefaults({ keep_newer: false, decrypt: true, list_files: false, validate_certs: true })
  const isOnHost = args.flag('remote_src') ?? args.flag('copy') === false
  const path = readPath(args, task, 'dest').replace(/\/+$/, '')
  const creates = args.text('creates')
  const owners = omitUndefined({
    owner: args.optionalText('owner') ?? task.user,
    group: args.optionalText('group'),
  })
  const source = isOnHost ? args.requireText('src') : locateSource(args, 'files', task).path
  if (!isOnHost) {
    task.scope.warn(
      'the archive is unpacked once: files that are changed afterwards are not put back, and owners in the archive are not kept',
    )
    return {
      ...(creates !== undefined && { when: negate(task.exists(creates)) }),
      file: { path, source, extract: '.', ...owners },
    }
  }
  const options = args.list('extra_opts') ?? []
  if (Object.keys(owners).length > 0)
    throw new UnsupportedError('an owner for an archive that is on the host')
  if (creates === undefined) task.scope.warn("without 'creates', the archive is unpacked in every run")
  return {
    command: {
      argv: shellScript(UNPACK_SCRIPT, source, path, ...options),
      ...omitUndefined({ creates: task.isHandler ? undefined : creates }),
    },
  }
}

export const fileModules: ModuleTable = {
  copy: convertCopy,
  template: convertTemplate,
  file: convertFile,
  get_url: convertGetUrl,
  unarchive: convertUnarchive,
}
