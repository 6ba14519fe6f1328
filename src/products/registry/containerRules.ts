import { type Finding, createFinding } from '../../findings/finding.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { FactRef } from '../../plan/step.ts'
import { isVersionAtLeast, coversVersion } from '../../plan/version.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { engineQuery } from '../docker/engineState.ts'

export function listContainerRuleFindings({ storage }: Topology, spec: RegistrySpec): readonly Finding[] {
  const { image, version, port, uid } = spec
  if (image === undefined) return []
  const tag = /:v?(\d+(?:\.\d+)*)[^/:@]*(?:@.*)?$/.exec(image)?.[1]
  const versionsAgree = tag === undefined || coversVersion(tag, version) || coversVersion(version, tag)
  const findings: Finding[] = []
  if (storage.kind === 'swift' && isVersionAtLeast(version, '3')) {
    const message = `registry ${version} has no driver for Swift`
    findings.push(createFinding('RB1009', ['storage', 'kind'], message, 'use 2.8 or S3'))
  }
  if (!versionsAgree) {
    const message = `the image contains registry ${tag}, but 'version' is ${version}`
    const help = `write version: '${tag}', or use another image`
    findings.push(createFinding('RB1010', ['registry', 'image'], message, help))
  }
  if (port < 1024 && uid !== 0) {
    const message = `a container that runs as user ${uid} cannot listen on port ${port}`
    const help = 'use a port of 1024 or above, such as 5000'
    findings.push(createFinding('RB1011', ['registry', 'port'], message, help))
  }
  return findings
}

/**
 * Returns queries for the Docker Engine that a containerized registry needs. Hosts on which runbook manages Docker are skipped.
 */
export function listQueriesForPreinstalledEngines(topology: Topology): readonly FactRef[] {
  const { registry, docker } = topology
  if (registry?.image === undefined) return []
  return registry.hosts.filter(host => !docker.hosts.includes(host)).map(host => engineQuery(topology, host))
}

export function reportHostsWithoutEngine(topology: Topology, facts: Facts): readonly Finding[] {
  return listQueriesForPreinstalledEngines(topology).flatMap(query => {
    if (lookUpAnswer(query, facts) !== null) return []
    const message = `${query.host} has no Docker Engine to run the registry's image`
    const help =
      "install Docker Engine there, or add 'docker' with a package source to the playbook; or delete 'registry.image' to install the registry as a package"
    return [createFinding('RB1053', ['registry', 'image'], message, help, query.host)]
  })
}
