import type { OwnStep } from '../../playbook/schema.gen.ts'
import type { Json } from '../../plan/step.ts'
import { splitShellWords } from '../shellWords.ts'
import type { ModuleArgs } from './args.ts'
import { convertTemplateToLiquid } from './liquid.ts'
import type { FoundFile, ConvertedTask, ModuleConverter, TaskContext } from './task.ts'
import { convertString } from './strings.ts'
import { stringifyValue } from './celValue.ts'
import { UnsupportedError } from './unsupported.ts'

interface FileAttributes {
  readonly mode?: string
  readonly owner?: string
  readonly group?: string
}

/** @param preserved mode of the source file, used for `mode: preserve` */
export function convertFileAttributes(
  args: ModuleArgs,
  task: TaskContext,
  kind: 'file' | 'folder',
  preserved?: string,
): FileAttributes {
  args.requireDefaults({ unsafe_writes: false })
  const given = args.take('mode')
  const mode = given === 'preserve' ? preserved : convertMode(given, task)
  // A task that does not run as root creates files owned by its user.
  const owner = args.text('owner') ?? task.user
  const group = args.text('group')
  if (mode === undefined)
    task.assume(
      `no mode is said, and Ansible leaves that of a ${kind} that is there: here it becomes ${kind === 'file' ? '0644' : '0755'}`,
    )
  return {
    ...(mode !== undefined && { mode }),
    ...(owner !== undefined && { owner }),
    ...(group !== undefined && { group }),
  }
}

