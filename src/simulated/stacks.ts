// Simulates the scripts that deploy, inspect and roll back Docker stacks.
import { CAUSE_PREFIX } from '../plan/failureCause.ts'
import { dirname, join } from 'node:path'
import type { CommandLine } from '../hosts/commandLine.ts'
import { getOsState } from '../os/bareHost.ts'
import { exit, exitWithLines } from '../os/exit.ts'
import { parseScriptCall } from '../os/scriptCall.ts'
import { canonicalJson, digest } from '../plan/canonical.ts'
import { mapValues } from '../plan/collections.ts'
import type { Exit } from '../plan/exit.ts'
import { changeContainer } from '../products/stacks/comparable.ts'
import { type ComposeProblem, readStack, type Stack } from '../products/stacks/compose/readStack.ts'
import { type ServiceSpec, STACK_LABEL } from '../products/stacks/compose/spec.ts'
import { BUILT_IN_NETWORKS } from '../products/stacks/declared.ts'
import { mayFinish } from '../products/stacks/judge.ts'
import { END_OF_SAVED, OWNER_LABEL } from '../products/stacks/scripts.ts'
import { getMutableSimulatedHostState, readSimulatedHostState } from '../steps/kinds/simulatedState.ts'
import type { Simulator, SimulatedHost, Simulation } from '../simulator/simulation.ts'
import { rejectUnlessEngineIsUp } from './docker/errors.ts'
import { rejectUnlessActiveManager } from './docker/swarm.ts'
import { getVersion, applyServiceRequests, splitLinesIntoFields } from './serviceRequests.ts'
import {
  findImageDigest,
  formatNetworks,
  formatNodes,
  formatServices,
  hasExternalObject,
  listNetworks,
  simulateAskingRegistryForDigest,
} from './stackQueries.ts'
import {
  beginRelease,
  recordReleaseOutcome,
  listRecordConfigs,
  readRetainedSpecs,
  runBeforeReleaseCommandOnce,
  findConfigOfDoneRelease,
  findLastBegunRelease,
} from './stackReleases.ts'
import { swarmObjectScripts } from './swarmObjects.ts'
import { getImages, listTasks, updateService } from './stackTasks.ts'
import { findHostByAddress, leadToSameMachine } from './state/addresses.ts'
import {
  findSwarmOfHost,
  getEngineVersion,
  getSwarms,
  isNodeUp,
  type SimulatedSwarm,
  ensureStackState,
} from './state/docker.ts'
import type { SimulatedService, SimulatedStack } from './state/stacks.ts'
import { deleteKeysWhere } from './state/ucp.ts'

interface Call extends Pick<CommandLine, 'stdin' | 'env'> {
  readonly args: readonly string[]
  readonly host: string
  readonly files: SimulatedHost['files']
  readonly swarm: SimulatedSwarm
  readonly simulation: Simulation
}

type UndoSnapshots = NonNullable<ReturnType<typeof readSimulatedHostState>['undo']>

/** The service specs that are saved for a rollback when a stack is deployed for the first time. */
const NO_SERVICES = '{}'
const ARGS_OF_TASKS_SCRIPT = 3

export const stacksSimulator: Simulator = (line, host, simulation) => {
  const { name = '', args = [] } = parseScriptCall(line) ?? {}
  if (!name.startsWith('runbook-stack-')) return undefined
  if (name === 'runbook-stack-client') return exit(0, args.at(-1) === 'false' ? '1\n' : '0\n')
  const engineError = rejectUnlessEngineIsUp(simulation, host)
  if (engineError) return engineError
  if (name === 'runbook-stack-local-images') return exit(0)
  if (name === 'runbook-stack-images')
    return exitWithLines(
      args
        .flatMap((batch, i) => (i % 2 === 1 ? batch.split(' ') : []))
        .map(image => `${image} ${simulateAskingRegistryForDigest(simulation, image)}`),
    )
  const swarm = findSwarmOfHost(simulation, host)?.swarm
  const rejection = rejectUnlessActiveManager(host, simulation)
  if (rejection || !swarm) return rejection
  const files = simulation.hosts[host]?.files ?? {}
  const call = { ...line, args, host, files, swarm, simulation }
  return scripts[name.replace('runbook-stack-', '')]?.(call)
}

