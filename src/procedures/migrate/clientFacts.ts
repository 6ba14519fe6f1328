import { embedScript } from '../../embed/script.ts'
import { createScriptProbe } from '../../os/scriptCall.ts'
import { requireStringArg } from '../../os/text.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Fact } from '../../plan/fact.ts'

/** A registry client (address and account) with its numbers of pulls and pushes, counted as requests for manifests. */
export type RegistryClient = {
  readonly address: string
  readonly user: string
  readonly repository: string
  readonly pulls: number
  readonly pushes: number
}

/** A swarm service, or a container of a Kubernetes object, with its image. */
export type Workload = {
  /** The workload's type: 'service' for a swarm service, or a Kubernetes kind in lower case. */
  readonly kind: string
  readonly name: string
  readonly image: string
  readonly namespace?: string
  readonly container?: string
}

/** Splits a script's output into tab-separated rows. Returns undefined if the closing line 'end' is missing. */
function parseRows({ code, stdout }: Exit): readonly (readonly string[])[] | undefined {
  const lines = stdout.split('\n').filter(Boolean)
  return code === 0 && lines.pop() === 'end' ? lines.map(line => line.split('\t')) : undefined
}

const registryLogScript = embedScript('procedures/migrate/registryLog.sh')

export const registryClientsFact: Fact<readonly RegistryClient[]> = {
  name: 'migrate.registryLog',
  about:
    "Successful requests for manifests in the log of a replica's registry, args {id, seconds}: [{address, user, repository, pulls, pushes}].",
  scope: 'host',
  volatile: true,
  probe: args => ({
    argv: [
      ...['sh', '-c', registryLogScript, 'runbook-migrate-registry-log'],
      ...[`dtr-registry-${requireStringArg(args, 'id')}`, requireStringArg(args, 'seconds')],
    ],
  }),
  parse: exit =>
    parseRows(exit)?.map(([address = '', user = '', repository = '', pulls, pushes]) => ({
      ...{ address, user, repository },
      ...{ pulls: Number(pulls), pushes: Number(pushes) },
    })),
}

/** Script that counts connections to DTR by client address in HAProxy's log of the last $1 seconds. */
const balancerLogScript = `{ journalctl --quiet --no-pager --output cat --identifier haproxy --since "-$1s" && echo runbook-log-complete; } | awk '
$0 == "runbook-log-complete" { complete = 1 }
$3 == "dtr_https_in" { sub(/:[0-9]+$/, "", $1); count[$1]++ }
END { for (address in count) print address "\\t" count[address]; if (complete) print "end" }'`

export const balancerClientsFact: Fact<{ readonly [address: string]: number }> = {
  name: 'migrate.balancerLog',
  about: "Connections to DTR's port in the journal of HAProxy, args {seconds}: {address: count}.",
  scope: 'host',
  volatile: true,
  probe: createScriptProbe(balancerLogScript, 'runbook-migrate-balancer-log', ['seconds']),
  parse(exit) {
    const rows = parseRows(exit)
    return rows && Object.fromEntries(rows.map(([address = '', count]) => [address, Number(count)]))
  },
}

export const SERVICE_IMAGE = '{{.Spec.TaskTemplate.ContainerSpec.Image}}'

const servicesScript = `ids=$(docker service ls --quiet) || exit
[ -z "$ids" ] || docker service inspect --format '{{.Spec.Name}}{{"\\t"}}${SERVICE_IMAGE}' $ids || exit
echo end`

export const servicesFact: Fact<readonly Workload[]> = {
  name: 'migrate.services',
  about: 'All swarm services with their images: [{kind, name, image}].',
  scope: 'cluster',
  probe: () => ({ argv: ['sh', '-c', servicesScript, 'runbook-migrate-services'] }),
  parse: exit => parseRows(exit)?.map(([name = '', image = '']) => ({ kind: 'service', name, image })),
}

const KUBERNETES_COLUMNS = [
  ...['.kind', '.metadata.namespace', '.metadata.name', '.metadata.ownerReferences[*].kind'],
  ...['containers', 'initContainers'].flatMap(list => [`.spec..${list}[*].name`, `.spec..${list}[*].image`]),
]
const KUBERNETES_KINDS = [
  'Deployment',
  'StatefulSet',
  'DaemonSet',
  'ReplicaSet',
  'ReplicationController',
  'CronJob',
  'Job',
  'Pod',
]

const kubernetesScript = `command -v kubectl >/dev/null || { echo none; exit; }
kubectl get ${KUBERNETES_KINDS.join(',').toLowerCase()} --all-namespaces --request-timeout 20s \\
  --output 'jsonpath={range .items[*]}${KUBERNETES_COLUMNS.map(column => `{${column}}`).join('{"\\t"}')}{"\\n"}{end}' && echo end`

export const kubernetesFact: Fact<readonly Workload[]> = {
  name: 'migrate.kubernetes',
  about:
    'Containers of Kubernetes objects, without those that another listed object owns: [{kind, namespace, name, container, image}]; null without kubectl.',
  scope: 'cluster',
  probe: () => ({ argv: ['sh', '-c', kubernetesScript, 'runbook-migrate-kubernetes'] }),
  parse(exit) {
    if (exit.code === 0 && exit.stdout === 'none\n') return null
    return parseRows(exit)?.flatMap(([kind = '', namespace = '', name = '', owners = '', ...lists]) => {
      if (owners.split(' ').some(owner => KUBERNETES_KINDS.includes(owner))) return []
      const [names = '', imageNames = '', initNames = '', initImageNames = ''] = lists
      const containers = `${names} ${initNames}`.split(' ').filter(Boolean)
      const images = `${imageNames} ${initImageNames}`.split(' ').filter(Boolean)
      return containers.map((container, i) => ({
        kind: kind.toLowerCase(),
        namespace,
        name,
        container,
        image: images[i] ?? '',
      }))
    })
  },
}
