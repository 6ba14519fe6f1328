import type { Exit } from '../../plan/exit.ts'
import { isDtrInstallerTooOld } from '../../products/versions.ts'
import type { Simulation } from '../../simulator/simulation.ts'
import { getEngineVersion } from '../state/docker.ts'
import { splitImageTag } from '../state/ucp.ts'
import { fatalExit } from '../ucp/logText.ts'

/** The error of the installer of DTR 2.9.28 on Engine 29, as Mirantis/launchpad quotes it in commit 99011950. */
const CLIENT_TOO_OLD =
  'Failed to get new conv client: Docker version check failed: client version 1.24 is too old. Minimum supported API version is 1.40'

/**
 * DTR's installer talks to the Docker Engines through UCP. Returns the installer's error if any engine rejects the
 * installer's API version as too old.
 */
export function rejectInstallerIfTooOld(simulation: Simulation, image: string): Exit | undefined {
  const [, version] = splitImageTag(image)
  const isRefused = Object.entries(simulation.hosts).some(([host, { up, files }]) => {
    const acceptsOldClients = Object.entries(files).some(
      ([path, { content }]) =>
        path.includes('/docker.service.d/') && content.includes('DOCKER_MIN_API_VERSION=1.24'),
    )
    return (
      up && isDtrInstallerTooOld(version, getEngineVersion(simulation, host) ?? '0') && !acceptsOldClients
    )
  })
  return isRefused ? fatalExit(CLIENT_TOO_OLD) : undefined
}