const readStackState = ({ stacks }: SimulatedSwarm, name = ''): SimulatedStack =>
  stacks?.[name] ?? { services: {}, objects: {} }
const readLabel = (args: readonly string[], label: string): string =>
  args.find(arg => arg.startsWith(`--label=${label}=`))?.split('=')[2] ?? ''

const recordFailedRelease = (stack: SimulatedStack, text: string, { clockMs }: Simulation): void =>
  recordReleaseOutcome(stack, 'failed', { text, run: '', createdMs: clockMs })

const send = ({ stdin = '', swarm, simulation }: Call): Exit => applyServiceRequests(stdin, swarm, simulation)

const scripts: { readonly [name: string]: (call: Call) => Exit } = {
  ...swarmObjectScripts,
  owned: ({ swarm, args: [playbook] }) => {
    const owned = Object.entries(swarm.stacks ?? {}).filter(([, { objects }]) =>
      Object.values(objects).some(object => object.playbook === playbook),
    )
    return exitWithLines([
      JSON.stringify(owned.map(([name]) => ({ Spec: { Labels: { [STACK_LABEL]: name } } }))),
    ])
  },
  services: ({ swarm, env, args: [stack, ...variables] }) => {
    const { objects } = readStackState(swarm, stack)
    return exitWithLines([
      formatServices([readStackState(swarm, stack)]),
      ...[formatNetworks(swarm), '{}', '{}'],
      ...Object.entries(objects).map(([name, { id, content }]) =>
        id === undefined
          ? name
          : `${name} ${id} ${content === digest([env[`SECRET_${id}`] ?? '']) ? 'same' : 'other'}`,
      ),
      ...variables.map(
        name => `variable ${name} ${Buffer.from(`${env[`RUNBOOK_VAR_${name}`] ?? ''}\n`).toString('base64')}`,
      ),
    ])
  },
  tasks: describeTasks,
  specs: simulateQueryBeforeRollback,
  all: ({ swarm }) =>
    exitWithLines([formatServices(Object.values(swarm.stacks ?? {})), formatNetworks(swarm)]),
  nodes: ({ swarm }) => exitWithLines([formatNodes(swarm)]),
  external: ({ swarm, simulation, args }) =>
    exitWithLines(args.map(object => (hasExternalObject(object, swarm, simulation) ? '200' : '404'))),
  config: ({ swarm, args }) => {
    const { objects } = ensureStackState(swarm, readLabel(args, STACK_LABEL))
    objects[`config ${args[0] ?? ''}`] = { playbook: readLabel(args, OWNER_LABEL) }
    return exit(0)
  },
  secret: simulateSecretRotation,
  deploy: simulateStackDeploy,
  command: simulateReleaseCommand,
  report: ({ swarm, simulation, stdin = '', args: [stack] }) => {
    if (stdin.trim() === '') return exit(0)
    const text = stdin.replace(/^\S+ /, '')
    recordFailedRelease(readStackState(swarm, stack), text, simulation)
    return exit(1, '', CAUSE_PREFIX + text)
  },
  releases: ({ swarm, args: [stack = ''] }) =>
    exitWithLines([JSON.stringify(listRecordConfigs(stack, readStackState(swarm, stack)))]),
  begin: ({ swarm, simulation, stdin = '', args: [stack, run = '', spared] }) => {
    const record = { text: stdin, run, createdMs: simulation.clockMs }
    beginRelease(ensureStackState(swarm, stack), record, Number(spared))
    return exit(0)
  },
  restored: ({ swarm, stdin = '', args: [name, record] }) => {
    const stack = readStackState(swarm, name)
    if (stack.records) stack.records[`${findLastBegunRelease(stack)}_${record}`] = { text: stdin, run: '' }
    return exit(0)
  },
  kept: describeRetainedRelease,
  return: call => {
    ensureStackState(call.swarm, call.args[0]).deployedMs = call.simulation.clockMs
    return send(call)
  },
  remove: ({ swarm, args }) => {
    for (const { objects } of Object.values(swarm.stacks ?? {}))
      for (const name of args) Reflect.deleteProperty(objects, name)
    return exit(0)
  },
  'remove-stacks': ({ swarm, args }) => {
    for (const name of args) Reflect.deleteProperty(swarm.stacks ?? {}, name)
    return exit(0)
  },
  note: saveLastWorkingSpecsForUndo,
  finish: ({ swarm, simulation, host, args: [note = '', stackName, run = ''] }) => {
    const stack = readStackState(swarm, stackName)
    const text = Object.values(stack.services)
      .map(({ spec }) => canonicalJson(spec))
      .join('\n')
    recordReleaseOutcome(stack, 'done', { text, run, createdMs: simulation.clockMs })
    const state = getMutableSimulatedHostState(simulation, host)
    state.undo = mapValues(state.undo ?? {}, ({ unfinished, ...record }, name) =>
      dirname(name) === dirname(note) || !unfinished ? record : { ...record, unfinished },
    )
    return exit(0)
  },
  revert: send,
  unjam: send,
  pin: send,
  'own-config': send,
  revive: ({ swarm, simulation, stdin = '' }) => {
    const names = splitLinesIntoFields(stdin, 3).map(([, name = '']) => name)
    for (const { services } of Object.values(swarm.stacks ?? {}))
      for (const [name, { spec }] of Object.entries(services))
        if (names.includes(name)) services[name] = updateService(undefined, spec, simulation)
    return exit(0)
  },
  undo: call => {
    const { swarm, simulation, host } = call
    const [undoPath = '', name = ''] = call.args
    const { text: saved, run = '' } = readSimulatedHostState(simulation, host).undo?.[undoPath] ?? {}
    if (saved === NO_SERVICES) Reflect.deleteProperty(swarm.stacks ?? {}, name)
    else if (saved !== undefined) {
      const stack = ensureStackState(swarm, name)
      recordReleaseOutcome(stack, 'undone', { text: '', run, createdMs: simulation.clockMs })
      stack.deployedMs = simulation.clockMs
    }
    return send(call)
  },
  'drop-note': call => {
    const sent = send(call)
    const { undo = {} } = getMutableSimulatedHostState(call.simulation, call.host)
    if (sent.code === 0) deleteKeysWhere(undo, path => dirname(path) === dirname(call.args[0] ?? ''))
    return sent
  },
}

