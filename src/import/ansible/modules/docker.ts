import { isObject } from '../../../plan/check.ts'
import { mapValues } from '../../../plan/collections.ts'
import { splitShellWords } from '../../shellWords.ts'
import type { ModuleArgs } from '../args.ts'
import { fromPlaybookValue, stringifyValue } from '../celValue.ts'
import { convertString, convertValue } from '../strings.ts'
import {
  checkedCommandAsUser,
  type ModuleConverter,
  type ModuleTable,
  omitUndefined,
  shellScript,
  type TaskContext,
  type ConvertedStep,
} from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'
import { asList, asMap } from '../variables.ts'

/** Converts module arguments to `docker` options of the same name: `foo_bar` becomes `--foo-bar`. */
function readOptions(args: ModuleArgs, texts: readonly string[], flags: readonly string[] = []): string[] {
  const toOption = (key: string): string => `--${key.replaceAll('_', '-')}`
  return [
    ...texts.flatMap(key => [args.text(key) ?? []].flat().flatMap(value => [toOption(key), value])),
    ...flags.filter(key => args.flag(key) === true).map(toOption),
  ]
}

/**
 * Builds the converter for a module such as `docker_network` or `docker_volume`. The generated step creates the Docker object
 * unless an object of that name already exists.
 */
const convertObject =
  (
    kind: string,
    readCreation: (args: ModuleArgs, name: string) => { argv: string[]; stdin?: string },
  ): ModuleConverter =>
  (args, task) => {
    const name = args.requireText('name', `${kind}_name`)
    const inspect = ['docker', kind, 'inspect', name]
    const { argv, ...input } = readCreation(args, name)
    const isAbsent = shellScript('docker info && ! "$@"', ...inspect)
    if (args.isStateAbsent()) return checkedCommandAsUser(task, ['docker', kind, 'rm', name], isAbsent)
    task.scope.warn(`an existing ${kind} is left unchanged; Ansible may replace it if its settings differ`)
    const { command } = checkedCommandAsUser(task, ['docker', kind, 'create', ...argv], inspect)
    return { command: { ...command, ...input } }
  }

function readData(args: ModuleArgs, name: string): { argv: string[]; stdin?: string } {
  return { argv: [name, args.text('data_src') ?? '-'], ...omitUndefined({ stdin: args.text('data') }) }
}

const convertSwarm: ModuleConverter = (args, task) => {
  if (args.peek('state') === 'join')
    throw new UnsupportedError("use the playbook's 'swarm:' section to join nodes")
  args.requireDefaults({ state: 'present' })
  task.scope.warn('an existing swarm keeps its settings')
  const options = readOptions(args, ['advertise_addr', 'listen_addr', 'data_path_addr'])
  // Discard the output of `docker swarm init`, because it contains the secret join token.
  const initSilently = shellScript('docker swarm init "$@" >/dev/null', ...options)
  return checkedCommandAsUser(task, initSilently, ['docker', 'node', 'inspect', 'self'])
}

function runEveryTime(argv: string[], { user, env, scope }: TaskContext, stdin?: string): ConvertedStep {
  scope.warn('the step runs the docker command in every run, so it always counts as changed')
  return { command: { argv, ...omitUndefined({ stdin, user, env: env && { ...env } }) } }
}

const convertStack: ModuleConverter = (args, task) => {
  args.requireDefaults({ state: 'present' })
  const files = asList(args.take('compose')).flatMap(file => {
    if (typeof file !== 'string')
      throw new UnsupportedError("an inline stack under 'compose' is not supported: use a file")
    return ['--compose-file', convertString(file, task.scope)]
  })
  const options = readOptions(args, ['resolve_image'], ['prune', 'with_registry_auth'])
  return runEveryTime(['docker', 'stack', 'deploy', ...options, ...files, args.requireText('name')], task)
}

const convertLogin: ModuleConverter = (args, task) => {
  args.requireDefaults({ state: 'present' })
  args.ignore('reauthorize')
  const registry = [args.text('registry_url', 'registry', 'url') ?? []].flat()
  const username = args.requireText('username')
  const argv = ['docker', 'login', '--username', username, '--password-stdin', ...registry]
  return runEveryTime(argv, task, args.requireText('password'))
}

const convertImage: ModuleConverter = (args, task) => {
  args.requireDefaults({ state: 'present', source: 'pull', force_source: false })
  const [name, tag] = [args.requireText('name'), args.text('tag')]
  // As in Ansible, the `tag` argument is ignored if `name` already includes a tag or a digest.
  const hasTag = task.scope.mayMatch(name, /[:@][^/]*$/)
  const image = tag === undefined || hasTag ? name : `${name}:${tag}`
  return checkedCommandAsUser(task, ['docker', 'pull', image], ['docker', 'image', 'inspect', image])
}

const convertCompose: ModuleConverter = (args, task) => {
  const state = args.choice('state', ['present', 'absent']) ?? 'present'
  const pull = args.choice('pull') ?? 'policy'
  const build = { always: ['--build'], never: ['--no-build'] }[args.choice('build') ?? ''] ?? []
  const policies = [...(pull === 'policy' ? [] : ['--pull', pull]), ...build]
  const recreate =
    { always: ['--force-recreate'], never: ['--no-recreate'] }[args.choice('recreate') ?? ''] ?? []
  const cleaning = readOptions(args, [], ['remove_orphans'])
  const action = {
    present: ['up', '--detach', ...policies, ...recreate, ...cleaning, ...readOptions(args, [], ['wait'])],
    absent: ['down', ...cleaning],
    restarted: ['restart'],
  }[state]
  if (action === undefined) throw new UnsupportedError(`'state: ${state}'`)
  const argv = [
    ...['env', `--chdir=${args.requireText('project_src')}`, 'docker', 'compose'],
    ...readOptions(args, ['project_name']),
    ...readRepeatedOption(args, '--file', 'files'),
    ...action,
    ...(args.list('services') ?? []),
  ]
  return runEveryTime(argv, task)
}

