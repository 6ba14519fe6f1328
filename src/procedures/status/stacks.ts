import type { ClientEndpoint, Problem, Service } from '../../compile/endpoint.ts'
import type { StatusRow } from '../../compile/product.ts'
import { listBackupRecordQueries } from '../../diagnosis/backupFreshness.ts'
import { diagnoseHost } from '../../diagnosis/hosts.ts'
import { diagnoseSwarm } from '../../diagnosis/swarm.ts'
import { getOwn } from '../../plan/collections.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { mayFinish } from '../../products/stacks/judge.ts'
import { countServingTasks, describeProgress } from '../../products/stacks/tasks.ts'
import { checkTemporaryConstraints } from '../apply/stacks/findings.ts'
import {
  observeStacks,
  type ServiceObservation,
  observeStack,
  pickStackManager,
} from '../apply/stacks/observation.ts'
import { compareLiveServicesWithWanted } from '../apply/stacks/returning.ts'
import { listServicesAheadOfData, formatCommandLine } from '../apply/stacks/beforeRelease.ts'
import { buildServedCheck } from '../../products/stacks/request.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import { listDatabases } from '../../products/volumes/declared.ts'
import { nameStackCertificate } from './certificates.ts'

/**
 * Lists the images that a restore has rolled back, as `IMAGE of SERVICE`, so that the user can deploy them again.
 * An entry disappears once the service has moved on from the restored image.
 */
export function listReleasesToRedeploy(topology: Topology, facts: Facts): readonly string[] {
  const backupRecords = listBackupRecordQueries(topology).flatMap(query => lookUpAnswer(query, facts) ?? [])
  const revertsByRestore = backupRecords.flatMap(({ lostReleases = [] }) => lostReleases)
  if (revertsByRestore.length === 0) return []
  return observeStacks(topology, facts).flatMap(({ spec: stack, services, releases }) =>
    services.flatMap(({ name, before: liveService }) => {
      const revert = revertsByRestore.find(({ service }) => service === `${stack.name}_${name}`)
      if (!revert) return []
      const { service, lost: newerImage, restored: olderImage } = revert
      const stillRunsOlderImage = olderImage === (liveService?.spec.TaskTemplate.ContainerSpec.Image ?? '')
      const wasRedeployed = releases?.some(({ images }) => getOwn(images, name)?.split('@')[0] === newerImage)
      return stillRunsOlderImage && !wasRedeployed ? `${newerImage} of ${service}` : []
    }),
  )
}

/** Lists the commands, such as database migrations, that must run again after a restore. */
export function listDueCommands(topology: Topology, facts: Facts) {
  return (topology.stacks ?? []).flatMap(spec =>
    listServicesAheadOfData(spec, observeStack(topology, facts, spec).releases).map(name => ({
      service: `${spec.name}_${name}`,
      command: formatCommandLine(spec.beforeRelease?.[name] ?? ''),
    })),
  )
}

/**
 * Returns a status row for each stack service.
 * A service whose tasks are running is healthy, even if it differs from the playbook.
 */
export function buildStackStatusRows(topology: Topology, facts: Facts): readonly StatusRow[] {
  const dueCommands = listDueCommands(topology, facts)
  return (topology.stacks ?? []).flatMap(spec => {
    const { live, services } = compareLiveServicesWithWanted(topology, facts, spec)
    return services.map(({ name, difference, progress }): StatusRow => {
      const item = `service ${spec.name}_${name}`
      if (live !== undefined && difference === undefined)
        return { item, state: 'absent', detail: 'not deployed' }
      if (!difference || !progress) return { item, state: 'unknown', detail: 'could not tell' }
      const changes = difference.changes.map(change => change.name).join(', ')
      const detail = describeProgress(progress) + (changes && `; differs in ${changes}`)
      const due = dueCommands.find(({ service }) => service === `${spec.name}_${name}`)
      if (due)
        return {
          item,
          state: 'degraded',
          detail: `${detail}; \`${due.command}\` must run again after a restore`,
        }
      return { item, state: progress.ready ? 'ok' : 'degraded', detail }
    })
  })
}

function isServiceDown({ wanted: declared, progress, difference }: ServiceObservation): boolean {
  if (mayFinish(declared.spec)) return false
  const isDeployed = difference !== undefined
  if (!isDeployed) return true
  if (!progress || countServingTasks(progress) !== 0) return false
  const swarmExpectsTasks = progress.wanted > 0
  // A service with 0 replicas is down if the playbook wants more. That does not apply if an autoscaler sets the number.
  const playbookExpectsTasks = (declared.spec.Mode.Replicated?.Replicas ?? 0) > 0
  const differsFromPlaybook = difference.changes.length > 0
  return swarmExpectsTasks || (playbookExpectsTasks && differsFromPlaybook)
}

