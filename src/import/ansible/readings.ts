import { getOwn } from '../../plan/collections.ts'
import { ModuleArgs, UndecidedArgumentError } from './args.ts'
import { createFieldOnlyValue, requireLiteralKey } from './builtins.ts'
import {
  allOf,
  anyOf,
  type CelValue,
  createCall,
  createLiteral,
  createCelTernary,
  fromPlaybookValue,
  stringifyValue,
  getDefinedCondition,
} from './celValue.ts'
import { findLoopKey, translateLoopToCel } from './loops.ts'
import type { ModuleCall } from './keywords.ts'
import {
  createTaskResult,
  defineFact,
  defineExitCodeFact,
  type FallibleRead,
  convertSlurpTask,
  convertStatTask,
  type ResultContext,
  STAT_SCRIPT,
} from './results.ts'
import type { VariableMap } from './samples.ts'
import { convertString } from './strings.ts'
import { shellScript } from './task.ts'
import { FailsByOutputError, UnsupportedError } from './unsupported.ts'

/** Converts a call of a read-only Ansible module to playbook facts, and returns the task's `register` value. */
type Reader = (args: ModuleArgs, context: ResultContext) => CelValue

const succeeded = { failed: () => createLiteral(false) }

function readFollowLinksOption(args: ModuleArgs): boolean {
  args.ignore('get_checksum', 'get_md5', 'get_mime', 'get_attributes', 'checksum_algorithm')
  return args.flag('follow') ?? false
}

function readPathArgument(args: ModuleArgs): string {
  const path = args.requireText('path', 'dest', 'name', 'src')
  if (path.startsWith('~')) throw new UnsupportedError("a path that begins with '~' is not supported")
  return path
}

const FILE_TYPES: { readonly [type: string]: readonly string[] } = {
  file: ['-type', 'f'],
  directory: ['-type', 'd'],
  link: ['-type', 'l'],
  any: [],
}

/** Shell script that searches the file $2 for the pattern $1. It ignores Windows line endings, as Python does. */
const HAS_LINE = String.raw`sed 's/\r$//' "$2" | grep -qP -e "$1"`

const readFind: Reader = (args, context) => {
  args.requireDefaults({ read_whole_file: false, get_checksum: false })
  const isRecursive = args.flag('recurse') === true
  if (args.flag('follow') === true && isRecursive)
    throw new UnsupportedError("'follow' together with 'recurse'")
  const usesRegex = args.flag('use_regex') === true
  const matchOne = (pattern: string): readonly string[] =>
    usesRegex
      ? ['-exec', ...shellScript('basename "$1" | grep -qP -e "^(?:$2)"', '{}', pattern), ';']
      : ['-name', pattern]
  const matchAny = (patterns: readonly string[] = []): readonly string[] => {
    if (patterns.some(pattern => context.scope.listValuesOf(pattern).some(Array.isArray)))
      throw new UnsupportedError('a list of patterns in a variable is not supported')
    return ['(', ...patterns.flatMap(pattern => [...matchOne(pattern), '-o']), '-false', ')']
  }
  const type = args.choice('file_type') ?? 'file'
  const [patterns = [], excludes] = [args.list('patterns', 'pattern'), args.list('excludes', 'exclude')]
  const [depth, contains] = [args.text('depth'), args.text('contains')]
  const maxDepth = isRecursive ? depth : '1'
  // Always pass the null device as a path, so that `find` does not search the working directory if the list is empty.
  const folders = ['/dev/null', ...(args.list('paths', 'path', 'name') ?? [])]
  const words = [
    ...['-H', ...folders, '-mindepth', '1', ...(maxDepth === undefined ? [] : ['-maxdepth', maxDepth])],
    ...(FILE_TYPES[type] ?? ['-type', type]),
    ...(args.flag('hidden') === true ? [] : ['!', '-name', '.*']),
    ...(patterns.length > 0 ? matchAny(patterns) : []),
    ...(excludes === undefined ? [] : ['!', ...matchAny(excludes)]),
    ...(contains && type === 'file'
      ? ['-exec', ...shellScript(HAS_LINE, `^(?:${contains})`, '{}'), ';']
      : []),
  ]
  const paths = defineFact(context, shellScript('LC_ALL=C.UTF-8 find "$@" -print | sort', ...words), 'text')
  context.scope.warn("the files found are sorted by path, and have only the key 'path'")
  return createTaskResult(context, {
    ...succeeded,
    files: () => ({ cel: `lines(${paths}).map(found, {"path": found})`, kind: 'list' }),
    matched: () => createCall('size', [`lines(${paths})`], 'number'),
  })
}