function describeTasks({ swarm, simulation, host, args }: Call, { withVersions = false } = {}): Exit {
  const [name, , records = ''] = args
  const { services, deployedMs = 0 } = readStackState(swarm, name)
  const notes = Object.entries(readSimulatedHostState(simulation, host).undo ?? {})
  const describe = ([ID, service]: [string, SimulatedService]) => ({
    ID,
    ...(service.createdMs !== undefined && { CreatedAt: new Date(service.createdMs).toISOString() }),
    Spec: service.spec,
    ...(withVersions && { Version: getVersion(service), PreviousSpec: service.kept?.spec }),
    ...(service.update && {
      UpdateStatus: { State: service.update, Message: 'early termination of a task' },
    }),
  })
  return exitWithLines([
    JSON.stringify(Object.entries(services).map(describe)),
    JSON.stringify(Object.values(services).flatMap(service => listTasks(service, swarm, simulation))),
    [simulation.clockMs, deployedMs].map(ms => Math.floor(ms / 1000)).join(' '),
    notes.some(([note, { unfinished }]) => unfinished && dirname(note) === records) ? 'unfinished' : '',
  ])
}

function simulateQueryBeforeRollback(call: Call): Exit {
  const [stackName = ''] = call.args
  const [undoPath = '', release] = call.args.slice(ARGS_OF_TASKS_SCRIPT)
  const stack = readStackState(call.swarm, stackName)
  const releaseRecord = release && findConfigOfDoneRelease(stackName, stack, release)
  const specsBeforeDeploy = readSpecsSavedForUndo(call, undoPath)
  const rollbackTargets = releaseRecord ? [releaseRecord, ...specsBeforeDeploy] : specsBeforeDeploy
  const savedLines = rollbackTargets.map(target => JSON.stringify(target)).join('\n')
  return exit(0, `${savedLines}\n${END_OF_SAVED}\n${describeTasks(call, { withVersions: true }).stdout}`)
}

