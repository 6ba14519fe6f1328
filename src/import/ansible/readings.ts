import { ModuleArgs, UndecidedArgumentError } from './args.ts'
import { createFieldOnlyValue, requireName } from './builtins.ts'
import {
  anyOf,
  type CelValue,
  createCall,
  createLiteral,
  createTernary,
  fromPlaybookValue,
  stringifyValue,
} from './celValue.ts'
import { findLoopKey, mapLoopItems } from './loops.ts'
import type { ModuleCall } from './keywords.ts'
import {
  createTaskResult,
  defineFact,
  defineFileContentFact,
  readStat,
  type ResultContext,
  STAT_SCRIPT,
} from './results.ts'
import type { VariableMap } from './samples.ts'
import { convertString } from './strings.ts'
import { shellScript } from './task.ts'
import { UnsupportedError } from './unsupported.ts'

/** Converts a module that only reads to playbook facts, and returns the task's result. */
type Reader = (args: ModuleArgs, result: ResultContext) => CelValue

const succeeded = { failed: () => createLiteral(false) }

function readStatOptions(args: ModuleArgs): boolean {
  args.ignore('get_checksum', 'get_md5', 'get_mime', 'get_attributes', 'checksum_algorithm')
  return args.flag('follow') ?? false
}

function readFilePath(args: ModuleArgs): string {
  const path = args.requireText('path', 'dest', 'name', 'src')
  if (path.startsWith('~')) throw new UnsupportedError("a path that begins with '~'")
  return path
}

const FILE_TYPES: { readonly [type: string]: readonly string[] } = {
  file: ['-type', 'f'],
  directory: ['-type', 'd'],
  link: ['-type', 'l'],
  any: [],
}

const readFind: Reader = (args, result) => {
  args.requireDefaults({ use_regex: false, follow: false, read_whole_file: false, get_checksum: false })
  const matchAny = (patterns: readonly string[] = []): readonly string[] => {
    if (patterns.some(pattern => result.scope.listValuesOf(pattern).some(Array.isArray)))
      throw new UnsupportedError('a variable holds a list of patterns')
    return ['(', ...patterns.flatMap(pattern => ['-name', pattern, '-o']), '-false', ')']
  }
  const type = args.choice('file_type') ?? 'file'
  const [patterns = [], excludes] = [args.list('patterns', 'pattern'), args.list('excludes', 'exclude')]
  const [depth, contains] = [args.text('depth'), args.text('contains')]
  const maxDepth = args.flag('recurse') === true ? depth : '1'
  // Without any folder, `find` would search the current one.
  const folders = ['/dev/null', ...(args.list('paths', 'path', 'name') ?? [])]
  const words = [
    ...['-H', ...folders, '-mindepth', '1', ...(maxDepth === undefined ? [] : ['-maxdepth', maxDepth])],
    ...(FILE_TYPES[type] ?? ['-type', type]),
    ...(args.flag('hidden') === true ? [] : ['!', '-name', '.*']),
    ...(patterns.length > 0 ? matchAny(patterns) : []),
    ...(excludes === undefined ? [] : ['!', ...matchAny(excludes)]),
    ...(contains && type === 'file' ? ['-exec', 'grep', '-qP', `^(?:${contains})`, '{}', ';'] : []),
  ]
  const paths = defineFact(result, '', shellScript('find "$@" -print | sort', ...words), 'text')
  result.scope.warn("the files that are found come in the order of their paths, and have only the key 'path'")
  return createTaskResult(result, {
    ...succeeded,
    files: () => ({ cel: `lines(${paths}).map(found, {"path": found})`, kind: 'list' }),
    matched: () => createCall('size', [`lines(${paths})`], 'number'),
  })
}

