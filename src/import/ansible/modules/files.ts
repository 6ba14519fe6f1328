import type { ModuleArgs } from '../args.ts'
import { fromPlaybookValue, negate, stringifyValue } from '../celValue.ts'
import { stripOwnFolder } from '../includes.ts'
import { convertTemplateToLiquid } from '../liquid.ts'
import { convertString, translateWhole } from '../strings.ts'
import {
  type ConvertedStep,
  definedMembers,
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
  readNewAttributes,
  readPath,
  readValidation,
  remarkOnBackup,
} from './attributes.ts'

/** Folders that every Linux host has. */
const SYSTEM_FOLDER =
  /^(|\/(bin|etc|home|mnt|opt|root|run|sbin|srv|tmp|usr|var)|\/usr(\/local)?\/(bin|etc|lib|sbin|share|src)|\/usr\/local|\/var\/(cache|lib|log|run|spool|tmp)|\/etc\/(default|systemd\/system|(cron|init|logrotate|profile|sudoers|sysctl)\.d|cron\.(hourly|daily|weekly|monthly)))$/

function isKnownFolder(path: string, { folders, scope }: TaskContext): boolean {
  const values = scope.listValues(fromPlaybookValue(path).cel).map(stringifyValue)
  return (
    folders.has(path) ||
    (values.length > 0 && values.every(value => SYSTEM_FOLDER.test(value) || folders.has(value)))
  )
}

/**
 * Appends the source's file name if the destination is known to be a folder.
 * With any other folder as destination, the step fails.
 */
function resolveDestination(path: string, source: string, task: TaskContext): string {
  const endsWithSlash = task.scope
    .listValues(fromPlaybookValue(path).cel)
    .some(value => stringifyValue(value).endsWith('/'))
  if (!endsWithSlash && !path.endsWith('/') && !isKnownFolder(path, task)) return path
  const last = source.replace(/\/+$/, '').split('/').at(-1) ?? ''
  const name = last.includes('${{')
    ? `\${{ replaceMatches(${fromPlaybookValue(source).cel}, "^.*/", "") }}`
    : last
  return endsWithSlash || path.endsWith('/') ? `${path}${name}` : `${path}/${name}`
}

/** Finds the local file named by `src`. If the name contains a variable, one step is generated per matching file. */
export function locateSource(
  args: ModuleArgs,
  kind: 'files' | 'templates',
  { scope }: TaskContext,
  key = 'src',
): FoundFile & { readonly name: string } {
  const name = args.choice(key, [], stripOwnFolder)
  if (name === undefined) throw new UnsupportedError(`there is no '${key}'`)
  const found = scope.fields.files.find(name, kind, scope.fields.role)
  if (found === undefined) throw new MissingFileError(name)
  return { ...found, name }
}

/** Adds `force: no`, with which Ansible writes only a file that is missing. */
function applyForce(args: ModuleArgs, path: string, task: TaskContext): Pick<ConvertedStep, 'when'> {
  return args.flag(['force', 'thirsty']) === false ? { when: negate(task.exists(path)) } : {}
}

/**
 * Keeps Ansible's default file mode.
 * Without this, runbook would make a file that contains a secret readable only by its owner.
 */
function keepDefaultMode(text: string, { scope }: TaskContext): FileAttributes {
  return JSON.stringify([text, scope.fields.store.selectUsed([text])]).includes('secret(')
    ? { mode: '0644' }
    : {}
}