/** Stores a map as `ansible_facts.NAME` for later tasks. Hosts on which this task is skipped or fails keep the previous value. */
function storeGatheredAnsibleFact(
  name: string,
  cel: string,
  context: ResultContext,
  read?: FallibleRead,
): CelValue {
  const storedIf = allOf([context.when, read?.outputCondition ?? 'true'])
  const { gathered } = context.scope.fields.store
  const previous = gathered.get(name)
  const value: CelValue = { cel, kind: 'map' }
  const wasDefinedIf = previous === undefined ? 'false' : getDefinedCondition(previous)
  const definedIf = anyOf([storedIf, wasDefinedIf])
  gathered.set(name, {
    ...createCelTernary(storedIf, value, previous ?? value),
    ...(definedIf !== 'true' && { definedIf }),
  })
  return createTaskResult(context, read ? { failed: read.failed } : succeeded)
}

const readGetent: Reader = (args, context) => {
  args.requireDefaults({ split: ':' })
  const database = args.choice('database') ?? ''
  if (database !== 'passwd' && database !== 'group') throw new UnsupportedError(`'database: ${database}'`)
  const key = args.text('key')
  const command = ['getent', database, ...(key === undefined ? [] : [key])]
  const mayLackKey = args.flag('fail_key') === false && key !== undefined
  const argv = mayLackKey ? shellScript('"$@" || echo "$3"', ...command) : command
  const factContext = { ...context, name: `getent_${database}` }
  const read = key === undefined || mayLackKey ? undefined : defineExitCodeFact(factContext, command)
  const rows = `lines(${read?.defineOutputFact(argv, 'text').cel ?? defineFact(factContext, argv, 'text')})`
  const entry = '[dyn(row.split(":")[0]), row.contains(":") ? dyn(slice(row.split(":"), 1, null)) : null]'
  if (context.afterFailure !== 'next task')
    context.scope.warn("a missing 'getent' entry stops the run only if a later step uses it")
  return storeGatheredAnsibleFact(factContext.name, `toMap(${rows}.map(row, ${entry}))`, context, read)
}

const DPKG_FORMAT = '${db:Status-Status} ${Package} ${Version}'
const LIST_PACKAGES = String.raw`if command -v apt-cache >/dev/null; then dpkg-query -W -f '${DPKG_FORMAT}\n'
else rpm -qa --qf 'installed %{NAME} %{VERSION}\n'; fi |
awk '$1 !~ /not-installed|config-files/ { all[$2] = all[$2] (all[$2] ? "," : "") "{\"name\":\"" $2 "\",\"version\":\"" $3 "\"}" }
END { for (name in all) printf "%s\"%s\":[%s]", n++ ? "," : "{", name, all[name]; print "}" }'`

const readPackages: Reader = (args, context) => {
  args.ignore('manager', 'strategy')
  context.scope.warn("packages have only the keys 'name' and 'version'")
  const fact = defineFact({ ...context, name: 'packages' }, shellScript(LIST_PACKAGES), 'json')
  return storeGatheredAnsibleFact('packages', fact, context)
}

const LIST_SERVICES = String.raw`{ systemctl list-unit-files --type service --all --no-legend; echo; systemctl list-units --type service --all --no-legend --plain; } |
awk '/\\/ { next } NF == 0 { loaded = 1; next } !loaded { status[$1] = $2; state[$1] = $1 ~ /@[.]/ ? "unknown" : "inactive"; next }
{ state[$1] = $4 == "running" ? "running" : "stopped"; if (!($1 in status)) status[$1] = $3 }
$2 ~ /not-found|masked/ { status[$1] = $2 } $3 == "failed" { status[$1] = $3 }
END { for (name in state) printf "%s\"%s\":{\"name\":\"%s\",\"state\":\"%s\",\"status\":\"%s\"}", n++ ? "," : "{", name, name, state[name], status[name]; print "}" }'`

const readServices: Reader = (_, context) => {
  context.scope.warn(
    "services are listed only as systemd's units, such as 'cron.service', and without 'source'",
  )
  const fact = defineFact({ ...context, name: 'services' }, shellScript(LIST_SERVICES), 'json')
  return storeGatheredAnsibleFact('services', fact, context)
}

const TEST_HTTP_200_SCRIPT = `[ "$1" != true ] || [ "$(curl -sL --max-time 20 -o /dev/null -w '%{http_code}' -- "$2")" = 200 ]`

const readUri: Reader = (args, context) => {
  args.ignore('return_content', 'body_format', 'timeout')
  args.requireDefaults({ method: 'GET', status_code: 200, validate_certs: true })
  // runbook runs the command of a fact on every host, so the script itself has to check the task's `when`.
  const isKnown = context.scope.onAllHosts().isKnownFromInventory(context.when)
  const script = 'if [ "$1" = true ]; then curl -fsSL --max-time 20 -- "$2"; else echo {}; fi'
  const runs = isKnown && context.when !== 'true' ? `\${{ string(${context.when}) }}` : 'true'
  const url = args.requireText('url')
  const argv = shellScript(script, runs, url)
  const { failed, defineOutputFact } = defineExitCodeFact(
    context,
    shellScript(TEST_HTTP_200_SCRIPT, runs, url),
  )
  const [json, text] = [defineOutputFact(argv, 'json'), defineOutputFact(argv, 'text', '_content')]
  context.scope.warn(
    'if a step uses the response, each host requests the URL during planning; whitespace around the response is trimmed',
  )
  if (context.afterFailure === 'next task')
    context.scope.warn("the body of an HTTP error is not read, so 'json' and 'content' are undefined then")
  return createTaskResult(context, {
    failed,
    json: () => json,
    content: () => ({ ...text, kind: 'text' }),
  })
}

