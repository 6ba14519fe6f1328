import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { FactRef } from '../../plan/step.ts'
import { isVersionAtLeast, coversVersion } from '../../plan/version.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { engineQuery } from '../docker/engineState.ts'

export const containerPages: readonly RulePage[] = [
  {
    code: 'RB1009',
    severity: 'error',
    title: 'This registry version no longer supports Swift storage',
    why: 'The storage drivers for Swift and OSS were removed in version 3 of the registry.',
    fix: "Stay with 2.8, or use the storage through Swift's S3 API: `kind: s3` with its `endpoint`. Images that the Swift driver wrote have to be copied there.",
    sources: ['https://github.com/distribution/distribution/pull/3982'],
  },
  {
    code: 'RB1010',
    severity: 'error',
    title: 'The tag of `registry.image` does not match `registry.version`',
    why: 'The tag of `registry.image` and `registry.version` name different versions, so runbook cannot tell which version to run.',
    fix: 'Make the two agree.',
  },
  {
    code: 'RB1011',
    severity: 'error',
    title: 'The registry container cannot listen on a port below 1024',
    why: "The registry container uses the host's network and does not run as root. Only root may listen on ports below 1024 there, and Docker cannot grant that right to another user.",
    fix: 'Use a port from 1024 on. Clients may still use 443: the balancer has that.',
  },
]

export const enginePages: readonly RulePage[] = [
  {
    code: 'RB1053',
    severity: 'error',
    title: 'The registry should run in a container, but Docker is not installed',
    why: '`registry.image` makes the registry run in a container, which needs Docker Engine on the host.',
    fix: 'Add `docker` with a package source, and runbook installs the engine. Or delete `registry.image`: Debian and Ubuntu have the registry as a package.',
  },
]

const createFinding = createFindingFactory([...containerPages, ...enginePages])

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
    const message = `the image has registry ${tag}, and 'version' is ${version}`
    const help = `write version: '${tag}', or another image`
    findings.push(createFinding('RB1010', ['registry', 'image'], message, help))
  }
  if (port < 1024 && uid !== 0) {
    const message = `a container that runs as user ${uid} cannot listen on port ${port}`
    const help = 'use a port of 1024 or above, such as 5000'
    findings.push(createFinding('RB1011', ['registry', 'port'], message, help))
  }
  return findings
}

/** If the registry runs in containers, queries Docker Engine on those registry hosts where runbook does not manage Docker. */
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
    return [{ ...createFinding('RB1053', ['registry', 'image'], message, help), host: query.host }]
  })
}
