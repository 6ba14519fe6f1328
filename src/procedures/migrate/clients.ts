import { factQuery, lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { quote } from '../../plan/quote.ts'
import type { FactRef } from '../../plan/step.ts'
import type { DtrTopology } from '../../products/dtr/queries.ts'
import { isTagExcludedFromCopy, pairRepositories, type Selection } from '../../products/repositoryNames.ts'
import {
  balancerClientsFact,
  kubernetesFact,
  type RegistryClient,
  registryClientsFact,
  SERVICE_IMAGE,
  servicesFact,
  type Workload,
} from './clientFacts.ts'

export interface ClientSearch {
  readonly sinceSeconds: number
  readonly kubectlHost: string
}

/** The clients and workloads that still use DTR's host name. */
export interface ClientReport {
  readonly requests: readonly RegistryClient[]
  /** The number of connections to DTR per client address, from the load balancers' logs. */
  readonly connections: { readonly [address: string]: number }
  readonly workloads: readonly Workload[]
  /** The logs and workload lists that could not be read, each with the reason. */
  readonly unread: readonly string[]
}

function buildQueriesToFindDtrClients(
  { topology, ucp, dtr }: DtrTopology,
  { sinceSeconds, kubectlHost }: ClientSearch,
) {
  const seconds = String(sinceSeconds)
  const { loadBalancer } = topology
  const balancers = loadBalancer?.kind === 'haproxy' && loadBalancer.dtr ? loadBalancer.hosts : []
  return {
    registries: dtr.replicas.map(({ host, id }) => factQuery(registryClientsFact, host, { id, seconds })),
    balancers: balancers.map(host => factQuery(balancerClientsFact, host, { seconds })),
    services: ucp.managers.map(host => factQuery(servicesFact, host)),
    kubernetes: factQuery(kubernetesFact, kubectlHost),
  }
}

export function listClientQueries(dtrTopology: DtrTopology, search: ClientSearch): readonly FactRef[] {
  return Object.values(buildQueriesToFindDtrClients(dtrTopology, search)).flat()
}

export function buildClientReport(
  dtrTopology: DtrTopology,
  search: ClientSearch,
  facts: Facts,
): ClientReport {
  const queries = buildQueriesToFindDtrClients(dtrTopology, search)
  const unread: string[] = []
  const requests = new Map<string, RegistryClient>()
  for (const query of queries.registries) {
    const rows = lookUpAnswer(query, facts)
    if (!rows) unread.push(`the log of DTR on ${query.host}: \`docker logs\` of its registry failed`)
    for (const row of rows ?? []) {
      const key = `${row.address} ${row.user} ${row.repository}`
      const { pulls = 0, pushes = 0 } = requests.get(key) ?? {}
      requests.set(key, { ...row, pulls: pulls + row.pulls, pushes: pushes + row.pushes })
    }
  }
  const connections: { [address: string]: number } = {}
  if (queries.balancers.length === 0)
    unread.push('the logs of load balancers: runbook reads only the logs of an HAProxy in the playbook')
  for (const query of queries.balancers) {
    const counts = lookUpAnswer(query, facts)
    if (!counts) unread.push(`the log of HAProxy on ${query.host}: \`journalctl\` failed`)
    for (const [address, count] of Object.entries(counts ?? {}))
      connections[address] = (connections[address] ?? 0) + count
  }
  const services = queries.services.map(query => lookUpAnswer(query, facts)).find(Boolean)
  if (!services) unread.push('swarm services: no manager could list them')
  const objects = lookUpAnswer(queries.kubernetes, facts)
  if (!objects)
    unread.push(
      `Kubernetes: ${objects === null ? 'there is no kubectl' : '`kubectl get` failed'} on ${search.kubectlHost}; name a host where it works with --kubectl-on HOST`,
    )
  return {
    requests: [...requests].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, row]) => row),
    connections,
    workloads: [...(services ?? []), ...(objects ?? [])].filter(
      ({ image }) => stripDtrHostFromImage(dtrTopology, image) !== undefined,
    ),
    unread,
  }
}

/** Removes DTR's host name from an image reference. Returns undefined if the image belongs to another registry. */
function stripDtrHostFromImage({ dtr }: DtrTopology, image: string): string | undefined {
  const { host, port } = new URL(dtr.externalUrl)
  const hostPrefix = [`${host}/`, ...(port === '' ? [`${host}:443/`] : [])].find(text =>
    image.startsWith(text),
  )
  return hostPrefix === undefined ? undefined : image.slice(hostPrefix.length)
}

