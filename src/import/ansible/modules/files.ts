import { basename } from 'node:path/posix'
import type { ModuleArgs } from '../args.ts'
import { editAroundExpressions, fromPlaybookValue, negate, stringifyValue } from '../celValue.ts'
import { stripRoleOrPlaybookFolder, enterFile } from '../includes.ts'
import { convertTemplateToLiquid } from '../liquid.ts'
import { DOWNLOADS_DIR } from '../../../plan/fileCopies.ts'
import { hasUrlPassword } from '../secretValues.ts'
import { convertString, translateIfSingleExpression } from '../strings.ts'
import {
  type ConvertedStep,
  omitUndefined,
  type FoundFile,
  type ModuleConverter,
  type ModuleTable,
  checkedCommandAsUser,
  shellScript,
  type TaskContext,
  defaultToEmptyString,
} from '../task.ts'
import { MissingFileError, UnsupportedError } from '../unsupported.ts'
import { isEncrypted } from '../vaultFiles.ts'
import {
  type FileAttributes,
  readModeAndOwnership,
  readAbsoluteModeAndOwnership,
  readNewFileAttributes,
  readAbsolutePathArgument,
  readValidateCommand,
  remarkOnBackup,
} from './attributes.ts'
import { resolveCreatesOrRemovesPath } from './commands.ts'
import { convertFile, createPermissionSteps, isKnownFolder } from './paths.ts'