function readSpecsSavedForUndo({ simulation, host }: Call, undoPath: string): readonly ServiceSpec[] {
  const { text: specsByName = NO_SERVICES } = readSimulatedHostState(simulation, host).undo?.[undoPath] ?? {}
  return Object.values(JSON.parse(specsByName) as ServiceSpec[])
}

/** Simulates the query that reads a stack's earlier release for a rollback. `external` secrets and configs are assumed to exist. */
function describeRetainedRelease({ swarm, args: [name = '', release = ''] }: Call): Exit {
  const stack = readStackState(swarm, name)
  const templates = readRetainedSpecs(stack, release).map(spec => spec.TaskTemplate)
  const networks = templates.flatMap(({ Networks = [] }) =>
    Networks.map(({ Target }) => ({ Id: Target, Name: Target })),
  )
  const external = templates
    .flatMap(({ ContainerSpec: { Secrets = [], Configs = [] } }) => [
      ...Secrets.map(one => one.SecretName),
      ...Configs.map(one => one.ConfigName),
    ])
    .filter(object => !/_(v\d+|[\da-f]{8})$/.test(object))
  const record = findConfigOfDoneRelease(name, stack, release)
  return exitWithLines([
    formatServices([stack]),
    ...[networks, {}, {}, record ?? { message: 'config not found' }].map(answer => JSON.stringify(answer)),
    ...Object.keys(stack.objects),
    ...external,
  ])
}

function saveLastWorkingSpecsForUndo({ simulation, host, env, stdin = '', args }: Call): Exit {
  const [undoPath = '', , run = ''] = args
  const state = getMutableSimulatedHostState(simulation, host)
  const { undo: snapshots = {} } = state
  const currentSpecs = Object.fromEntries(
    splitLinesIntoFields(stdin, 2).map(([name = '', spec = '']) => [name, JSON.parse(spec) as ServiceSpec]),
  )
  const stackFolder = dirname(undoPath)
  const isStackBroken = Boolean(env['UNREADY'])
  const lastWorking = isStackBroken ? findSnapshotBeforeUnfinishedRelease(snapshots, stackFolder) : undefined
  const current = snapshots[undoPath] ?? { text: canonicalJson(currentSpecs) }
  const otherSnapshots = lastWorking ? snapshots : withoutSnapshotsInFolder(snapshots, stackFolder)
  state.undo = { ...otherSnapshots, [undoPath]: { ...(lastWorking ?? current), run, unfinished: true } }
  return exit(0)
}

function findSnapshotBeforeUnfinishedRelease(snapshots: UndoSnapshots, stackFolder: string) {
  const ofStack = Object.entries(snapshots).filter(([path]) => dirname(path) === stackFolder)
  return ofStack
    .map(([, snapshot]) => snapshot)
    .find(({ unfinished, text }) => unfinished && text !== NO_SERVICES)
}

function withoutSnapshotsInFolder(snapshots: UndoSnapshots, folder: string): UndoSnapshots {
  return Object.fromEntries(Object.entries(snapshots).filter(([path]) => dirname(path) !== folder))
}

