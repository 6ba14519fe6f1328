// Describes the differences between two specs of a service. The environment, labels, commands and options may hold passwords. So
// values are printed only for the fields that `listMembers` explicitly formats.
import { toTexts } from './service.ts'
import { isSameJson, type Resources, type ServiceSpec, type Texts, type UpdateConfig } from './spec.ts'

export interface Change {
  /** The setting that changes, such as `image`, `replicas`, `environment` or `ports`. */
  readonly name: string
  /** A description of the change, such as `1 → 3`, `adds 8080:80` or `changes DEBUG`. */
  readonly text: string
}

/**
 * One field of a service spec. Its `value` is compared, but never printed.
 * What may be printed is in `text` (a single value), `items` (a list) or `names` (a map whose keys are shown).
 */
interface Member {
  readonly value: unknown
  readonly text?: string
  readonly items?: readonly string[]
  readonly names?: Texts
}

/**
 * Maps fields of the Engine API's `ContainerSpec` to their names in a Compose file. The values of these fields are never printed.
 */
const CONTAINER_WORDS: Texts = {
  Command: 'entrypoint',
  Args: 'command',
  Dir: 'working_dir',
  OpenStdin: 'stdin_open',
  Hosts: 'extra_hosts',
  DNSConfig: 'dns',
  CapabilityAdd: 'cap_add',
  CapabilityDrop: 'cap_drop',
}

export function describeChanges(before: ServiceSpec, after: ServiceSpec): Change[] {
  if (isSameJson(before, after)) return []
  const [oldFields, newFields] = [listMembers(before), listMembers(after)]
  return Object.keys({ ...newFields, ...oldFields }).flatMap(name => {
    const from = oldFields[name] ?? { value: undefined }
    const to = newFields[name] ?? { value: undefined }
    return isSameJson(from.value, to.value) ? [] : [{ name, text: describeChange(from, to) }]
  })
}

function describeChange(from: Member, to: Member): string {
  if (from.text !== to.text) return `${from.text || 'none'} → ${to.text || 'none'}`
  const listItems = ({ items = [], names }: Member) => (names ? Object.keys(names) : items)
  const [old, next] = [listItems(from), listItems(to)]
  const itemsByVerb = {
    adds: next.filter(item => !old.includes(item)),
    changes: next.filter(item => old.includes(item) && from.names?.[item] !== to.names?.[item]),
    removes: old.filter(item => !next.includes(item)),
  }
  const nonEmpty = Object.entries(itemsByVerb).filter(([, items]) => items.length > 0)
  if (nonEmpty.length > 0) return nonEmpty.map(([verb, items]) => `${verb} ${items.join(', ')}`).join('; ')
  if (old.join() !== next.join()) return 'in another order'
  if (from.value === undefined) return 'is set'
  return to.value === undefined ? 'is removed' : 'changes'
}

function listMembers(spec: ServiceSpec): { readonly [name: string]: Member } {
  const { ContainerSpec, Resources = {}, Placement, Networks, RestartPolicy, LogDriver } = spec.TaskTemplate
  const { Image, Env, Labels, Mounts, Secrets, Configs, ...others } = ContainerSpec
  const { Mode: endpointMode, Ports } = spec.EndpointSpec ?? {}
  const replicas = spec.Mode.Replicated?.Replicas ?? spec.Mode.ReplicatedJob?.TotalCompletions
  const mode = toWords(Object.keys(spec.Mode).join()).replace('_', '-')
  const asText = (value: unknown, text: string | undefined): Member => ({ value, text: text ?? '' })
  const asItems = <Item>(value: readonly Item[] | undefined, format: (item: Item) => string): Member => ({
    value,
    items: value?.map(format) ?? [],
  })
  return {
    image: asText(Image, Image),
    mode: asText(mode, mode),
    replicas: asText(replicas && spec.Mode, replicas?.toString()),
    environment: { value: Env, names: toTexts(Env) },
    ports: asItems(Ports, ({ PublishedPort, TargetPort = 0, Protocol, PublishMode }) =>
      [
        PublishedPort && `${PublishedPort}:`,
        TargetPort,
        Protocol !== 'tcp' && `/${Protocol}`,
        PublishMode === 'host' && ' on the host',
      ]
        .filter(Boolean)
        .join(''),
    ),
    mounts: asItems(Mounts, ({ Source, Target, ReadOnly }) =>
      [Source, Target, ReadOnly && 'ro'].filter(Boolean).join(':'),
    ),
    limits: asText(Resources.Limits, formatResources(Resources.Limits)),
    reservations: asText(Resources.Reservations, formatResources(Resources.Reservations)),
    secrets: asItems(Secrets, one => one.SecretName),
    configs: asItems(Configs, one => one.ConfigName),
    networks: asItems(Networks, one => one.Target),
    placement: {
      value: Placement,
      items: [
        ...(Placement?.Constraints ?? []),
        ...(Placement?.Preferences ?? []).map(({ Spread }) => `spread over ${Spread.SpreadDescriptor ?? ''}`),
        ...(Placement?.MaxReplicas ? [`at most ${Placement.MaxReplicas} per node`] : []),
      ],
    },
    labels: { value: Labels, names: Labels ?? {} },
    'service labels': { value: spec.Labels, names: spec.Labels ?? {} },
    endpoint_mode: asText(endpointMode, endpointMode),
    update_config: asText(spec.UpdateConfig, formatUpdate(spec.UpdateConfig)),
    rollback_config: asText(spec.RollbackConfig, formatUpdate(spec.RollbackConfig)),
    restart_policy: { value: RestartPolicy },
    logging: { value: LogDriver },
    ...Object.fromEntries(
      Object.entries(others).map(([key, value]) => [CONTAINER_WORDS[key] ?? toWords(key), { value }]),
    ),
  }
}

const toWords = (key: string): string => key.replace(/([a-z])([A-Z])/g, '$1_$2').toLowerCase()

function formatResources({ NanoCPUs, MemoryBytes, Pids }: Resources = {}): string {
  const memory = MemoryBytes && `${+(MemoryBytes / 1024 ** 2).toFixed(2)} MiB`
  return [NanoCPUs && `${NanoCPUs / 1e9} CPUs`, memory, Pids && `${Pids} processes`]
    .filter(Boolean)
    .join(', ')
}

function formatUpdate(update: UpdateConfig | undefined): string {
  if (update === undefined) return ''
  const { Parallelism, Delay, Order, FailureAction = '' } = update
  const pace = Parallelism ? `${Parallelism} at a time` : 'all at once'
  return [pace, Delay && `${Delay / 1e9} s apart`, Order, `${FailureAction} on failure`]
    .filter(Boolean)
    .join(', ')
}
