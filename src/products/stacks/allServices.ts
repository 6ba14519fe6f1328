import { scriptCommand } from '../../os/scriptCall.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { type ApiNetwork, type NetworkSettings, readNetworkSettings } from './compose/network.ts'
import { compareValues } from './compose/service.ts'
import { type Mount, type ServiceSpec, STACK_LABEL } from './compose/spec.ts'
import { parseApiLines } from './liveStack.ts'
import { allServicesScript } from './scripts.ts'

type ApiNetworks = readonly (ApiNetwork & {
  readonly Id: string
  readonly Name: string
  readonly Ingress?: boolean
})[]

/** Lists the ports that a service publishes. `port` is such as `80/tcp`. */
export function listPublishedPorts({ EndpointSpec }: ServiceSpec) {
  return (EndpointSpec?.Ports ?? []).flatMap(({ PublishedPort, Protocol, PublishMode }) =>
    PublishedPort ? { port: `${PublishedPort}/${Protocol}`, isOnHost: PublishMode === 'host' } : [],
  )
}

function describeMounts({ TaskTemplate }: ServiceSpec): { readonly mounts?: readonly MountSummary[] } {
  const mounts = (TaskTemplate.ContainerSpec.Mounts ?? []).map(({ Type, Source = '', ReadOnly = false }) => ({
    Type,
    Source,
    ReadOnly,
  }))
  return mounts.length > 0 ? { mounts } : {}
}

type MountSummary = Required<Pick<Mount, 'Type' | 'Source' | 'ReadOnly'>>

const describeService = (spec: ServiceSpec, networks: ApiNetworks) => ({
  name: spec.Name,
  stack: spec.Labels?.[STACK_LABEL] ?? '',
  image: spec.TaskTemplate.ContainerSpec.Image,
  ports: listPublishedPorts(spec),
  ...describeMounts(spec),
  networks: (spec.TaskTemplate.Networks ?? []).flatMap(({ Target }) => {
    const network = networks.find(({ Id }) => Id === Target)
    return network ? { name: network.Name, stack: network.Labels?.[STACK_LABEL] ?? '' } : []
  }),
})

export type SwarmService = ReturnType<typeof describeService>

export const allServicesFact: Fact<readonly SwarmService[]> = {
  name: 'stack.allServices',
  about:
    'Every service of the swarm, read on a manager: [{name, stack, image, ports: [{port, isOnHost}], networks: [{name, stack}], mounts: [{Type, Source, ReadOnly}]}]; null on a host that is not a manager.',
  scope: 'cluster',
  probe: () => scriptCommand(allServicesScript, 'runbook-stack-all', []),
  parse(exit) {
    const answers = parseApiLines(exit, 2)
    if (!answers) return answers
    const [services, networks] = answers as unknown as [readonly { Spec: ServiceSpec }[], ApiNetworks]
    return services
      .map(({ Spec }) => describeService(Spec, networks))
      .sort((a, b) => compareValues(a.name, b.name))
  },
}

export const networksFact: Fact<{ readonly [name: string]: NetworkSettings }> = {
  name: 'swarm.networks',
  subject: () => "the swarm's networks",
  about:
    "The swarm's overlay networks except `ingress`, read on a manager: {name: {driver, internal, attachable, driver_opts, labels, ipam}}; null on a host that is not a manager.",
  scope: 'cluster',
  isSettled: answer => answer !== null,
  probe: () => allServicesFact.probe(undefined),
  parse(exit) {
    const answers = parseApiLines(exit, 2)
    if (!answers) return answers
    const overlays = (answers[1] as unknown as ApiNetworks).filter(
      one => one.Driver === 'overlay' && !one.Ingress,
    )
    return Object.fromEntries(overlays.map(network => [network.Name, readNetworkSettings(network)]))
  },
}

export function networksQuery(manager: HostName) {
  return factQuery(networksFact, manager)
}

export function allServicesQuery(manager: HostName) {
  return factQuery(allServicesFact, manager)
}