/**
 * Repeats a command-line option for each item of a list argument, as in `--volume=a --volume=b`.
 * If the list comes from a variable, the result is an expression that generates the options.
 */
function readRepeatedOption(args: ModuleArgs, option: string, ...keys: readonly string[]): readonly string[] {
  const items = args.list(...keys) ?? []
  return items.map(item => {
    const mayEvaluateToList = item.includes('${{')
    return mayEvaluateToList ? buildExpressionRepeatingOption(option, item) : `${option}=${item}`
  })
}

function buildExpressionRepeatingOption(option: string, valueOrList: string): string {
  const alwaysAsList = `flatten([${fromPlaybookValue(valueOrList).cel}], 1)`
  const oneOptionPerValue = `${alwaysAsList}.map(value, "${option}=" + toText(value))`
  return `\${{ ${oneOptionPerValue} }}`
}

/**
 * Shell script that starts the container $1 from the image $2.
 * As in Ansible, an existing container with a different image is replaced, and its volumes are kept.
 */
const START_CONTAINER = `set -e; name=$1 image=$2; shift 2
docker image inspect "$image" >/dev/null 2>&1 || docker pull "$image"
old=$(docker container inspect --format '{{.Image}}' "$name" 2>/dev/null) || old=
if [ "$old" = "$(docker image inspect --format '{{.Id}}' "$image")" ]; then exec docker start "$name"; fi
if [ -n "$old" ]; then docker stop "$name"; docker rm "$name"; fi
docker run --detach --name "$name" "$@"`

const CONTAINER_RUNS = `[ "$(docker container inspect --format '{{.State.Running}} {{.Image}}' "$1")" = "true $(docker image inspect --format '{{.Id}}' "$2")" ]`

/**
 * Reads a module argument that is a map, such as `env`. Its values may contain expressions, but the map itself must be a literal.
 */
function readMap(args: ModuleArgs, key: string, { scope }: TaskContext): { [name: string]: string } {
  const given = args.take(key) ?? {}
  if (!isObject(given)) throw new UnsupportedError(`an expression is not supported as the value of '${key}'`)
  return mapValues(asMap(convertValue(given, scope, [key])), stringifyValue)
}

const convertContainer: ModuleConverter = (args, task) => {
  args.requireDefaults({ state: 'started', detach: true, pull: false, recreate: false, restart: false })
  const name = args.requireText('name')
  const image = args.requireText('image')
  const restart = args.text('restart_policy')
  const env = readMap(args, 'env', task)
  // The container's variables may be secrets, so they are passed through the environment of the `docker` command, not as
  // arguments. Reject names such as DOCKER_HOST and PATH, which would also affect the `docker` command itself.
  const reservedName = Object.keys(env).find(key => /^(DOCKER_\w+|HOME|LC_ALL|LD_\w+|PATH)$/.test(key))
  if (reservedName !== undefined) throw new UnsupportedError(`'${reservedName}' under 'env'`)
  const networks = asList(args.take('networks')).map(network => {
    const { name: given, ...others } = asMap(network)
    if (typeof given !== 'string' || Object.keys(others).length > 0)
      throw new UnsupportedError("only 'name' is supported in the entries of 'networks'")
    return convertString(given, task.scope)
  })
  const command = args.take('command') ?? []
  if (!Array.isArray(command) && /[{#]/.test(stringifyValue(command)))
    throw new UnsupportedError("'command' contains an expression: write it as a list")
  const words = Array.isArray(command) ? asList(command) : splitShellWords(stringifyValue(command))
  const options = [
    ...readOptions(args, ['hostname', 'user'], ['init', 'privileged', 'read_only']),
    ...(restart === undefined ? [] : [`--restart=${restart}`]),
    ...[args.text('network_mode') ?? [], networks].flat().map(network => `--network=${network}`),
    ...readRepeatedOption(args, '--publish', 'published_ports', 'ports'),
    ...readRepeatedOption(args, '--volume', 'volumes'),
    ...readRepeatedOption(args, '--device', 'devices'),
    ...readRepeatedOption(args, '--cap-add', 'capabilities'),
    ...Object.entries(readMap(args, 'labels', task)).map(([key, value]) => `--label=${key}=${value}`),
    ...Object.keys(env).map(key => `--env=${key}`),
  ]
  task.scope.warnOutcomeMayDiffer(
    'a container with the same image is kept even if its settings differ; Ansible replaces it',
  )
  const argv = [...options, image, ...words.map(word => convertString(stringifyValue(word), task.scope))]
  const start = shellScript(START_CONTAINER, name, image, ...argv)
  const step = checkedCommandAsUser(task, start, shellScript(CONTAINER_RUNS, name, image))
  return { command: { ...step.command, ...(Object.keys(env).length > 0 && { env }) } }
}

export const dockerModules: ModuleTable = {
  docker_compose_v2: convertCompose,
  docker_config: convertObject('config', readData),
  docker_container: convertContainer,
  docker_image: convertImage,
  docker_login: convertLogin,
  docker_network: convertObject('network', (args, name) => ({
    argv: [...readOptions(args, ['driver', 'scope'], ['attachable', 'internal']), name],
  })),
  docker_secret: convertObject('secret', readData),
  docker_stack: convertStack,
  docker_swarm: convertSwarm,
  docker_volume: convertObject('volume', (args, name) => ({
    argv: [...readOptions(args, ['driver']), name],
  })),
}
