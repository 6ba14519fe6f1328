import { Unreachable } from '../../hosts/session.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { buildLogsCommand, type LogLine, type LogSource, parseLogs } from '../../products/logs.ts'
import { REGISTRY_UNIT } from '../../products/registry/paths.ts'
import { STACK_LABEL } from '../../products/stacks/compose/spec.ts'
import type { Sessions } from '../../run/runtime.ts'
import { mapStackAndServiceNamesToSelections } from '../observe/onlyStacks.ts'

export interface LogTarget {
  readonly source: LogSource
  readonly hosts: readonly HostName[]
}

/** Maps the names of a playbook's services, stacks and products to their logs. */
export function listLogTargets(topology: Topology): ReadonlyMap<string, LogTarget> {
  const { docker, ucp, dtr, registry, loadBalancer } = topology
  const balancer = loadBalancer?.kind === 'external' ? undefined : loadBalancer
  const logsByProduct: { readonly [name: string]: readonly [LogSource, readonly HostName[] | undefined] } = {
    docker: [{ unit: 'docker' }, docker.hosts],
    ucp: [{ filter: 'name=ucp-' }, ucp && docker.hosts],
    dtr: [{ filter: 'name=dtr-' }, dtr?.replicas.map(({ host }) => host)],
    registry: [{ unit: REGISTRY_UNIT }, registry?.hosts],
    loadBalancer: [{ unit: balancer?.kind ?? '' }, balancer?.hosts],
    keepalived: [{ unit: 'keepalived' }, balancer?.address && balancer.hosts],
  }
  return new Map([
    ...Object.entries(logsByProduct).flatMap(([name, [source, hosts = []]]) =>
      hosts.length > 0 ? [[name, { source, hosts }] as const] : [],
    ),
    ...[...mapStackAndServiceNamesToSelections(topology)].map(([name, { services }]) => {
      const filter = `label=${services ? 'com.docker.swarm.service.name' : STACK_LABEL}=${name}`
      return [name, { source: { filter }, hosts: docker.hosts }] as const
    }),
  ])
}

export interface LogBatch {
  readonly lines: readonly (LogLine & { readonly host: HostName })[]
  readonly problems: readonly string[]
}

export const MAX_LOG_LINES = 10_000
const TIMEOUT_MS = 15_000
/** Overlap of each read with the one before, since a line may reach its log a moment after its timestamp. */
const OVERLAP_SECONDS = 5

/**
 * Returns a function that reads a host's logs. After the first call, it returns only new lines.
 * @param firstRead limits for the first call: how far back to read, and the maximum number of lines per log
 */
export function createLogReader(
  host: HostName,
  source: LogSource,
  firstRead: { readonly backSeconds: number; readonly mostLines: number },
  sessions: Sessions,
): () => Promise<LogBatch> {
  let [sinceSeconds, maxLines] = [-firstRead.backSeconds, firstRead.mostLines]
  const lastTimeBySource = new Map<string, string>()
  return async () => {
    try {
      const session = await sessions.to(host)
      const [exit] = await session.probe([buildLogsCommand(source, sinceSeconds, maxLines)], {
        timeoutMs: TIMEOUT_MS,
      })
      if (exit?.code !== 0)
        return { lines: [], problems: [exit?.stderr.trim() || 'the logs could not be read in time'] }
      const { nowSeconds, lines, problems } = parseLogs(exit.stdout)
      const newLines = lines.filter(line => line.at > (lastTimeBySource.get(line.source) ?? ''))
      for (const line of newLines)
        if (line.at > (lastTimeBySource.get(line.source) ?? '')) lastTimeBySource.set(line.source, line.at)
      sinceSeconds = nowSeconds - OVERLAP_SECONDS
      maxLines = MAX_LOG_LINES
      return { lines: newLines.map(line => ({ ...line, host })), problems }
    } catch (error) {
      if (error instanceof Unreachable)
        return { lines: [], problems: [`could not be reached: ${error.message}`] }
      throw error
    }
  }
}