const readUnit: Reader = (args, context) => {
  const unit = args.requireText('name')
  const readProperty = (key: CelValue): CelValue => {
    const property = requireLiteralKey(key)
    const argv = ['systemctl', 'show', '--value', `--property=${property}`, '--', unit]
    return { cel: defineFact(context, argv, 'text', `_${property}`), kind: 'text' }
  }
  return createTaskResult(context, { ...succeeded, status: () => createFieldOnlyValue(readProperty) })
}

const readDockerHost: Reader = (args, context) => {
  args.requireDefaults({ api_version: 'auto' })
  // Use `docker version` to detect a failure. In older clients, `docker info --format` exits with 0 even if the engine is down.
  const { failed, defineOutputFact } = defineExitCodeFact(context, ['docker', 'version'])
  const info = defineOutputFact(['docker', 'info', '--format', '{{json .}}'], 'json')
  if (context.afterFailure !== 'next task')
    context.scope.warn('an unreachable Docker Engine stops the run only if a later step uses the result')
  return createTaskResult(context, { failed, host_info: () => ({ ...info, kind: 'map' }) })
}

const READERS: { readonly [module: string]: Reader } = {
  stat: (args, context) => convertStatTask(context, readPathArgument(args), readFollowLinksOption(args)),
  slurp: (args, context) => convertSlurpTask(context, readPathArgument(args)),
  docker_host_info: readDockerHost,
  find: readFind,
  getent: readGetent,
  package_facts: readPackages,
  service_facts: readServices,
  uri: readUri,
  systemd: readUnit,
  systemd_service: readUnit,
}

/** Converts a looped Ansible `stat` task to a single playbook fact that describes all the paths. */
function convertLoopedStatTask(task: VariableMap, args: ModuleArgs, context: ResultContext): CelValue {
  if (task['when'] !== undefined)
    throw new UnsupportedError("'stat' with both a loop and 'when' is not supported")
  const path = stringifyValue(args.take('path', 'dest', 'name'))
  const { items, values } = translateLoopToCel(task, context.scope, itemScope =>
    fromPlaybookValue(convertString(path, itemScope)),
  )
  const script = `describe() (\n${STAT_SCRIPT}\n)\nfollow=$1 comma=; shift; echo '['; for path; do echo "$comma"; describe "$path" "$follow"; comma=,; done; echo ']'`
  const words = shellScript(script, readFollowLinksOption(args) ? '-L' : '', `\${{ ${values} }}`)
  const stats = defineFact(context, ['env', 'LC_ALL=C', ...words], 'json')
  context.scope.warn(
    "the results have only 'item' and 'stat', with the path and its kind, mode, size and owner",
  )
  const stat = `merge(${stats}[index], ${stats}[index].exists ? dyn({"path": ${values}[index]}) : dyn({}), false)`
  const entry = `{"item": dyn(${items}[index]), "stat": dyn(${stat})}`
  return createTaskResult(context, {
    results: () => ({ cel: `range(0, size(${items})).map(index, ${entry})`, kind: 'list' }),
  })
}

/** Converts a task with a read-only Ansible module, such as `stat`, to playbook facts. Returns undefined for any other task. */
export function readModuleResult(
  task: VariableMap,
  { module, args: values }: ModuleCall,
  context: ResultContext,
  { isHandler, isOnLocalhost }: { readonly isHandler: boolean; readonly isOnLocalhost: boolean },
): CelValue | undefined {
  const read = getOwn(READERS, module)
  // A `uri` task becomes a playbook fact only if its purpose is to fetch data. Most other `uri` tasks become a wait for the URL.
  const wantsAnswer = isOnLocalhost && task['register'] !== undefined && task['until'] === undefined
  if (read === undefined || (module === 'uri' && !wantsAnswer)) return undefined
  if (read === readUnit && Object.keys(values).join() !== 'name') return undefined
  const hasLoop = findLoopKey(task) !== undefined
  const isRepeated = context.scope.fields.loopVars.size > 0 || task['until'] !== undefined
  if (isHandler || isRepeated || (hasLoop && module !== 'stat'))
    throw new UnsupportedError(`'${module}' is not supported in a loop or a handler`)
  if (task['failed_when'] !== undefined && context.afterFailure !== 'next task')
    throw new FailsByOutputError(`this form of 'failed_when' is not supported for '${module}'`)
  const args = new ModuleArgs(values, context.scope)
  try {
    const value = hasLoop ? convertLoopedStatTask(task, args, context) : read(args, context)
    args.end()
    return value
  } catch (error) {
    throw error instanceof UndecidedArgumentError ? new UnsupportedError(error.message) : error
  }
}