function simulateSecretRotation({ swarm, env, files, args }: Call): Exit {
  const [stackName, id = '', unversionedName = '', composePath = '', nameInCompose = ''] = args
  const { objects } = ensureStackState(swarm, stackName)
  const content = digest([env[`SECRET_${id}`] ?? ''])
  const versions = Object.keys(objects).filter(key => objects[key]?.id === id)
  const versionWithSameContent = versions.find(key => objects[key]?.content === content)
  const current = versionWithSameContent ?? buildKeyOfNextSecretVersion(objects, unversionedName)
  objects[current] = { playbook: readLabel(args, OWNER_LABEL), id, content }
  const composeFile = files[composePath]
  const isSecretStillInUse = composeFile !== undefined
  if (isSecretStillInUse) composeFile.content += formatComposeSecretEntry(nameInCompose, current)
  else deleteKeysWhere(objects, key => versions.includes(key) && key !== current)
  return exit(0)
}

function buildKeyOfNextSecretVersion(objects: SimulatedStack['objects'], unversionedName: string): string {
  const prefix = `secret ${unversionedName}_v`
  const versionNumbers = Object.keys(objects).map(key => Number(key.replace(prefix, '')) || 0)
  return `${prefix}${Math.max(0, ...versionNumbers) + 1}`
}

const formatComposeSecretEntry = (nameInCompose: string, kindAndName: string): string =>
  `  "${nameInCompose}": { external: { name: "${kindAndName.replace('secret ', '')}" } }\n`

function readDeployedComposeFiles({ env, files, args, host, simulation }: Call) {
  const paths = args.flatMap(arg => /^--compose-file=(.*)/.exec(arg)?.[1] ?? [])
  const [name = '', directory] = [args.at(-1), dirname(paths[0] ?? '')]
  const variables = Object.entries(env).flatMap(([key, value]) =>
    key.startsWith('RUNBOOK_VAR_') ? [[key.replace('RUNBOOK_VAR_', ''), value] as const] : [],
  )
  return readStack({
    name,
    files: paths.map(path => ({ path, text: files[path]?.content ?? '' })),
    variables: Object.fromEntries(variables),
    readFile: path => files[join(directory, path)]?.content,
    directory,
    client: getOsState(simulation, host).client ?? getEngineVersion(simulation, host) ?? '',
  })
}

const rejectInvalidComposeFiles = (problems: readonly ComposeProblem[]): Exit =>
  exit(1, '', problems.map(({ message }) => `${message}\n`).join(''))

function simulateReleaseCommand(call: Call): Exit {
  const [{ swarm, simulation }, reading] = [call, readDeployedComposeFiles(call)]
  if ('problems' in reading) return rejectInvalidComposeFiles(reading.problems)
  const [name, run = '', index = '', service, command] = call.args
  const stack = ensureStackState(swarm, name)
  const images = reading.stack.services.map(({ spec }) => spec.TaskTemplate.ContainerSpec.Image)
  const fails = images.some(image => getImages(simulation)[image] === 'failing command')
  const record = { text: `${service}: ${command}`, run, createdMs: simulation.clockMs }
  const { failure } = runBeforeReleaseCommandOnce(stack, index, record, fails)
  if (failure === undefined) return exit(0)
  const text = `the command of service ${service} ${failure}`
  recordReleaseOutcome(stack, 'failed', { ...record, text })
  return exit(1, '', `runbook: ${text}. Nothing was released\n`)
}

function refuseMissingNetwork({ swarm, args, simulation }: Call, { networks }: Stack): Exit | undefined {
  const present = [...BUILT_IN_NETWORKS, ...listNetworks(swarm).map(({ Name }) => Name)]
  const missing = networks.find(({ name, external }) => external && !present.includes(name))
  if (!missing || simulation.shared['knowsAllNetworks'] !== true) return undefined
  const text = `network "${missing.name}" is declared as external, but could not be found. You need to create a swarm-scoped network before the stack is deployed`
  recordFailedRelease(readStackState(swarm, args.at(-1)), text, simulation)
  return exit(1, `${text}\n`)
}

