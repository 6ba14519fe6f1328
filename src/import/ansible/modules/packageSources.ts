import type { ModuleArgs } from '../args.ts'
import { editAroundExpressions, fromPlaybookValue, stringifyValue } from '../celValue.ts'
import {
  type ConvertedStep,
  type ConvertedTask,
  type ModuleConverter,
  type ModuleTable,
  omitUndefined,
  type TaskContext,
  checkedScript,
  noBecomeUser,
} from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'
import { escapeRegexCharacters } from './edits.ts'

const APT_UPDATE: ConvertedStep = {
  purpose: 'read the source',
  followsChange: true,
  command: { argv: ['apt-get', '-q', 'update'] },
}

/** Drops the comment and extra blanks of an apt source, as Ansible does. */
function stripCommentAndExtraBlanks(source: string, { scope }: TaskContext): string {
  const line = editAroundExpressions(source, text => text.replace(/#.*/s, '').trim().replaceAll(/\s+/g, ' '))
  const variablesMayAddMore = scope.mayMatch(line, /#|\s\s|^\s|\s$/)
  if (!variablesMayAddMore) return line
  return `\${{ words(replaceMatches(${fromPlaybookValue(line).cel}, "#.*", "")).join(" ") }}`
}

/** Returns a regular expression that matches the line of an apt source, allowing extra whitespace and a trailing comment. */
function buildAptSourceLinePattern(source: string, prefix: string): string {
  const escaped = escapeRegexCharacters(source)
  const hasExpression = escaped.includes('${{')
  const withAnyBlanks = hasExpression
    ? `\${{ replace(${fromPlaybookValue(escaped).cel}, " ", "[ \\t]+") }}`
    : escaped.replaceAll(' ', '[ \\t]+')
  return `^${prefix}\\s*${withAnyBlanks}\\s*(#.*)?$`
}

/** Uses the same sources.list.d file name as Ansible, so that hosts set up by Ansible do not get the apt source twice. */
const convertAptRepository: ModuleConverter = (args, task) => {
  args.ignore('validate_certs', 'update_cache_retries', 'install_python_apt')
  const state = args.choice('state', ['present', 'absent']) ?? 'present'
  const line = stripCommentAndExtraBlanks(args.requireText('repo'), task)
  const { cel } = fromPlaybookValue(line)
  if ([line, ...task.scope.listTextsOf(line)].some(text => text.startsWith('ppa:')))
    throw new UnsupportedError(
      "PPAs are not supported: write a 'packageSource' step with the PPA's URL and key",
    )
  const address = String.raw`^\S+ (?:\[[^\]]*\] )?(?:\w+://)?(?:\S*@)?[^A-Za-z0-9]*(\S*[A-Za-z0-9]).*`
  const fromAddress = `replaceMatches(replaceMatches(${cel}, ${JSON.stringify(address)}, "\\\\1"), "[^A-Za-z0-9]+", "_")`
  const [only, ...others] = task.scope.listValues(fromAddress)
  const name =
    args.text('filename') ??
    (others.length === 0 && !/^\S+ (\[.*\] )?\S*\$\{\{/.test(line)
      ? stringifyValue(only)
      : `\${{ ${fromAddress} }}`)
  const path = `/etc/apt/sources.list.d/${name || 'imported'}.list`
  const mode = args.text('mode') ?? '0644'
  task.scope.warn("runbook looks for the repository only in its own file, not in apt's other source files")
  if (state === 'absent') task.scope.warn('a source file that becomes empty is kept; Ansible removes it')
  else task.scope.warn(`the file gets mode ${mode} even if it already lists the repository`)
  task.scope.warnOfRareCase(
    "the repository's line loses its comment, and other lines keep their spacing; Ansible reformats all files",
  )
  const edit =
    state === 'absent'
      ? { path, match: buildAptSourceLinePattern(line, ''), state: 'absent' as const }
      : { path, line, match: buildAptSourceLinePattern(line, '#?'), create: true, mode }
  return [{ line: edit }, ...(args.flag(['update_cache', 'update-cache']) === false ? [] : [APT_UPDATE])]
}

/** Shell functions that fetch an apt signing key and look for it in a keyring. The key is given in $3, as a file, URL or text. */
const FIND_APT_KEY = `keyring=$1 id=$2 source=$3
apt_key() { apt-key \${keyring:+--keyring "$keyring"} "$@"; }
fetch() { case $source in /*) cat "$source" ;; http*) curl -fsSL "$source" ;; *) printf '%s\\n' "$source" ;; esac; }
has_key() { [ -n "\${id:=$(fetch | gpg --no-options --no-keyring --trust-model always --show-keys --with-colons | awk -F: '$1 == "pub" { print $5; exit }')}" ] && apt_key adv --list-public-keys "$id" >/dev/null 2>&1; }`

const convertAptKey: ModuleConverter = (args, task) => {
  args.requireDefaults({ validate_certs: true })
  const [id = '', keyring = '', server, url] = ['id', 'keyring', 'keyserver', 'url'].map(key =>
    args.text(key),
  )
  const local = args.text('file', 'data')
  const run = (change: string, check: string, source = ''): ConvertedStep =>
    checkedScript(task, `${FIND_APT_KEY}\n${change}`, `${FIND_APT_KEY}\n${check}`, [keyring, id, source])
  if (args.isStateAbsent()) return run('! has_key || apt_key del "$id"', '! has_key', url ?? local)
  if (server !== undefined)
    return run('apt_key adv --no-tty --keyserver "$source" --recv "$id"', 'has_key', server)
  if (url === undefined || url.includes('${{') || keyring !== '')
    return run('fetch | apt_key add -', 'has_key', url ?? local)
  if (id !== '') task.scope.warn("the 'id' of the key is not checked: add 'sha256'")
  const name = url.replace(/^\w+:\/\//, '').replaceAll(/[^A-Za-z0-9]+/g, '_')
  task.scope.warn(
    "the key gets a file in /etc/apt/trusted.gpg.d, and must be ASCII-armored: a 'packageSource' step accepts any key format, and trusts the key for one repository only",
  )
  return { download: { url, path: `/etc/apt/trusted.gpg.d/${name}.asc`, mode: '0644' } }
}

const YUM_KEYS =
  'baseurl cost enabled exclude gpgcheck gpgkey includepkgs metadata_expire metalink mirrorlist module_hotfixes name priority proxy repo_gpgcheck skip_if_unavailable sslcacert sslverify'
const YUM_FLAGS = /^(enabled|(repo_)?gpgcheck|module_hotfixes|skip_if_unavailable|sslverify)$/

function joinList(items: readonly string[] | undefined, separator: string): string | undefined {
  if (items?.some(item => item.startsWith('${{')) !== true) return items?.join(separator)
  return `\${{ flatten(${fromPlaybookValue(items).cel}, 1).map(part, toText(part)).join(${JSON.stringify(separator)}) }}`
}

function convertYumRepository(args: ModuleArgs, task: TaskContext): ConvertedTask {
  const id = args.requireText('name')
  const path = `/etc/yum.repos.d/${args.text('file') ?? id}.repo`
  const state = args.choice('state') ?? 'present'
  const lines = YUM_KEYS.split(' ').flatMap(key => {
    const flag = YUM_FLAGS.test(key) ? args.flag(key) : undefined
    const text = (): string | undefined =>
      /^(baseurl|gpgkey|exclude|includepkgs)$/.test(key)
        ? joinList(args.list(key), /baseurl|gpgkey/.test(key) ? '\n\t' : ' ')
        : args.text(key === 'name' ? 'description' : key)
    const value = flag === undefined ? text() : String(Number(flag))
    return value === undefined ? [] : [`${key} = ${value}\n`]
  })
  const mode = args.text('mode')
  task.scope.warn('the file will contain only this repository; Ansible keeps the other entries')
  return {
    file:
      state === 'absent'
        ? { path, state }
        : { path, content: `[${id}]\n${lines.join('')}\n`, ...omitUndefined({ mode }) },
  }
}

const convertRpmKey: ModuleConverter = (args, task) => {
  args.requireDefaults({ state: 'present', validate_certs: true })
  task.scope.warn(
    'all keys of the file are imported in every run: Ansible skips a file whose first key is there',
  )
  return { command: { argv: ['rpm', '--import', args.requireText('key')] } }
}

const convertDeb822Repository: ModuleConverter = (args, task) => {
  args.requireDefaults({ enabled: true, mode: '0644' })
  const { cel } = fromPlaybookValue(args.requireText('name'))
  const slug = `replaceMatches(replaceMatches(toText(${cel}).lowerAscii(), "[_ ]+", "-"), "[^a-z0-9-]", "")`
  const name = cel.startsWith('"') ? (task.scope.listTexts(slug)[0] ?? '') : `\${{ ${slug} }}`
  const types = args.list('types') ?? ['deb']
  const [url, ...mirrors] = args.list('uris') ?? []
  const [suites, components, architectures] = ['suites', 'components', 'architectures'].map(key =>
    args.list(key)?.slice(),
  )
  const key = args.text('signed_by')
  task.scope.warn("the repository's file and key can differ from Ansible's in format and name")
  if (args.isStateAbsent()) return { packageSource: { name, state: 'absent' } }
  const keys = key === undefined ? [] : task.scope.listTextsOf(key)
  const isUrl = keys.length > 0 && keys.every(text => text.startsWith('https://'))
  const isUrlOrPath = isUrl || keys.every(text => text.startsWith('/'))
  if (url === undefined || mirrors.length > 0 || types.join() !== 'deb' || !isUrlOrPath)
    throw new UnsupportedError(
      'several URIs, deb-src, and keys other than a path or an https:// URL are not supported',
    )
  const details = omitUndefined({ suites, components, architectures, [isUrl ? 'keyUrl' : 'signedBy']: key })
  return { packageSource: { name, url, ...details } }
}

export const packageSourceModules: ModuleTable = {
  apt_key: noBecomeUser(convertAptKey),
  apt_repository: noBecomeUser(convertAptRepository),
  deb822_repository: noBecomeUser(convertDeb822Repository),
  rpm_key: noBecomeUser(convertRpmKey),
  yum_repository: noBecomeUser(convertYumRepository),
}