/** Makes a map known as `ansible_facts.NAME`. Where the task is skipped, an earlier value stays. */
function gather(name: string, cel: string, result: ResultContext): CelValue {
  const { gathered } = result.scope.fields.store
  const earlier = gathered.get(name)
  const value: CelValue = { cel, kind: 'map' }
  const definedIf = anyOf([result.when, earlier === undefined ? 'false' : (earlier.definedIf ?? 'true')])
  gathered.set(name, {
    ...createTernary(result.when, value, earlier ?? value),
    ...(definedIf !== 'true' && { definedIf }),
  })
  return createTaskResult(result, succeeded)
}

const readGetent: Reader = (args, result) => {
  args.requireDefaults({ split: ':' })
  const database = args.choice('database') ?? ''
  if (database !== 'passwd' && database !== 'group') throw new UnsupportedError(`'database: ${database}'`)
  const key = args.text('key')
  const command = ['getent', database, ...(key === undefined ? [] : [key])]
  const mayLackKey = args.flag('fail_key') === false && key !== undefined
  const argv = mayLackKey ? shellScript('"$@" || echo "$3"', ...command) : command
  const rows = `lines(${defineFact({ ...result, name: `getent_${database}` }, '', argv, 'text')})`
  const entry = '[dyn(row.split(":")[0]), row.contains(":") ? dyn(slice(row.split(":"), 1, null)) : null]'
  result.scope.warn('a missing entry stops the run only where a later step uses it')
  return gather(`getent_${database}`, `toMap(${rows}.map(row, ${entry}))`, result)
}

const DPKG_FORMAT = '${db:Status-Status} ${Package} ${Version}'
const LIST_PACKAGES = String.raw`if command -v apt-cache >/dev/null; then dpkg-query -W -f '${DPKG_FORMAT}\n'
else rpm -qa --qf 'installed %{NAME} %{VERSION}\n'; fi |
awk '$1 !~ /not-installed|config-files/ { all[$2] = all[$2] (all[$2] ? "," : "") "{\"name\":\"" $2 "\",\"version\":\"" $3 "\"}" }
END { for (name in all) printf "%s\"%s\":[%s]", n++ ? "," : "{", name, all[name]; print "}" }'`

const readPackages: Reader = (args, result) => {
  args.ignore('manager', 'strategy')
  result.scope.warn("packages have only the keys 'name' and 'version'")
  const fact = defineFact({ ...result, name: 'packages' }, '', shellScript(LIST_PACKAGES), 'json')
  return gather('packages', fact, result)
}

const LIST_SERVICES = String.raw`{ systemctl list-unit-files --type service --all --no-legend; echo; systemctl list-units --type service --all --no-legend --plain; } |
awk '/\\/ { next } NF == 0 { loaded = 1; next } !loaded { status[$1] = $2; state[$1] = $1 ~ /@[.]/ ? "unknown" : "inactive"; next }
{ state[$1] = $4 == "running" ? "running" : "stopped"; if (!($1 in status)) status[$1] = $3 }
$2 ~ /not-found|masked/ { status[$1] = $2 } $3 == "failed" { status[$1] = $3 }
END { for (name in state) printf "%s\"%s\":{\"name\":\"%s\",\"state\":\"%s\",\"status\":\"%s\"}", n++ ? "," : "{", name, name, state[name], status[name]; print "}" }'`

const readServices: Reader = (_, result) => {
  result.scope.warn(
    "services are listed only as systemd's units, such as 'cron.service', and without 'source'",
  )
  const fact = defineFact({ ...result, name: 'services' }, '', shellScript(LIST_SERVICES), 'json')
  return gather('services', fact, result)
}

const readUri: Reader = (args, result) => {
  args.ignore('return_content', 'body_format', 'timeout')
  args.requireDefaults({ method: 'GET', status_code: 200, validate_certs: true })
  // Facts are read on every host, so the command itself leaves the address alone where the task is skipped.
  const samples = result.scope.onAllHosts().sample(result.when)
  const isKnown = samples.every(
    ({ situation, value }) => value !== undefined && situation.system === undefined,
  )
  const script = 'if [ "$1" = true ]; then curl -fsSL --max-time 20 -- "$2"; else echo {}; fi'
  const runs = isKnown && result.when !== 'true' ? `\${{ string(${result.when}) }}` : 'true'
  const argv = shellScript(script, runs, args.requireText('url'))
  const [json, text] = [defineFact(result, '', argv, 'json'), defineFact(result, '_content', argv, 'text')]
  result.scope.warn(
    'each host asks the address when the plan is made, if a step uses the answer, and white space around the answer is dropped',
  )
  return createTaskResult(result, {
    ...succeeded,
    json: () => ({ cel: json }),
    content: () => ({ cel: text, kind: 'text' }),
  })
}