/** Appends the source's file name to the destination if the destination is known to be a folder. */
function resolveCopyDestination(destination: string, source: string, task: TaskContext): string {
  const endsWithSlash = [destination, ...task.scope.listTextsOf(destination)].some(text => text.endsWith('/'))
  if (!endsWithSlash && !isKnownFolder(destination, task)) {
    const listBaseNames = (path: string) => task.scope.listTextsOf(path).map(text => basename(text))
    const [targets, sources] = [listBaseNames(destination), listBaseNames(source)]
    const looksLikeFolder = (target: string) =>
      !target.includes('.') && sources.some(name => !name.includes(target))
    if (targets.some(looksLikeFolder))
      task.scope.warn("'dest' is treated as a file, so the step fails if it is a folder: add the file's name")
    return destination
  }
  const lastSegment = editAroundExpressions(source, text => text.replace(/\/+$/, '').replace(/^[^]*\//, ''))
  const fileName = lastSegment.includes('${{')
    ? `\${{ replaceMatches(${fromPlaybookValue(source).cel}, "^.*/", "") }}`
    : lastSegment
  return endsWithSlash ? `${destination}${fileName}` : `${destination}/${fileName}`
}

function findLocalSourceFile(
  args: ModuleArgs,
  kind: 'files' | 'templates',
  { scope }: TaskContext,
): FoundFile & { readonly name: string } {
  const name = args.choice('src', [], stripRoleOrPlaybookFolder)
  if (name === undefined) throw new UnsupportedError("the task has no 'src'")
  const localFile = scope.fields.files.find(name, kind, scope.fields.role)
  if (localFile === undefined) throw new MissingFileError(name)
  return { ...localFile, name }
}

/** With `force: no`, Ansible writes the file only if it does not exist yet. */
function buildSkipIfExistsCondition(
  args: ModuleArgs,
  path: string,
  task: TaskContext,
): Pick<ConvertedStep, 'when'> {
  return args.flag(['force', 'thirsty']) === false ? { when: negate(task.exists(path)) } : {}
}

function remarkOnPrivateFile(text: string, { mode }: FileAttributes, { scope }: TaskContext): void {
  const usesSecret = JSON.stringify([text, scope.fields.store.selectUsed([text])]).includes('secret(')
  if (usesSecret && mode === undefined)
    scope.warn("the content has a secret and no 'mode' is set, so other users cannot read the file")
}

const convertCopy: ModuleConverter = (args, task) => {
  args.ignore('decrypt')
  args.requireDefaults({ follow: false, local_follow: true, directory_mode: '0755' })
  remarkOnBackup(args, task)
  const destination = readAbsolutePathArgument(args, task, 'dest', 'path')
  if (args.flag('remote_src') === true) return convertCopyWithinHost(destination, args, task)
  const content = args.take('content')
  if (content !== undefined) {
    const whole = typeof content === 'string' ? translateIfSingleExpression(content, task.scope) : undefined
    const kind = whole && !whole.isSecret ? task.scope.kindOf(whole) : undefined
    if (typeof content === 'object' || kind === 'list' || kind === 'map')
      throw new UnsupportedError("'content' must be a string, not a list or a map")
    const text = convertString(stringifyValue(content), task.scope)
    const attributes = readNewFileAttributes(args, task)
    remarkOnPrivateFile(text, attributes, task)
    return {
      ...buildSkipIfExistsCondition(args, destination, task),
      file: { path: destination, content: text, ...attributes, ...readValidateCommand(args) },
    }
  }
  const source = findLocalSourceFile(args, 'files', task)
  if (source.isFolder) return convertFolderCopy(destination, source, args, task)
  const text = task.scope.fields.files.read(source.path) ?? ''
  if (isEncrypted(text))
    throw new UnsupportedError(`'${source.name}' is encrypted, and the import does not decrypt it`)
  if (hasUrlPassword(text))
    task.scope.warnOutcomeMayDiffer(
      `a URL in '${source.name}' contains a password, which plans show: write content: \${{ secret("file:${source.path}") }}`,
    )
  const path = resolveCopyDestination(destination, source.name, task)
  const attributes = readNewFileAttributes(args, task, source.mode)
  return {
    ...buildSkipIfExistsCondition(args, path, task),
    file: { path, source: source.path, ...attributes, ...readValidateCommand(args) },
  }
}

/** As in Ansible, a source folder with a trailing slash copies only its contents. Without the slash, the folder itself is copied. */
function convertFolderCopy(
  destination: string,
  source: ReturnType<typeof findLocalSourceFile>,
  args: ModuleArgs,
  task: TaskContext,
): ConvertedStep {
  args.requireDefaults({ force: true })
  const folder = destination.replace(/\/+$/, '')
  const path = source.name.endsWith('/') ? folder : resolveCopyDestination(`${folder}/`, source.name, task)
  task.scope.warn(
    'unlike Ansible, a folder copy keeps symlinks and the executable bit of new files, and sets the mode and owner of folders differently',
  )
  return { file: { path, source: source.path, ...readNewFileAttributes(args, task) } }
}

function convertCopyWithinHost(
  destination: string,
  args: ModuleArgs,
  task: TaskContext,
): readonly ConvertedStep[] {
  const source = readAbsolutePathArgument(args, task, 'src')
  if (source.endsWith('/')) throw new UnsupportedError("copying a folder with 'remote_src' is not supported")
  const path = resolveCopyDestination(destination, source, task)
  // Like Ansible, replace a symlink at the destination instead of writing to its target. So a symlink never counts as a finished
  // copy.
  const isCopied = shellScript('[ ! -L "$2" ] && cmp -s -- "$1" "$2"', source, path)
  const keepsExisting = args.flag('force') === false
  const attributes = readModeAndOwnership(args, task, 'preserve')
  if (attributes.mode === 'preserve')
    throw new UnsupportedError("'mode: preserve' is not supported with 'remote_src': write the mode")
  if (keepsExisting && Object.keys(attributes).length > 0)
    task.scope.warn("mode and owner are also set on an existing file, despite 'force: false'")
  const copy = checkedCommandAsUser(
    task,
    shellScript('{ [ ! -L "$2" ] || rm -- "$2"; } && cp -T --no-preserve=mode -- "$1" "$2"', source, path),
    keepsExisting ? ['test', '-e', path] : isCopied,
  )
  return [copy, ...createPermissionSteps(path, attributes, task)]
}

const convertTemplate: ModuleConverter = (args, task) => {
  args.requireDefaults({ follow: false, newline_sequence: '\\n', output_encoding: 'utf-8' })
  remarkOnBackup(args, task)
  const whitespace = {
    trimBlocks: args.flag('trim_blocks') ?? true,
    lstripBlocks: args.flag('lstrip_blocks') ?? false,
  }
  const source = findLocalSourceFile(args, 'templates', task)
  const path = resolveCopyDestination(readAbsolutePathArgument(args, task, 'dest', 'path'), source.name, task)
  const text = task.scope.fields.files.read(source.path)
  if (text === undefined || isEncrypted(text)) throw new UnsupportedError(`'${source.path}' cannot be read`)
  const keys = { ...readNewFileAttributes(args, task, source.mode), ...readValidateCommand(args) }
  const condition = buildSkipIfExistsCondition(args, path, task)
  const liquid = convertTemplateToLiquid(text, enterFile(source.path, task.scope), whitespace)
  if (liquid === text && !/\{[{%]/.test(text))
    return { ...condition, file: { path, source: source.path, ...keys } }
  const template = { source: task.write(source.name, liquid), path }
  remarkOnPrivateFile(liquid, keys, task)
  return { ...condition, template: { ...template, ...keys } }
}

const convertGetUrl: ModuleConverter = (args, task) => {
  args.ignore('timeout', 'tmp_dest', 'http_agent')
  args.requireDefaults({ validate_certs: true, decompress: true, use_proxy: true, use_netrc: true })
  remarkOnBackup(args, task)
  const url = args.requireText('url')
  const withoutQuery = editAroundExpressions(url, text => text.replace(/\?.*$/, ''))
  const source = task.scope.mayMatch(withoutQuery, /\?/)
    ? `\${{ replaceMatches(${fromPlaybookValue(url).cel}, "[?].*", "") }}`
    : withoutQuery
  const destination = readAbsolutePathArgument(args, task, 'dest')
  const path = resolveCopyDestination(destination, source, task)
  if (path !== destination)
    task.scope.warn(
      'the file name is taken from the URL; Ansible prefers the name from a redirect or a response header',
    )
  const [, sha256, other] =
    /^(?:sha256:([0-9a-fA-F]{64}|\$\{\{[^}]*\}\})|([^]+))$/.exec(args.text('checksum') ?? '') ?? []
  if (other !== undefined)
    throw new UnsupportedError("a 'checksum' that is not a literal sha256 is not supported")
  args.ignore('force')
  if (sha256 === undefined) task.scope.warn("without 'sha256', an existing file is never fetched again")
  const attributes = readNewFileAttributes(args, task)
  return { download: { url, path, ...omitUndefined({ sha256 }), ...attributes } }
}

/** Shell script that unpacks the archive $1 (a path or URL) into the folder $2, and sets the files' owner and mode. */
const UNPACK_SCRIPT = `name=$1 archive=$1 folder=$2 owner=$3\${4:+:$4} mode=$5; shift 5
case $name in *://*) archive=$(mktemp) && trap 'rm -f "$archive"' EXIT && curl -fsSL -o "$archive" "$name" || exit ;; esac
case $name in
*.zip) unzip -qo "$archive" -d "$folder" && paths=$(unzip -Z1 "$archive") ;;
*) paths=$(tar -xvf "$archive" -C "$folder" --show-transformed-names --quoting-style=literal "$@") ;;
esac && cd "$folder" || exit
each() { printf '%s\\n' "$paths" | sed -n 'p; s,/.*,,p' | grep . | xargs -r -d '\\n' "$@"; }
{ [ -z "$owner" ] || each chown -h -- "$owner"; } && { [ -z "$mode" ] || each chmod -- "$mode"; }`

const convertUnarchive: ModuleConverter = (args, task) => {
  args.requireDefaults({ keep_newer: false, decrypt: true, list_files: false, validate_certs: true })
  const isOnHost = args.flag('remote_src') ?? args.flag('copy') === false
  const path = readAbsolutePathArgument(args, task, 'dest').replace(/\/+$/, '')
  const guard = args.text('creates')
  const creates = guard && resolveCreatesOrRemovesPath(guard, undefined, task)
  const { mode, ...owners } = isOnHost
    ? readModeAndOwnership(args, task)
    : readAbsoluteModeAndOwnership(args, task)
  const source = isOnHost ? args.requireText('src') : findLocalSourceFile(args, 'files', task).path
  if (!isOnHost) {
    if (mode !== undefined)
      throw new UnsupportedError("'mode' is not supported when unpacking a local archive")
    task.scope.warn(
      'the archive is unpacked once: files that are changed afterwards are not restored, and owners in the archive are not kept',
    )
    if (Object.keys(owners).length > 0)
      task.scope.warn("the folder under 'dest' gets the owner and group too")
    return {
      ...(creates !== undefined && { when: negate(task.exists(creates)) }),
      file: { path, source, extract: '.', ...omitUndefined({ owner: task.user }), ...owners },
    }
  }
  const options = args.list('extra_opts') ?? []
  const attributes = [owners.owner, owners.group, mode].map(defaultToEmptyString)
  if (attributes.some(Boolean) && task.scope.listWordsOf(options).some(option => option.includes('--strip')))
    task.scope.warn(
      "the folder under 'dest' keeps its mode and owner: Ansible changes them if it strips folders",
    )
  if (creates !== undefined && task.isHandler)
    task.scope.warn("when the handler is notified, the archive is unpacked despite 'creates'")
  if (creates === undefined) task.scope.warn("without 'creates', the archive is unpacked in every run")
  else
    task.scope.warn(
      "if the archive does not create the path under 'creates', it is unpacked in every run",
      options.length > 0 ? 'detail' : 'rare',
    )
  return {
    command: {
      argv: shellScript(UNPACK_SCRIPT, source, path, ...attributes, ...options),
      ...omitUndefined({ creates: task.isHandler ? undefined : creates, user: task.user }),
    },
  }
}

const convertFetch: ModuleConverter = (args, task) => {
  args.requireDefaults({ flat: false, fail_on_missing: true })
  args.ignore('dest', 'validate_checksum')
  task.scope.warn(`the file is saved in ${DOWNLOADS_DIR}/HOST, not under 'dest'`)
  return { fetch: { source: readAbsolutePathArgument(args, task, 'src') } }
}

export const fileModules: ModuleTable = {
  copy: convertCopy,
  template: convertTemplate,
  file: convertFile,
  fetch: convertFetch,
  get_url: convertGetUrl,
  unarchive: convertUnarchive,
}