function lookUpClientResult(topology: Topology, facts: Facts, spec: StackSpec) {
  const check = buildServedCheck(spec, pickStackManager(topology, facts))
  return check && lookUpAnswer(check, facts)
}

function judgeByClient(
  topology: Topology,
  facts: Facts,
  spec: StackSpec,
): Pick<Service, 'state'> & Partial<Service> {
  if (spec.request === undefined) return { state: 'served', client: 'none' }
  const result = lookUpClientResult(topology, facts, spec)
  if (!result) return { state: 'unknown' }
  return result.works
    ? { state: 'served', client: 'works', detail: 'client check passes' }
    : { state: 'down', client: 'fails', detail: 'client check fails' }
}

/** Returns the names of the stacks that fail their `client` check (a test request) although all their tasks are running. */
export function listStacksFailingClients(topology: Topology, facts: Facts): readonly string[] {
  return (topology.stacks ?? [])
    .filter(spec => lookUpClientResult(topology, facts, spec)?.works === false)
    .filter(spec => compareLiveServicesWithWanted(topology, facts, spec).tasks?.ready)
    .map(({ name }) => name)
}

/** Finds a database service that keeps crashing although it matches the playbook. */
export function findCrashingDatabase(topology: Topology, facts: Facts) {
  const crashing = (topology.stacks ?? []).flatMap(spec =>
    compareLiveServicesWithWanted(topology, facts, spec)
      .services.filter(
        ({ progress, difference }) => progress?.state === 'crash-looping' && !difference?.changes.length,
      )
      .map(({ name }) => `${spec.name}_${name}`),
  )
  return listDatabases(topology).find(({ service }) => crashing.includes(service))
}

export function listStackEndpoints(topology: Topology): readonly ClientEndpoint[] {
  return (topology.stacks ?? []).map(spec => ({
    name: `stack ${spec.name}`,
    use: `use stack ${spec.name}`,
    request: spec.request,
    certificate: { item: nameStackCertificate(spec) },
    judge(facts): Service {
      const { live, tasks, services } = compareLiveServicesWithWanted(topology, facts, spec)
      if (!live || !tasks) {
        const mayRun = (host: string): boolean => {
          const { is, engine } = diagnoseHost(facts, host)
          return engine !== 'stopped' && engine !== 'none' && is !== 'empty'
        }
        return topology.docker.hosts.some(mayRun)
          ? { state: 'unknown', detail: 'could not tell' }
          : { state: 'down', detail: 'no swarm node is running' }
      }
      const down = services.filter(isServiceDown).map(({ name }) => name)
      const tags = services.flatMap(({ name }) => {
        const image = getOwn(live, name)?.spec.TaskTemplate.ContainerSpec.Image
        return image === undefined ? [] : `${name} ${/:([^:/@]+)(@.*)?$/.exec(image)?.[1] ?? 'latest'}`
      })
      const up = services.filter(one =>
        mayFinish(one.wanted.spec) ? one.progress?.ready : !isServiceDown(one),
      )
      const observed = {
        detail: `${up.length} of ${services.length} services are running`,
        runs: tags.join(', '),
      }
      if (down.length === 0) return { ...observed, ...judgeByClient(topology, facts, spec) }
      return { ...observed, state: 'down', refused: `use ${down.join(', ')} of stack ${spec.name}` }
    },
  }))
}

export function listStackProblems(topology: Topology, facts: Facts): readonly Problem[] {
  if (diagnoseSwarm(topology, facts).quorum !== 'held') return []
  const unhealthy = buildStackStatusRows(topology, facts).flatMap(({ item, state, detail }) =>
    state === 'degraded' || state === 'absent' ? { text: `${item}: ${detail}` } : [],
  )
  const constrained = observeStacks(topology, facts).flatMap(checkTemporaryConstraints)
  const failedRequests = (topology.stacks ?? []).flatMap(spec => {
    const { why } = lookUpClientResult(topology, facts, spec) ?? {}
    return why === undefined ? [] : { text: `the client check of stack ${spec.name} fails: ${why}` }
  })
  return [...unhealthy, ...failedRequests, ...constrained.map(({ message }) => ({ text: message }))]
}