export function describeWorkload({ kind, namespace, name, container }: Workload): string {
  return `${kind} ${namespace === undefined ? '' : `${namespace}/`}${name}${container === undefined ? '' : `, container ${container}`}`
}

export interface ClientTarget {
  readonly host: string
  readonly selection: Selection
  /** The CA certificate as text, or as the path of a file. */
  readonly ca?: { readonly content: string } | { readonly source: string }
}

/** Builds playbook steps that switch each workload to its image in the new registry. `manual` lists those that must be switched by hand. */
export function buildClientSteps(
  dtrTopology: DtrTopology,
  { workloads }: ClientReport,
  { kubectlHost }: ClientSearch,
  { host, selection, ca }: ClientTarget,
): { readonly steps: readonly object[]; readonly manual: readonly string[] } {
  const folder = `/etc/docker/certs.d/${host}`
  const trust = {
    name: `Trust ${host}`,
    hosts: dtrTopology.topology.docker.hosts,
    steps: [
      { name: 'Folder for the certificate', file: { path: folder, state: 'directory', mode: '0755' } },
      { name: 'Certificate', file: { path: `${folder}/ca.crt`, mode: '0644', ...ca } },
    ],
  }
  const steps: object[] = ca ? [trust] : []
  const manual: string[] = []
  for (const workload of workloads) {
    // The pattern is strict, so that an image name cannot inject a `${{ … }}` expression into the generated playbook.
    const [, repository = '', tag, digest = ''] =
      /^([\w./-]+)(?::([\w.-]+))?(@\w+:[0-9a-f]+)?$/.exec(
        stripDtrHostFromImage(dtrTopology, workload.image) ?? '',
      ) ?? []
    const [names] = pairRepositories([repository], selection).pairs
    const name = describeWorkload(workload)
    if (names === undefined || isTagExcludedFromCopy(names, tag ?? 'latest', selection))
      manual.push(`${name}: ${workload.image} is not copied`)
    else if (['job', 'pod'].includes(workload.kind))
      manual.push(`${name}: change the file that it was created from`)
    else {
      const image = `${host}/${names.target}${tag === undefined ? '' : `:${tag}`}${digest}`
      const isService = workload.kind === 'service'
      steps.push({
        name: `Move ${name}`,
        hosts: [isService ? (dtrTopology.ucp.managers[0] ?? '') : kubectlHost],
        risk: 'interrupts',
        command: isService
          ? buildServiceImageUpdateCommand(workload, image)
          : buildKubernetesCommand(workload, image),
      })
    }
  }
  return { steps, manual }
}

const joinCommands = (...commands: readonly (readonly string[])[]): string =>
  commands.map(words => words.map(word => quote(word)).join(' ')).join(' && ')

/** Pulls the image first, so that a missing image fails the command before swarm stops any of the service's tasks. */
function buildServiceImageUpdateCommand({ name, image: oldImage }: Workload, image: string): object {
  const update = 'docker service update --quiet --no-resolve-image --with-registry-auth --image'.split(' ')
  return {
    shell: joinCommands(['docker', 'pull', image], [...update, image, name]),
    goal: { argv: ['docker', 'service', 'inspect', '--format', SERVICE_IMAGE, name], output: image },
    undo: { argv: [...update, oldImage, name] },
  }
}

function buildKubernetesCommand(
  { kind, namespace = '', name, container = '', image: oldImage }: Workload,
  image: string,
): object {
  const kubectl = ['kubectl', '--namespace', namespace]
  const resource = `${kind}/${name}`
  const setImage = (to: string) => [...kubectl, 'set', 'image', resource, `${container}=${to}`]
  const images = ['containers', 'initContainers'].map(
    list => `{.spec..${list}[?(@.name=="${container}")].image}`,
  )
  const hasRollout = ['deployment', 'statefulset', 'daemonset'].includes(kind)
  const awaitRollout = hasRollout ? [[...kubectl, 'rollout', 'status', resource]] : []
  return {
    shell: joinCommands(setImage(image), ...awaitRollout),
    goal: { argv: [...kubectl, 'get', resource, '--output', `jsonpath=${images.join('')}`], output: image },
    undo: { argv: setImage(oldImage) },
  }
}