function simulateStackDeploy(call: Call): Exit {
  const [{ swarm, args, simulation }, reading] = [call, readDeployedComposeFiles(call)]
  if ('problems' in reading) return rejectInvalidComposeFiles(reading.problems)
  const refusal = refuseMissingNetwork(call, reading.stack)
  if (refusal) return refusal
  const specs = reading.stack.services.map(({ spec }) => {
    const { Image } = spec.TaskTemplate.ContainerSpec
    const imageDigest = findImageDigest(simulation, Image)
    return imageDigest ? changeContainer(spec, { Image: `${Image}@${imageDigest}` }) : spec
  })
  const stack = ensureStackState(swarm, args.at(-1))
  for (const network of reading.stack.networks)
    if (!network.external) (stack.networks ??= {})[network.name] ??= network.wanted
  updateServices(stack, specs, args.includes('--prune'), simulation)
  return exit(0)
}

function updateServices(
  stack: SimulatedStack,
  specs: readonly ServiceSpec[],
  isPruning: boolean,
  simulation: Simulation,
): void {
  const updated = specs.map(spec => {
    const old = stack.services[spec.Name]
    const createdMs = old ? (old.createdMs ?? 0) : simulation.clockMs
    return [
      spec.Name,
      { ...updateService(old, spec, simulation), createdMs, ...(old?.firstOn && { firstOn: old.firstOn }) },
    ] as const
  })
  stack.services = { ...(!isPruning && stack.services), ...Object.fromEntries(updated) }
  stack.deployedMs = simulation.clockMs
}

/**
 * Simulates a drill's test request to a URL. It needs the services on the URL's port, and the data services of their stack.
 * If no service publishes the port, we assume a reverse proxy and check all services with published ports.
 */
export function simulateUrlCanary(simulation: Simulation, url: string): Exit {
  const { hostname, port, protocol } = new URL(url)
  // If a backup was restored on spare hosts, ignore their swarm: this client cannot reach those hosts.
  const swarms = Object.values(getSwarms(simulation)).filter(
    ({ nodes }) =>
      !simulation.shared['islands'] ||
      Object.values(nodes).some(({ addr }) => findHostByAddress(simulation, addr)),
  )
  const services = swarms.flatMap(swarm =>
    Object.values(swarm.stacks ?? {}).flatMap(stack => {
      const runs = (service: SimulatedService): boolean =>
        listTasks(service, swarm, simulation).some(task => task.Status.State === 'running')
      const hasData = Object.values(stack.services)
        .filter(
          ({ spec }) =>
            !mayFinish(spec) &&
            spec.TaskTemplate.ContainerSpec.Mounts?.some(
              ({ Source = '' }) => stack.homes?.[Source] ?? swarm.homes?.[Source],
            ),
        )
        .every(runs)
      return Object.values(stack.services).map(service => ({
        ports: service.spec.EndpointSpec?.Ports?.map(({ PublishedPort }) => PublishedPort) ?? [],
        runs: hasData && runs(service),
      }))
    }),
  )
  const exact = services.filter(({ ports }) =>
    ports.includes(Number(port || (protocol === 'https:' ? 443 : 80))),
  )
  const asked = exact.length > 0 ? exact : services.filter(({ ports }) => ports.length > 0)
  const isAsked = (addr: string): boolean => leadToSameMachine(simulation, addr, hostname)
  const isHostDown = swarms
    .flatMap(swarm => Object.values(swarm.nodes))
    .some(node => (node.hostname === hostname || isAsked(node.addr)) && !isNodeUp(simulation, node))
  return !isHostDown && asked.every(({ runs }) => runs)
    ? exit(0)
    : exit(7, '', `curl: (7) Failed to connect to ${hostname}: Connection refused\n`)
}
