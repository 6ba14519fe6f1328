// Compares a stack's running services with the specs of an earlier release, which are saved in a swarm config.
import { scriptCommand } from '../../os/scriptCall.ts'
import { getProperty, parseJson } from '../../os/text.ts'
import { canonicalJson } from '../../plan/canonical.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { HostName, Json } from '../../plan/step.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import { hasMessage } from '../dockerMessages.ts'
import { changeReplicas, type ComparableService, toComparableService } from './comparable.ts'
import { compareValues } from './compose/service.ts'
import type { ServiceSpec, Texts } from './compose/spec.ts'
import { parseApiLines, readNetworkNames } from './liveStack.ts'
import { type ApiConfig, splitSavedSpecs, unzipConfigData } from './releases.ts'
import { retainedReleaseScript } from './scripts.ts'

type Services = { readonly [name: string]: ComparableService }
type RetainedReleaseArgs = {
  readonly stack: string
  readonly release: number
  readonly scaled: readonly string[]
}

type RetainedRelease = Json & {
  readonly kept: Services
  readonly live: Services
  readonly isDeployed: boolean
  /**
   * The networks, secrets and configs that the earlier release needs, but that no longer exist, such as `secret db_password_v1`.
   */
  readonly gone: readonly string[]
}

export const retainedReleaseFact: Fact<RetainedRelease> = {
  name: 'stack.keptRelease',
  about:
    "The services of an earlier release and the running services, args {stack, release, scaled}: null if the swarm no longer stores that release's specs, or {kept, live, isDeployed, gone}. Possible passwords are replaced by numbers, and the replica counts of the `scaled` services by 1. gone: the networks, secrets and configs that no longer exist.",
  scope: 'cluster',
  probe(args) {
    const { stack, release } = args as RetainedReleaseArgs
    return scriptCommand(retainedReleaseScript, 'runbook-stack-kept', [stack, String(release)])
  },
  parse(exit, args, _masked, report) {
    const answers = parseApiLines(exit, 2)
    if (!answers) return answers
    const [services = [], networks = []] = answers
    const lines = exit.stdout.split('\n')
    // Skip the first four lines of the script's output, which hold the services and the networks.
    const [recordLine = '', ...objectLines] = lines.slice(4)
    const record = parseJson(recordLine)
    if (getProperty(record, 'Spec') === undefined)
      return hasMessage('noConfig', recordLine) ? null : undefined
    const config = record as unknown as ApiConfig
    const specLines = splitSavedSpecs(unzipConfigData(config, report), `config ${config.Spec.Name}`, report)
    const specs = specLines.map(parseJson) as unknown as ServiceSpec[]
    const networkNames = readNetworkNames(networks, lines)
    const toComparable = createComparableConverter(args as RetainedReleaseArgs, networkNames)
    const kept = toComparable(specs)
    const live = toComparable(services.map(service => getProperty(service, 'Spec') as unknown as ServiceSpec))
    const secretAndConfigIds = objectLines.flatMap(line => line.split(' '))
    const existingIds = new Set([...Object.keys(networkNames), ...secretAndConfigIds])
    const missing = specs.flatMap(listNeededObjects).filter(({ id }) => !existingIds.has(id))
    const gone = missing.map(({ title }) => title)
    const isDeployed = canonicalJson(kept) === canonicalJson(live)
    return { kept, live, isDeployed, gone: [...new Set(gone)].sort() } as unknown as RetainedRelease
  },
}

/**
 * Returns a function that hides the secrets in specs, but keeps the specs comparable.
 * Each possibly secret value becomes a number such as `#3`. A hash would let a weak password be guessed.
 */
function createComparableConverter({ stack, scaled: autoscaled }: RetainedReleaseArgs, networkNames: Texts) {
  const numbersOfSecrets = new Map<string, string>()
  const hideBehindNumber = (value: unknown): string =>
    numbersOfSecrets.getOrInsertComputed(canonicalJson([value]), () => `#${numbersOfSecrets.size}`)
  const toEntry = (spec: ServiceSpec) => {
    const name = spec.Name.replace(`${stack}_`, '')
    const specIgnoringAutoscaler = autoscaled.includes(name) ? changeReplicas(spec, 1) : spec
    return [name, toComparableService(specIgnoringAutoscaler, hideBehindNumber, networkNames)] as const
  }
  return (specs: readonly ServiceSpec[]): Services =>
    Object.fromEntries(specs.toSorted((a, b) => compareValues(a.Name, b.Name)).map(toEntry))
}

function listNeededObjects({ Name, TaskTemplate: { ContainerSpec, Networks = [] } }: ServiceSpec) {
  const { Secrets = [], Configs = [] } = ContainerSpec
  return [
    ...Secrets.map(one => ({ id: one.SecretID ?? one.SecretName, title: `secret ${one.SecretName}` })),
    ...Configs.map(one => ({ id: one.ConfigID ?? one.ConfigName, title: `config ${one.ConfigName}` })),
    ...Networks.map(({ Target }) => ({ id: Target, title: `a network of ${Name}` })),
  ]
}

export function retainedReleaseQuery({ name, keep }: StackSpec, release: number, manager: HostName) {
  return factQuery(retainedReleaseFact, manager, { stack: name, release, scaled: keep?.replicas ?? [] })
}
