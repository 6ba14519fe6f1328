import type { ProductHealth, StatusRow } from '../../compile/product.ts'
import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { compareVersions } from '../../plan/version.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { buildImageSamplePullStatusRows } from '../../products/inventory/status.ts'
import { buildPushPullStatusRows } from '../../products/registry/client.ts'
import { buildRestartFinishedCheck } from '../../products/registry/desiredState.ts'
import { registryMemberQuery, getUrlScheme } from '../../products/registry/facts.ts'
import { runningQuery } from '../../products/registry/running.ts'

export function buildRegistryStatusRows(topology: Topology, facts: Facts): readonly StatusRow[] {
  const { registry } = topology
  if (!registry) return []
  return [
    ...registry.hosts.map(host => buildMemberRow(registry, facts, host)),
    ...buildPushPullStatusRows(topology, facts),
  ]
}

function buildMemberRow(spec: RegistrySpec, facts: Facts, host: HostName): StatusRow {
  const row = { item: 'registry', host }
  const member = lookUpAnswer(registryMemberQuery(spec, host), facts)
  if (member === undefined) return { ...row, state: 'unknown', detail: 'could not tell' }
  if (member === null) return { ...row, state: 'absent', detail: 'not installed' }
  const { version, serves, code, readOnly, loaded } = member
  const degraded = (reason: string): StatusRow => ({
    ...row,
    state: 'degraded',
    detail: `${version}: ${reason}`,
  })
  const running = lookUpAnswer(runningQuery(spec, host), facts)
  if (running && (running.port !== spec.port || running.scheme !== getUrlScheme(spec)))
    return degraded(
      `${running.scheme} on port ${running.port}; the playbook says ${getUrlScheme(spec)} on ${spec.port}`,
    )
  if (!serves) return degraded(code === 0 ? 'does not answer' : `answers ${code}`)
  if (readOnly) return degraded('read-only, refuses pushes')
  const hasOtherSecret = running?.sameSecret === false
  // Members that all have the earlier secret work together.
  const isBehind = spec.hosts.some(other => lookUpAnswer(runningQuery(spec, other), facts)?.sameSecret)
  if (hasOtherSecret && isBehind) return degraded("runs with another secret than the playbook's")
  if (!loaded) return degraded('runs with older files')
  if (checkHolds({ ...buildRestartFinishedCheck(host), is: {} }, facts))
    return degraded('its last restart did not finish')
  return { ...row, state: 'ok', detail: version }
}

/** Summarizes the registry's health. Healthy means that all registry hosts are fine and a client can push and pull. */
export function registryHealth(topology: Topology, facts: Facts): ProductHealth {
  const { registry } = topology
  if (!registry) throw new Error('the playbook wants no registry')
  const members = registry.hosts.map(host => lookUpAnswer(registryMemberQuery(registry, host), facts))
  const versions = [...new Set(members.flatMap(member => member?.version ?? []))].sort(compareVersions)
  const common = { product: 'registry', versions, wanted: registry.version }
  const rows = [
    ...buildRegistryStatusRows(topology, facts),
    ...buildImageSamplePullStatusRows(topology, facts),
  ]
  const allRowsAre = (state: StatusRow['state']): boolean => rows.every(row => row.state === state)
  if (allRowsAre('ok')) return { ...common, state: 'healthy', verdict: ['healthy'] }
  if (allRowsAre('absent')) return { ...common, state: 'absent', verdict: ['not installed'] }
  if (rows.every(({ state }) => state === 'ok' || state === 'unknown'))
    return { ...common, state: 'unknown', verdict: ['could not tell'] }
  return { ...common, state: 'degraded', verdict: ['degraded'] }
}
