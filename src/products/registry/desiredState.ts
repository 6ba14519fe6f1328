import { serviceRunningCheck } from '../../os/steps.ts'
import type { Check, HostName, Value } from '../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { buildFileContentCheck } from '../../steps/kinds/paths.ts'
import { buildRegistryConfigFile, renderSecretsEnvFile } from './config.ts'
import { registryMemberQuery, buildSeesTestImageCheck, buildUsersMatchCheck } from './facts.ts'
import { registryPaths, REGISTRY_UNIT } from './paths.ts'
import { renderUnit } from './unit.ts'

export interface MemberFile {
  readonly path: string
  readonly mode: string
  readonly content: Value
}

/** The files to install on a registry host, in the order in which they are written. */
export function memberFiles(topology: Topology, spec: RegistrySpec, host: HostName): readonly MemberFile[] {
  const { certificates, tokenServer: { rootCertBundle, jwks } = {}, image } = spec
  return [
    ...(certificates === undefined
      ? []
      : [
          { path: registryPaths.certificate, mode: '0644', content: certificates.cert },
          { path: registryPaths.key, mode: '0600', content: certificates.key },
        ]),
    ...(rootCertBundle
      ? [{ path: registryPaths.tokenCertificates, mode: '0644', content: rootCertBundle }]
      : []),
    ...(jwks ? [{ path: registryPaths.tokenKeys, mode: '0644', content: jwks }] : []),
    ...(image === undefined
      ? [{ path: registryPaths.secrets, mode: '0600', content: renderSecretsEnvFile(topology, spec) }]
      : []),
    buildRegistryConfigFile(topology, spec),
    { path: registryPaths.unit, mode: '0644', content: renderUnit(topology, spec, host) },
  ]
}

/** Builds a check that the registry on a host runs the wanted version, has loaded its current files, and accepts pushes. */
export function buildRegistryReadyCheck(spec: RegistrySpec, host: HostName): Check {
  return {
    ...registryMemberQuery(spec, host),
    is: { asWanted: true, loaded: true, readOnly: false, serves: true },
  }
}

export function unfinishedRestartMarkerQuery(host: HostName) {
  return { fact: 'os.file', host, args: { path: registryPaths.unfinished } }
}

export function buildRestartFinishedCheck(host: HostName): Check {
  return { ...unfinishedRestartMarkerQuery(host), is: null }
}

/** Returns checks that one registry host matches the playbook. They ignore the load balancers and the other hosts. */
export function buildRegistryHostChecks(
  topology: Topology,
  spec: RegistrySpec,
  host: HostName,
): readonly Check[] {
  return [
    ...buildMemberFileChecks(topology, spec, host),
    ...(spec.users === undefined ? [] : [buildUsersMatchCheck(host, spec.users)]),
    serviceRunningCheck(host, REGISTRY_UNIT),
    buildRegistryReadyCheck(spec, host),
    ...(spec.mirrorOf === undefined ? [buildSeesTestImageCheck(topology, spec, host, host)] : []),
    buildRestartFinishedCheck(host),
  ]
}

export function buildMemberFileChecks(
  topology: Topology,
  spec: RegistrySpec,
  host: HostName,
): readonly Check[] {
  return memberFiles(topology, spec, host).map(({ path, mode, content }) =>
    buildFileContentCheck({ path, mode }, content, host),
  )
}