const convertCopy: ModuleConverter = (args, task) => {
  args.ignore('decrypt')
  args.requireDefaults({ follow: false, local_follow: true, directory_mode: '0755' })
  remarkOnBackup(args, task)
  const destination = readPath(args, task, 'dest', 'path')
  if (args.flag('remote_src') === true) return convertRemoteCopy(destination, args, task)
  const content = args.take('content')
  if (content !== undefined) {
    const whole = typeof content === 'string' ? translateWhole(content, task.scope) : undefined
    const kind = whole && !whole.isSecret ? task.scope.kindOf(whole) : undefined
    if (typeof content === 'object' || kind === 'list' || kind === 'map')
      throw new UnsupportedError("'content' is a list or a map")
    const text = convertString(stringifyValue(content), task.scope)
    const attributes = { ...keepDefaultMode(text, task), ...readNewAttributes(args, task, 'file') }
    return {
      ...applyForce(args, destination, task),
      file: { path: destination, content: text, ...attributes, ...readValidation(args) },
    }
  }
  const source = locateSource(args, 'files', task)
  if (source.isFolder) return convertFolderCopy(destination, source, args, task)
  if (task.scope.fields.files.read(source.path)?.startsWith('$ANSIBLE_VAULT') === true)
    throw new UnsupportedError(`'${source.name}' is encrypted, and is not opened`)
  const path = resolveDestination(destination, source.name, task)
  const attributes = readNewAttributes(args, task, 'file', source.mode)
  return {
    ...applyForce(args, path, task),
    file: { path, source: source.path, ...attributes, ...readValidation(args) },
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
  const path = source.name.endsWith('/') ? folder : resolveDestination(`${folder}/`, source.name, task)
  task.scope.remark(
    'in a copied folder, links stay links, and folders get their mode and owner in another way than in Ansible',
  )
  // Set a fixed mode, because Ansible does not preserve executable bits by default.
  return { file: { path, source: source.path, mode: '0644', ...readNewAttributes(args, task, 'file') } }
}

function convertRemoteCopy(
  destination: string,
  args: ModuleArgs,
  task: TaskContext,
): readonly ConvertedStep[] {
  const source = readPath(args, task, 'src')
  if (source.endsWith('/')) throw new UnsupportedError('a copy of a folder that is on the host')
  const path = resolveDestination(destination, source, task)
  const check = args.flag('force') === false ? ['test', '-e', path] : ['cmp', '-s', '--', source, path]
  const copy = runUnless(task, ['cp', '-T', '--no-preserve=mode', '--', source, path], check)
  return [copy, ...setPermissions(path, readAttributes(args, task))]
}

function setPermissions(
  path: string,
  attributes: FileAttributes,
  more: object = {},
): readonly ConvertedStep[] {
  return Object.keys(attributes).length === 0
    ? []
    : [{ purpose: 'permissions', permissions: { path, ...attributes, ...more } }]
}

const convertTemplate: ModuleConverter = (args, task) => {
  args.requireDefaults({ follow: false, newline_sequence: '\\n', output_encoding: 'utf-8' })
  remarkOnBackup(args, task)
  const whitespace = {
    trimBlocks: args.flag('trim_blocks') ?? true,
    lstripBlocks: args.flag('lstrip_blocks') ?? false,
  }
  const source = locateSource(args, 'templates', task)
  const path = resolveDestination(readPath(args, task, 'dest', 'path'), source.name, task)
  const text = task.scope.fields.files.read(source.path)
  if (text === undefined || text.startsWith('$ANSIBLE_VAULT'))
    throw new UnsupportedError(`'${source.path}' cannot be read`)
  const keys = { ...readNewAttributes(args, task, 'file', source.mode), ...readValidation(args) }
  const condition = applyForce(args, path, task)
  const liquid = convertTemplateToLiquid(text, task.scope, whitespace)
  if (liquid === text && !/\{[{%]/.test(text))
    return { ...condition, file: { path, source: source.path, ...keys } }
  return {
    ...condition,
    template: { source: task.write(source.name, liquid), path, ...keepDefaultMode(liquid, task), ...keys },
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
    // Ansible applies mode and owner to the link's target, so do the same.
    return [link, ...setPermissions(path, attributes)]
  }
  if ((state !== 'file' && state !== 'touch') || !follows)
    throw new UnsupportedError(follows ? `'state: ${state}'` : "'follow: false'")
  const attributes = {
    ...definedMembers({ owner: state === 'touch' ? task.user : undefined }),
    ...readAttributes(args, task),
  }
  const times = ['modification_time', 'access_time'].map(key => args.choice(key) ?? 'now')
  if (state === 'touch' && times.some(time => time !== 'preserve'))
    task.scope.remark('an existing file keeps its times, so the step changes nothing in a second run')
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
  const attributes = readNewAttributes(args, task, 'folder')
  const { mode = '0755', owner = 'root', group = 'root' } = attributes
  const folder = path.replace(/\/+$/, '')
  const parent = folder.replace(/\/[^/]*$/, '')
  const isLikeParents = /^0?755$/.test(mode) && owner === 'root' && group === 'root'
  if (!isLikeParents && (parent === folder || !isKnownFolder(parent, task)))
    task.scope.remark(
      "missing parents of the folder get mode 0755 and belong to root: Ansible gives them the folder's mode and owner",
    )
  for (const name of [folder, ...task.scope.listValues(fromPlaybookValue(folder).cel)])
    task.folders.add(stringifyValue(name))
  return [
    { file: { path, state: 'directory', ...attributes } },
    ...(isRecursive ? setPermissions(path, attributes, { recursive: true }) : []),
  ]
}

const convertGetUrl: ModuleConverter = (args, task) => {
  args.ignore('timeout', 'tmp_dest', 'http_agent')
  args.requireDefaults({ validate_certs: true, decompress: true, use_proxy: true, use_netrc: true })
  remarkOnBackup(args, task)
  const url = args.requireText('url')
  const path = resolveDestination(
    readPath(args, task, 'dest'),
    url.replace(/\?(?![\w.]*\.(orValue|value)\b).*$/, ''),
    task,
  )
  const [, sha256, other] =
    /^(?:sha256:([0-9a-fA-F]{64}|\$\{\{[^}]*\}\})|([^]+))$/.exec(args.text('checksum') ?? '') ?? []
  if (other !== undefined)
    throw new UnsupportedError("a 'checksum' that is not a literal sha256 is not supported")
  args.ignore('force')
  if (sha256 === undefined) task.scope.remark("without 'sha256', an existing file is never fetched again")
  return { download: { url, path, ...definedMembers({ sha256 }), ...readNewAttributes(args, task, 'file') } }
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
  const owners = definedMembers({
    owner: args.optionalText('owner') ?? task.user,
    group: args.optionalText('group'),
  })
  const source = isOnHost ? args.requireText('src') : locateSource(args, 'files', task).path
  if (!isOnHost) {
    task.scope.remark(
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
  if (creates === undefined) task.scope.remark("without 'creates', the archive is unpacked in every run")
  return {
    command: {
      argv: [...shellScript(UNPACK_SCRIPT, source, path, ...options)],
      ...definedMembers({ creates: task.isHandler ? undefined : creates }),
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
