// Saves services, networks and configs in a backup, and recreates them in another swarm. Their specs may hold passwords, so they
// are stored inside the backup's papers.tar archive.
import { embedScript } from '../../embed/script.ts'
import { NOT_BACK } from '../../findings/restore.ts'
import { scriptCommand } from '../../os/scriptCall.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { HostName, Op } from '../../plan/step.ts'
import { listFittingNodes } from '../stacks/compose/placement.ts'
import { readNetworkSettings } from '../stacks/compose/network.ts'
import type { ServiceSpec } from '../stacks/compose/spec.ts'
import { stackScriptOp } from '../stacks/deployOps.ts'
import { withPin } from '../stacks/pin.ts'
import { STACK_CONSTANTS } from '../stacks/scripts.ts'
import { applyPatch, formatSpec, parseExactly } from '../stacks/specPatch.ts'
import { type ListedNetwork, listObjectsScript, parseObjectListing, splitObject } from './listing.ts'

export const SAVED_OBJECTS_FILE = 'swarm-objects.txt'

const saveScript = embedScript('products/swarmObjects/save.sh', STACK_CONSTANTS)
const createScript = embedScript('products/swarmObjects/create.sh', { ...STACK_CONSTANTS, NOT_BACK })

/**
 * Lists the objects in the swarm, and then prints the saved definitions that are needed to recreate one object.
 * Arguments: the backup archive, and the object, such as `service web`.
 */
const readScript = `${listObjectsScript}
tar -xOf "$1" ${SAVED_OBJECTS_FILE} | grep -e "^$2 " -e '^all networks '`

export function buildSaveObjectsOp(folder: string, objects: readonly string[]): Op {
  return stackScriptOp(saveScript, 'save', [`${folder}/${SAVED_OBJECTS_FILE}`, ...objects])
}

type Listing = NonNullable<ReturnType<typeof parseObjectListing>>
type RequestArgs = { readonly archive: string; readonly object: string; readonly pin?: HostName }

interface SavedNetwork extends ListedNetwork {
  readonly EnableIPv6?: boolean
  readonly ConfigFrom?: { readonly Network?: string }
}

function requestNetwork(network: SavedNetwork): string {
  const { Name, Driver, Internal, Attachable, EnableIPv6, Labels, IPAM, ConfigFrom } = network
  const common = { Name, Driver, Scope: 'swarm', Attachable, Labels }
  const settings = { Internal, EnableIPv6, IPAM, Options: readNetworkSettings(network).driver_opts }
  return JSON.stringify({ ...common, ...(ConfigFrom?.Network ? { ConfigFrom } : settings) })
}

/**
 * Adapts a saved service spec to this swarm, in which secrets, configs and networks have different ids. Returns the spec as JSON,
 * or a message that says why the service cannot run here.
 */
function requestService(
  saved: ServiceSpec,
  oldNetworks: readonly ListedNetwork[],
  { networks, stored, nodes }: Listing,
  pin: HostName | undefined,
): string {
  const lacking: string[] = []
  const findId = (object: string): string => {
    const id = stored.find(one => one.object === object)?.id
    if (id === undefined) lacking.push(object)
    return id ?? ''
  }
  const nameNetwork = (attachment: { readonly Target: string }) => {
    const name = oldNetworks.find(({ Id }) => Id === attachment.Target)?.Name ?? attachment.Target
    if (!networks.some(({ Name }) => Name === name)) lacking.push(`network ${name}`)
    return { ...attachment, Target: name }
  }
  const { ContainerSpec, Networks } = saved.TaskTemplate
  const patch = {
    ContainerSpec: {
      Secrets: ContainerSpec.Secrets?.map(one => ({ ...one, SecretID: findId(`secret ${one.SecretName}`) })),
      Configs: ContainerSpec.Configs?.map(one => ({ ...one, ConfigID: findId(`config ${one.ConfigName}`) })),
    },
    Networks: Networks?.map(nameNetwork),
  }
  const spec = withPin(applyPatch(saved, { TaskTemplate: patch }), pin)
  if (lacking.length > 0) return `the swarm has no ${lacking.join(', ')}`
  return listFittingNodes(spec, nodes).length > 0 ? formatSpec(spec) : 'no node meets its constraints'
}

export const objectRequestFact: Fact<{ readonly text: string }> = {
  name: 'swarm.objectRequest',
  about:
    "The request that a script sends to create a service, network or config from a backup's archive, args {archive, object, pin}: null on a host that is not a manager, or {text}. The text is empty if the object exists, and gives the reason if the object cannot be created. It is read just before the script runs, and never stored.",
  scope: 'cluster',
  volatile: true,
  probe(args) {
    const { archive, object } = args as RequestArgs
    return scriptCommand(readScript, 'runbook-stack-saved', [archive, object])
  },
  parse(exit, args) {
    const listing = parseObjectListing(exit)
    if (!listing) return listing
    const { object, pin } = args as RequestArgs
    const { kind } = splitObject(object)
    const present = [
      ...listing.services.map(({ Name }) => `service ${Name}`),
      ...listing.networks.map(({ Name }) => `network ${Name}`),
      ...listing.stored.map(one => one.object),
    ]
    if (present.includes(object)) return { text: '' }
    const readSaved = (title: string): unknown => {
      const line = exit.stdout
        .split('\n')
        .find(one => /^[{[]/.test(one.slice(title.length + 1)) && one.startsWith(`${title} `))
      return line === undefined ? undefined : parseExactly(line.slice(title.length + 1))
    }
    const saved = readSaved(object) as (SavedNetwork & { readonly Spec?: ServiceSpec }) | undefined
    if (kind === 'network' && saved?.Name) return { text: requestNetwork(saved) }
    if (!saved?.Spec) return { text: 'the backup does not have its spec' }
    if (kind === 'config') return { text: JSON.stringify(saved.Spec) }
    const oldNetworks = [readSaved('all networks') ?? []].flat(2) as ListedNetwork[]
    return { text: requestService(saved.Spec, oldNetworks, listing, pin) }
  },
}

export function buildCreateObjectOp(manager: HostName, args: RequestArgs): Op {
  const { kind, name } = splitObject(args.object)
  const stdin = { fact: factQuery(objectRequestFact, manager, args), pick: 'text' }
  return stackScriptOp(createScript, 'create', [kind, name], { stdin })
}
