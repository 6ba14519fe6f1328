import { isProgramMissing } from '../../os/text.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { coversVersion, isVersionAtLeast } from '../../plan/version.ts'
import type { DockerSpec } from '../../playbook/topology.ts'
import { isDebianEnginePackage } from './debian.ts'

/** docker CLI versions differ in how they parse Compose files. This is the newest version whose behaviour runbook knows. */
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

/**
 * Returns the docker CLI version to expect, which is normally the playbook's engine version.
 * A partial version such as '29' is completed to the newest CLI that runbook knows, such as '29.5', if the two match.
 */
export function assumeClient({ version }: DockerSpec): string {
  return coversVersion(version, LATEST_CLIENT) ? LATEST_CLIENT : version
}

/**
 * True if the hosts' docker CLI may be newer than the engine. Debian's `docker.io` always comes with a matching CLI.
 * Engines before 20 are ignored, because they cannot run swarm jobs.
 */
export function mayHaveLaterClient({ version, install }: DockerSpec): boolean {
  return isVersionAtLeast(version, '20') && install?.packages.some(isDebianEnginePackage) !== true
}
