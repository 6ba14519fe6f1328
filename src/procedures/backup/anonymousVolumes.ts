// Finds data in anonymous volumes. Docker creates such a volume for each VOLUME in an image, and deletes it with the task.
import { listAnonymousVolumesWithData, listNodeHosts } from '../../diagnosis/volumes.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { ANONYMOUS_DATA } from '../../findings/volumes.ts'
import type { Facts } from '../../plan/fact.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { VolumeUser } from '../../products/volumes/declared.ts'
import { anonymousQuery } from '../../products/volumes/facts.ts'

export type AnonymousData = ReturnType<typeof listAnonymousVolumesWithData>[number]

const MOVE_DATA =
  'move the data into a named volume at that path first; `runbook explain RB1450` has the commands'

/**
 * Warns that a service keeps data in an anonymous volume.
 * @param effect a sentence to append, such as "This plan replaces that task"
 */
export function warnOfAnonymousData({ stack, service, path, host }: AnonymousData, effect?: string): Finding {
  const message = `service ${service} keeps ${path} in an anonymous volume on ${host}: that data is not backed up, and any restart or release loses it${effect ? `. ${effect}` : ''}`
  return { ...createFinding(ANONYMOUS_DATA, ['stacks', stack], message, MOVE_DATA), severity: 'warning' }
}

/** Lists the queries that find anonymous volumes on the nodes. With `--only STACK`, the workers are not queried. */
export function listAnonymousQueries(topology: Topology): readonly FactRef[] {
  const { stacks, only } = topology
  if (!stacks?.length) return []
  return listNodeHosts(topology)
    .filter(host => !only?.stacks || only.hosts.includes(host))
    .map(host => anonymousQuery(topology, host))
}

/**
 * Warns about each service that keeps data in an anonymous volume.
 * @param restartedHost the host on which the plan restarts Docker; its warnings say that its tasks will restart
 */
export function checkAnonymousVolumes(
  topology: Topology,
  facts: Facts,
  restartedHost?: HostName,
): readonly Finding[] {
  return listAnonymousVolumesWithData(topology, facts).map(data =>
    warnOfAnonymousData(
      data,
      data.host === restartedHost ? `This plan restarts the tasks on ${data.host}` : undefined,
    ),
  )
}

/** Refuses to stop services that would start again without the data in their anonymous volumes. */
export function checkServicesCanStop(
  topology: Topology,
  facts: Facts,
  services: readonly VolumeUser[],
): readonly Finding[] {
  const names = services.map(({ spec }) => spec.Name)
  const endangered = listAnonymousVolumesWithData(topology, facts).filter(({ service }) =>
    names.includes(service),
  )
  return endangered.map(({ stack, service, path, host }) => {
    const message = `service ${service} would be stopped, and would start again without ${path}, which is in an anonymous volume on ${host}`
    return createFinding('RB1451', ['stacks', stack], message, MOVE_DATA)
  })
}
