// Lists all services, networks, configs and secrets of a swarm. Each is identified by its kind and name, such as `network proxy`.
import { embedScript } from '../../embed/script.ts'
import { scriptCommand } from '../../os/scriptCall.ts'
import { parseJson } from '../../os/text.ts'
import type { Exit } from '../../plan/exit.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { HostName, Json } from '../../plan/step.ts'
import type { ServiceNeeds } from '../backupSets/backupSet.ts'
import { mayHoldData, nameMount } from '../volumes/folders.ts'
import type { ApiNetwork } from '../stacks/compose/network.ts'
import { type ServiceSpec, STACK_LABEL } from '../stacks/compose/spec.ts'
import { isJob } from '../stacks/judge.ts'
import { parseApiLines } from '../stacks/liveStack.ts'
import { listUsableNodes } from '../stacks/nodes.ts'
import { STACK_CONSTANTS } from '../stacks/scripts.ts'

export const listObjectsScript = embedScript('products/swarmObjects/list.sh', STACK_CONSTANTS)

export interface ListedNetwork extends ApiNetwork {
  readonly Id: string
  readonly Name: string
  readonly Scope?: string
  readonly Ingress?: boolean
}

type SwarmObject = { readonly stack: string; readonly needs?: ServiceNeeds }

/**
 * These two patterns match the swarm objects that runbook creates for its own bookkeeping or for temporary use.
 * Such objects are left out of the listing.
 */
const OWN_LABEL = /(^|,)runbook\.(release|volume)=/
const OWN_NAME = /^runbook-(loader|temporary)|_runbook_v\d+$/

function describeNeeds(spec: ServiceSpec): ServiceNeeds {
  const { Mounts = [], Secrets = [] } = spec.TaskTemplate.ContainerSpec
  const local = Mounts.filter(mount => {
    const { Name: driver = 'local', Options } = mount.VolumeOptions?.DriverConfig ?? {}
    return mayHoldData(mount) && (driver === 'local' || driver === '') && Options === undefined
  })
  return {
    volumes: local.map(nameMount),
    secrets: Secrets.map(({ SecretName }) => SecretName),
    hasOneTask: spec.Mode.Replicated !== undefined && (spec.Mode.Replicated.Replicas ?? 1) <= 1,
    runsOnce: isJob(spec) || spec.TaskTemplate.RestartPolicy?.Condition === 'none',
  }
}

/** Decodes the output of `listObjectsScript`. */
export function parseObjectListing(exit: Exit) {
  const answers = parseApiLines(exit, 3)
  if (!answers) return answers
  const [services, networks] = answers as unknown as [{ Spec: ServiceSpec }[], ListedNetwork[]]
  const stored = [...exit.stdout.matchAll(/^(config|secret) (\S+) (\S+) (".*")$/gm)]
  return {
    services: services.map(({ Spec }) => Spec),
    networks,
    nodes: listUsableNodes(answers[2]) ?? [],
    stored: stored.map(([, kind = '', id = '', name = '', labels = '']) => ({
      ...{ object: `${kind} ${name}`, id },
      labels: parseJson(labels) as string,
    })),
  }
}

function parseObjects(exit: Exit): { readonly [object: string]: SwarmObject } | null | undefined {
  const listing = parseObjectListing(exit)
  if (!listing) return listing
  const { services, networks, stored } = listing
  const entries: readonly (readonly [string, SwarmObject])[] = [
    ...services.map(
      spec =>
        [
          `service ${spec.Name}`,
          { stack: spec.Labels?.[STACK_LABEL] ?? '', needs: describeNeeds(spec) },
        ] as const,
    ),
    ...networks
      .filter(({ Driver, Scope, Ingress }) => (Scope === 'swarm' || Driver === 'overlay') && !Ingress)
      .map(({ Name, Labels }) => [`network ${Name}`, { stack: Labels?.[STACK_LABEL] ?? '' }] as const),
    ...stored
      .filter(({ labels }) => !OWN_LABEL.test(labels))
      .map(({ object, labels }) => {
        const label = labels.split(',').find(one => one.startsWith(`${STACK_LABEL}=`))
        return [object, { stack: label?.slice(STACK_LABEL.length + 1) ?? '' }] as const
      }),
  ]
  const others = entries.filter(([object]) => !OWN_NAME.test(splitObject(object).name))
  return Object.fromEntries(others.toSorted(([a], [b]) => (a < b ? -1 : 1)))
}

export function splitObject(object: string) {
  const [kind = '', ...name] = object.split(' ')
  return { kind, name: name.join(' ') }
}

export const swarmObjectsFact: Fact<{ readonly [object: string]: SwarmObject }> = {
  name: 'swarm.objects',
  subject: () => "the swarm's services, networks, configs and secrets",
  about:
    "The swarm's services, networks, configs and secrets, except runbook's own records, read on a manager: {'KIND NAME': {stack, needs}}; null on a host that is not a manager. needs: of a service, {volumes, secrets, hasOneTask, runsOnce}.",
  scope: 'cluster',
  probe: () => scriptCommand(listObjectsScript, 'runbook-stack-objects', []),
  parse: parseObjects,
}

export const swarmObjectsQuery = (manager: HostName) => factQuery(swarmObjectsFact, manager)

/**
 * Returns the objects in `wanted` that the swarm lacks. Older backups list whole stacks, as `stack NAME`. Such a stack counts as
 * present if it has any service.
 */
export function listAbsentObjects(
  wanted: readonly string[],
  present: { readonly [object: string]: SwarmObject },
): readonly string[] {
  const services = Object.values(present).filter(({ needs }) => needs)
  const stacks = services.map(({ stack }) => `stack ${stack}`)
  return wanted.filter(object => !Object.hasOwn(present, object) && !stacks.includes(object))
}

export const absentObjectsFact: Fact<{ readonly json: string }> = {
  name: 'swarm.absentObjects',
  about:
    'Lists the entries of args [`KIND NAME`] that do not exist in the swarm, as {json}. Read on a manager.',
  scope: 'cluster',
  volatile: true,
  probe: () => swarmObjectsFact.probe(undefined),
  parse(exit, args: Json | undefined) {
    const present = parseObjects(exit)
    return present && { json: JSON.stringify(listAbsentObjects(args as readonly string[], present)) }
  },
}