/** Converts '0644' or 'u=rw,go=r' to octal. Rejects relative modes such as 'u+x'. */
function convertMode(value: Json | undefined, { names }: TaskContext): string | undefined {
  if (value === undefined) return undefined
  if (typeof value === 'number')
    throw new UnsupportedError(`mode ${value} without quotes is another number to Ansible: write '0${value}'`)
  const text = convertString(stringifyValue(value), names)
  if (text === undefined || /^[0-7]{3,4}$|\$\{\{/.test(text)) return text
  const digits: { [who: string]: number } = {}
  for (const part of text.split(',')) {
    const [, classes = '', bits] = /^([ugoa]+)=([rwx]*)$/.exec(part) ?? []
    if (bits === undefined)
      throw new UnsupportedError(`mode '${text}' depends on the current mode of the file`)
    const digit = ['x', 'w', 'r'].reduce((sum, bit, i) => sum + (bits.includes(bit) ? 2 ** i : 0), 0)
    for (const who of classes.replace('a', 'ugo')) digits[who] = digit
  }
  const [user, group, others] = [digits['u'], digits['g'], digits['o']]
  if (user === undefined || group === undefined || others === undefined)
    throw new UnsupportedError(`mode '${text}' depends on the current mode of the file`)
  return `0${user}${group}${others}`
}

/** Converts a `validate` command such as `visudo -cf %s`. */
function convertValidateCommand(
  args: ModuleArgs,
): Pick<Exclude<OwnStep['file'], string | undefined>, 'validate'> {
  const command = args.text('validate')
  if (command === undefined) return {}
  if (!command.includes('%s')) throw new UnsupportedError("'validate' without %s")
  return { validate: { argv: splitShellWords(command).map(word => word.replaceAll('%s', '${{ file }}')) } }
}

/** A destination that ends with a slash is a folder, so the source's file name is appended. */
function resolveDestination(path: string, source: string): string {
  return path.endsWith('/') ? `${path}${source.replace(/\/+$/, '').split('/').at(-1) ?? ''}` : path
}

/** Finds a file next to the playbook. If the name contains an expression, only the fixed folder prefix must exist. */
function locateSourceFile(
  source: string,
  kind: 'files' | 'templates',
  { beside: files, role }: TaskContext,
): FoundFile {
  const fixed = source.includes('${{') ? source.slice(0, source.indexOf('${{')).replace(/[^/]*$/, '') : source
  const found = files.find(fixed, kind, role)
  if (found === undefined) throw new UnsupportedError(`there is no '${fixed}'`)
  return fixed === source
    ? found
    : { path: `${found.path}/${source.slice(fixed.length)}`, isFolder: false, mode: '0644' }
}

const convertCopy: ModuleConverter = (args, task) => {
  args.ignore('backup', 'decrypt', 'local_follow')
  args.requireDefaults({ force: true, remote_src: false, follow: false, directory_mode: '0755' })
  const path = args.requireText('dest', 'path')
  const content = args.take('content')
  if (content === undefined) {
    const source = args.requireText('src')
    const { path: from, isFolder, mode } = locateSourceFile(source, 'files', task)
    if (isFolder) return convertFolderCopy(path, source, from, args, task)
    return {
      file: {
        path: resolveDestination(path, source),
        source: from,
        ...convertFileAttributes(args, task, 'file', mode),
        ...convertValidateCommand(args),
      },
    }
  }
  if (typeof content !== 'string') throw new UnsupportedError("'content' is not a string")
  const text = convertString(content, task.names) ?? ''
  const attributes = convertFileAttributes(args, task, 'file')
  // Set the mode explicitly, because runbook makes files that contain a secret root-only by default.
  const defaultMode = text.includes('secret(') ? { mode: '0644' } : {}
  return { file: { path, content: text, ...defaultMode, ...attributes, ...convertValidateCommand(args) } }
}

/** As in Ansible, the source 'site' copies the folder itself and 'site/' copies only its contents. */
function convertFolderCopy(
  path: string,
  source: string,
  from: string,
  args: ModuleArgs,
  task: TaskContext,
): ConvertedTask {
  const to = source.endsWith('/')
    ? path.replace(/\/+$/, '')
    : resolveDestination(`${path.replace(/\/+$/, '')}/`, source)
  // Default to mode 0644, because Ansible does not keep executable bits unless asked to.
  return { file: { path: to, source: from, mode: '0644', ...convertFileAttributes(args, task, 'file') } }
}

const convertUnarchive: ModuleConverter = (args, task) => {
  args.requireDefaults({ remote_src: false, copy: true, keep_newer: false, decrypt: true, list_files: false })
  const { path: source } = locateSourceFile(args.requireText('src'), 'files', task)
  const path = args.requireText('dest').replace(/\/+$/, '')
  const owner = args.text('owner') ?? task.user
  const group = args.text('group')
  const owners = { ...(owner !== undefined && { owner }), ...(group !== undefined && { group }) }
  return { file: { path, source, extract: '.', ...owners } }
}

const convertTemplate: ModuleConverter = (args, task) => {
  args.ignore('backup')
  args.requireDefaults({
    force: true,
    follow: false,
    lstrip_blocks: false,
    newline_sequence: '\\n',
    output_encoding: 'utf-8',
  })
  const trims = args.flag('trim_blocks') ?? true
  const source = args.requireText('src')
  const path = resolveDestination(args.requireText('dest', 'path'), source)
  const { path: from } = locateSourceFile(source, 'templates', task)
  const text = task.beside.read(from)
  if (text === undefined) throw new UnsupportedError(`'${from}' cannot be read`)
  const converted = convertTemplateToLiquid(text, task.names, trims)
  const attributes = convertFileAttributes(args, task, 'file')
  if (converted.text === text && !/\{[{%]/.test(text))
    return { file: { path, source: from, ...attributes, ...convertValidateCommand(args) } }
  const isSecret = Object.values(converted.variables).some(value => value.includes('secret('))
  return {
    template: {
      source: task.write(source, converted.text),
      path,
      ...(isSecret && { mode: '0644' }),
      ...attributes,
      ...(Object.keys(converted.variables).length > 0 && { variables: converted.variables }),
      ...convertValidateCommand(args),
    },
  }
}

const convertFile: ModuleConverter = (args, task) => {
  args.requireDefaults({ recurse: false, follow: true })
  const path = args.requireText('path', 'dest', 'name')
  const state = args.text('state')
  if (state === 'absent') {
    args.ignore('force', 'mode', 'owner', 'group')
    return { file: { path, state } }
  }
  if (state === 'directory') return { file: { path, state, ...convertFileAttributes(args, task, 'folder') } }
  if (state === 'link') {
    args.ignore('force')
    return { file: { path, state, target: args.requireText('src') } }
  }
  throw new UnsupportedError(
    state === undefined || state === 'file'
      ? 'changing only the owner or mode of a file is not supported'
      : `'state: ${state}'`,
  )
}

const convertLineInFile: ModuleConverter = (args, task) => {
  args.ignore('backup')
  args.requireDefaults({ backrefs: false, firstmatch: false, unsafe_writes: false })
  const path = args.requireText('path', 'dest', 'destfile', 'name')
  const state = args.text('state') ?? 'present'
  const match = args.text('regexp', 'regex')
  const line = args.text('line', 'value')
  const after = args.text('insertafter')
  const create = args.flag('create')
  if (line === undefined || line.trim() === '' || line.includes('\n'))
    throw new UnsupportedError(
      line === undefined ? "'regexp' without a 'line'" : "'line' must be exactly one non-empty line",
    )
  if (state !== 'present' && state !== 'absent') throw new UnsupportedError(`'state: ${state}'`)
  // Ansible ignores `line` when it removes by `regexp`, so the two together would behave differently here.
  if (state === 'absent' && match !== undefined)
    throw new UnsupportedError("'regexp' and 'line' together are not supported with state: absent")
  if (task.user !== undefined) throw new UnsupportedError('this task must run as root to be converted')
  return {
    line: {
      path,
      line,
      ...(match !== undefined && { match }),
      ...(after !== undefined && after !== 'EOF' && { insertAfter: after }),
      ...(state === 'absent' && { state }),
      ...(create === true && state === 'present' && { create }),
      ...convertValidateCommand(args),
    },
  }
}

const convertGetUrl: ModuleConverter = (args, task) => {
  args.ignore('timeout', 'tmp_dest', 'http_agent', 'backup')
  args.requireDefaults({
    force: false,
    validate_certs: true,
    decompress: true,
    use_proxy: true,
    use_netrc: true,
  })
  const url = args.requireText('url')
  const path = resolveDestination(args.requireText('dest'), url.replace(/[?#].*$/, ''))
  const [, sha256, other] =
    /^(?:sha256:([0-9a-fA-F]{64}|\$\{\{[^}]*\}\})|([^]+))$/.exec(args.text('checksum') ?? '') ?? []
  if (other !== undefined)
    throw new UnsupportedError("a 'checksum' that is not a literal sha256 is not supported")
  return {
    download: {
      url,
      path,
      ...(sha256 !== undefined && { sha256 }),
      ...convertFileAttributes(args, task, 'file'),
    },
  }
}

export const fileModules: { readonly [name: string]: ModuleConverter } = {
  copy: convertCopy,
  template: convertTemplate,
  file: convertFile,
  lineinfile: convertLineInFile,
  get_url: convertGetUrl,
  unarchive: convertUnarchive,
}
