import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { FactRef } from '../../plan/step.ts'
import { isVersionAtLeast, coversVersion } from '../../plan/version.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { askEngine } from '../docker/preflight.ts'

export const containerPages: readonly RulePage[] = [
  {
    code: 'RB1009',
    severity: 'error',
    title: 'The registry has no driver for Swift any more',
    why: 'Version 3 of the registry came without the drivers for Swift and OSS.',
    fix: "Stay with 2.8, or use the storage through Swift's S3 API: `kind: s3` with its `endpoint`. Images that the Swift driver wrote have to be copied there.",
    sources: ['https://github.com/distribution/distribution/pull/3982'],
  },
  {
    code: 'RB1010',
    severity: 'error',
    title: "The registry's image has another version than the playbook",
    why: 'The tag of `registry.image` says one version and `registry.version` another, so it is not clear which one is meant.',
    fix: 'Make the two agree.',
  },
  {
    code: 'RB1011',
    severity: 'error',
    title: 'A container may not use this port',
    why: 'In the network of its host only root may take ports below 1024, and Docker cannot allow it to another user.',
    fix: 'Use a port from 1024 on. Clients may still use 443: the balancer has that.',
  },
]

export const enginePages: readonly RulePage[] = [
  {
    code: 'RB1053',
    severity: 'error',
    title: 'The registry shall run in a container, and there is no Docker Engine',
    why: '`registry.image` names an image, and nothing on this host can run it.',
    fix: 'Add `docker` with a package source, and runbook installs the engine. Or delete `registry.image`: Debian and Ubuntu have the registry as a package.',
  },
]

const find = createFindingFactory([...containerPages, ...enginePages])

/** Checks the playbook's settings for a registry that runs in a container. */
export function containerRules({ storage }: Topology, spec: RegistrySpec): readonly Finding[] {
  const { image, version, port, uid } = spec
  if (image === undefined) return []
  const tag = /:v?(\d+(?:\.\d+)*)[^/:@]*(?:@.*)?$/.exec(image)?.[1]
  const versionsAgree = tag === undefined || coversVersion(tag, version) || coversVersion(version, tag)
  return [
    ...(storage.kind === 'swift' && isVersionAtLeast(version, '3')
      ? [find('RB1009', ['storage', 'kind'], `registry ${version} has no driver for Swift`, 'use 2.8 or S3')]
      : []),
    ...(versionsAgree
      ? []
      : [
          find(
            'RB1010',
            ['registry', 'image'],
            `the image has registry ${tag}, and 'version' is ${version}`,
            `write version: '${tag}', or another image`,
          ),
        ]),
    ...(port < 1024 && uid !== 0
      ? [
          find(
            'RB1011',
            ['registry', 'port'],
            `a container of user ${uid} may not use port ${port}`,
            'write a port from 1024 on, as 5000',
          ),
        ]
      : []),
  ]
}

/** Queries Docker Engine on the registry hosts that the playbook's `docker` section does not cover. */
export function askUnmanagedEngines(topology: Topology): readonly FactRef[] {
  const { registry, docker } = topology
  if (registry?.image === undefined) return []
  return registry.hosts.filter(host => !docker.hosts.includes(host)).map(host => askEngine(topology, host))
}

export function findMissingEngines(topology: Topology, facts: Facts): readonly Finding[] {
  return askUnmanagedEngines(topology)
    .filter(question => lookUpAnswer(question, facts) === null)
    .map(({ host }) => ({
      ...find(
        'RB1053',
        ['registry', 'image'],
        `${host} has no Docker Engine to run the registry's image`,
        "install it there, or add 'docker' with a package source; without 'image' the registry comes as a package",
      ),
      host,
    }))
}