const readUnit: Reader = (args, result) => {
  const unit = args.requireText('name')
  const readProperty = (key: CelValue): CelValue => {
    const property = requireName(key)
    const argv = ['systemctl', 'show', '--value', `--property=${property}`, '--', unit]
    return { cel: defineFact(result, `_${property}`, argv, 'text'), kind: 'text' }
  }
  return createTaskResult(result, { ...succeeded, status: () => createFieldOnlyValue(readProperty) })
}

const READERS: { readonly [module: string]: Reader } = {
  stat: (args, result) => readStat(result, readFilePath(args), readStatOptions(args)),
  slurp: (args, result) => defineFileContentFact(result, readFilePath(args)),
  find: readFind,
  getent: readGetent,
  package_facts: readPackages,
  service_facts: readServices,
  uri: readUri,
  systemd: readUnit,
  systemd_service: readUnit,
}

/** Converts `stat` in a loop to one fact about all paths. */
function readStatsOfLoop(task: VariableMap, args: ModuleArgs, result: ResultContext): CelValue {
  if (task['when'] !== undefined) throw new UnsupportedError("'stat' in a loop with a condition")
  const path = stringifyValue(args.take('path', 'dest', 'name'))
  const { items, values } = mapLoopItems(task, result.scope, inner =>
    fromPlaybookValue(convertString(path, inner)),
  )
  const script = `describe() (\n${STAT_SCRIPT}\n)\nfollow=$1 comma=; shift; echo '['; for path; do echo "$comma"; describe "$path" "$follow"; comma=,; done; echo ']'`
  const words = shellScript(script, readStatOptions(args) ? '-L' : '', `\${{ ${values} }}`)
  const stats = defineFact(result, '', ['env', 'LC_ALL=C', ...words], 'json')
  result.scope.warn(
    "the results have only 'item' and 'stat', with the kind, mode, size and owner of the path",
  )
  const entry = `{"item": dyn(${items}[index]), "stat": dyn(${stats}[index])}`
  return createTaskResult(result, {
    results: () => ({ cel: `range(0, size(${items})).map(index, ${entry})`, kind: 'list' }),
  })
}

/** Turns a task whose module only reads into playbook facts. Returns undefined for any other task. */
export function readModuleResult(
  task: VariableMap,
  { module, args: values }: ModuleCall,
  result: ResultContext,
  { isHandler, isLocal }: { readonly isHandler: boolean; readonly isLocal: boolean },
): CelValue | undefined {
  const read = Object.hasOwn(READERS, module) ? READERS[module] : undefined
  // Most `uri` tasks check that a server answers, and become a step that waits.
  const wantsAnswer = isLocal && task['register'] !== undefined && task['until'] === undefined
  if (read === undefined || (module === 'uri' && !wantsAnswer)) return undefined
  if (read === readUnit && Object.keys(values).join() !== 'name') return undefined
  const hasLoop = findLoopKey(task) !== undefined
  const isRepeated = result.scope.fields.loopVars.size > 0 || task['until'] !== undefined
  if (isHandler || isRepeated || (hasLoop && module !== 'stat'))
    throw new UnsupportedError(`'${module}' in a loop or a handler`)
  const args = new ModuleArgs(values, result.scope)
  try {
    const value = hasLoop ? readStatsOfLoop(task, args, result) : read(args, result)
    args.end()
    return value
  } catch (error) {
    throw error instanceof UndecidedArgumentError ? new UnsupportedError(error.message) : error
  }
}
