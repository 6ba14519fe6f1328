import { isProgramMissing } from '../../os/text.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { coversVersion, isVersionAtLeast } from '../../plan/version.ts'
import type { DockerSpec } from '../../playbook/topology.ts'
import { isDebianEnginePackage } from './debian.ts'

/** The latest client whose reading of Compose files runbook knows. */
export const LATEST_CLIENT = '29.5'

export const clientFact: Fact<{ readonly version: string }> = {
  name: 'docker.client',
  about: "Docker's client, whose version need not be the engine's: null if there is none, else {version}.",
  scope: 'host',
  probe: () => ({ argv: ['docker', '--version'] }),
  parse(exit) {
    if (isProgramMissing(exit, 'docker')) return null
    const version = /^Docker version (\d+(?:\.\d+)+)/.exec(exit.stdout)?.[1]
    return exit.code === 0 && version !== undefined ? { version } : undefined
  },
}

export function clientQuery(host: HostName) {
  return factQuery(clientFact, host)
}

/** Returns the version of the client that comes with the playbook's engine. '29' stands for its latest release. */
export function assumeClient({ version }: DockerSpec): string {
  return coversVersion(version, LATEST_CLIENT) ? LATEST_CLIENT : version
}

/** True unless the playbook installs Debian's `docker.io`, which brings the client of its own version, or the engine is too old for jobs. */
export function mayHaveLaterClient({ version, install }: DockerSpec): boolean {
  return isVersionAtLeast(version, '20') && install?.packages.some(isDebianEnginePackage) !== true
}
