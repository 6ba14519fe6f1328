import type { Check, HostName, Value } from '../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import { serviceRuns } from '../os/steps.ts'
import { fileSays } from '../steps/paths.ts'
import { configFile, registrySecrets } from './config.ts'
import { askMember, sees, usersAre } from './facts.ts'
import { paths, UNIT } from './paths.ts'
import { unitText } from './unit.ts'

export interface MemberFile {
  readonly path: string
  readonly mode: string
  readonly content: Value
}

/** The files of a member, in the order in which they are written. */
export function memberFiles(topology: Topology, spec: RegistrySpec, host: HostName): readonly MemberFile[] {
  const { certificates, tokenServer: { rootCertBundle, jwks } = {}, image } = spec
  return [
    ...(certificates === undefined
      ? []
      : [
          { path: paths.certificate, mode: '0644', content: certificates.cert },
          { path: paths.key, mode: '0600', content: certificates.key },
        ]),
    ...(rootCertBundle ? [{ path: paths.tokenCertificates, mode: '0644', content: rootCertBundle }] : []),
    ...(jwks ? [{ path: paths.tokenKeys, mode: '0644', content: jwks }] : []),
    ...(image === undefined
      ? [{ path: paths.secrets, mode: '0600', content: registrySecrets(topology, spec) }]
      : []),
    configFile(topology, spec),
    { path: paths.unit, mode: '0644', content: unitText(topology, spec, host) },
  ]
}

/** Builds a check that the member runs the wanted version with its current files and accepts pushes. */
export function answersAsWanted(spec: RegistrySpec, host: HostName): Check {
  return { ...askMember(spec, host), is: { asWanted: true, loaded: true, readOnly: false, serves: true } }
}

/** Builds a check that the member's last restart was not interrupted. */
export function isRestartFinished(host: HostName): Check {
  return { fact: 'os.file', host, args: { path: paths.unfinished }, is: null }
}

/** Returns checks that a member matches the playbook, regardless of balancers and other members. */
export function memberChecks(topology: Topology, spec: RegistrySpec, host: HostName): readonly Check[] {
  return [
    ...memberFiles(topology, spec, host).map(({ path, mode, content }) =>
      fileSays({ path, mode }, content, host),
    ),
    ...(spec.users === undefined ? [] : [usersAre(host, spec.users)]),
    serviceRuns(host, UNIT),
    answersAsWanted(spec, host),
    ...(spec.mirrorOf === undefined ? [sees(topology, spec, host, host)] : []),
    isRestartFinished(host),
  ]
}
