// Simulates the scripts that list, back up and recreate a swarm's services, networks and configs, including objects
// that runbook did not create.
import { exit } from '../os/exit.ts'
import type { Exit } from '../plan/exit.ts'
import { NOT_BACK } from '../findings/restore.ts'
import type { ListedNetwork } from '../products/swarmObjects/listing.ts'
import { STACK_LABEL } from '../products/stacks/compose/spec.ts'
import { SAVED_OBJECTS_FILE } from '../products/swarmObjects/saved.ts'
import type { SimulatedHost, Simulation } from '../simulator/simulation.ts'
import { applyServiceRequests, findService } from './serviceRequests.ts'
import { formatNetworks, formatNodes, formatServices, listNetworks } from './stackQueries.ts'
import type { SimulatedSwarm } from './state/docker.ts'
import { unpackTextTar } from './state/textTar.ts'

/** Lists the swarm's objects. In the simulation, the id of a config or secret is the same as its name. */
function listObjectLines(swarm: SimulatedSwarm): readonly string[] {
  const { configs, secrets = [], stacks = {} } = swarm
  const format = (object: string, labels = ''): string =>
    `${object} ${object.split(' ')[1] ?? ''} "${labels}"`
  return [
    ...[formatServices(Object.values(stacks)), formatNetworks(swarm), formatNodes(swarm)],
    ...Object.keys(configs).map(name => format(`config ${name}`)),
    ...secrets.map(name => format(`secret ${name}`)),
    ...Object.entries(stacks).flatMap(([stack, { objects }]) =>
      Object.keys(objects).map(object => format(object, `${STACK_LABEL}=${stack}`)),
    ),
  ]
}

function formatSavedObjects(swarm: SimulatedSwarm, objects: readonly string[]): string {
  const inspect = (object: string) => {
    const [kind, Name = ''] = object.split(' ')
    if (kind === 'service') return { Spec: findService(swarm, Name)?.spec }
    if (kind === 'network') return listNetworks(swarm).find(network => network.Name === Name) ?? {}
    return { Spec: { Name, Data: Buffer.from(swarm.configs[Name] ?? '').toString('base64') } }
  }
  const lines = objects.map(object => `${object} ${JSON.stringify(inspect(object))}\n`)
  return `${lines.join('')}all networks [${formatNetworks(swarm)}]\n`
}

function listSavedLines(archive: string, object: string): readonly string[] {
  const lines = unpackTextTar(archive)?.[SAVED_OBJECTS_FILE]?.split('\n') ?? []
  return lines.filter(line => line.startsWith(`${object} `) || line.startsWith('all networks '))
}

function createObject(
  [kind, name = '']: readonly string[],
  text: string,
  swarm: SimulatedSwarm,
  simulation: Simulation,
): Exit {
  if (text === '') return exit(0)
  if (!text.startsWith('{'))
    return exit(0, '', `warning[${NOT_BACK}] ${kind} ${name} was not created: ${text}\n`)
  if (kind === 'service') return applyServiceRequests(`create ${name} - ${text}\n`, swarm, simulation)
  const spec = JSON.parse(text) as ListedNetwork & { readonly Data?: string }
  if (kind === 'network') (swarm.sharedNetworks ??= {})[name] = spec
  else swarm.configs[name] = Buffer.from(spec.Data ?? '', 'base64').toString()
  return exit(0)
}

interface Call {
  readonly args: readonly string[]
  readonly stdin?: string | undefined
  readonly files: SimulatedHost['files']
  readonly swarm: SimulatedSwarm
  readonly simulation: Simulation
}

const printLines = (lines: readonly string[]): Exit => exit(0, `${lines.join('\n')}\n`)

export const swarmObjectScripts: { readonly [name: string]: (call: Call) => Exit } = {
  objects: ({ swarm }) => printLines(listObjectLines(swarm)),
  save: ({ swarm, files, args: [path = '', ...objects] }) => {
    files[path] = { content: formatSavedObjects(swarm, objects), mode: '0600' }
    return exit(0)
  },
  saved: ({ swarm, files, args: [archive = '', object = ''] }) =>
    printLines([...listObjectLines(swarm), ...listSavedLines(files[archive]?.content ?? '', object)]),
  create: ({ swarm, simulation, args, stdin = '' }) => createObject(args, stdin, swarm, simulation),
}
