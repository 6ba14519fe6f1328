import { compareVersions } from '../../plan/version.ts'
import { minorVersionOf } from '../../products/hops.ts'

/** The oldest Docker Engine that each UCP version accepts, according to the 3.8 manual and the 3.9 release notes. */
const MIN_ENGINE_VERSIONS: { readonly [line: string]: string } = { '3.8': '23.0.1', '3.9': '25.0.12' }

/** Returns the error with which the simulated UCP refuses an upgrade, if any. The real wording is not known. */
export function findUpgradeBlocker(from: string, to: string, engine = ''): string | undefined {
  const minEngineVersion = MIN_ENGINE_VERSIONS[minorVersionOf(to)]
  if (minEngineVersion !== undefined && compareVersions(engine, minEngineVersion) < 0)
    return `engine ${engine} is incompatible with UCP ${to}: ${minEngineVersion} or later is needed`
  if (minorVersionOf(to) === '3.9' && compareVersions(from, '3.8.11') < 0)
    return `unable to upgrade from ${from} to ${to}: upgrade to 3.8.11 or later first`
  return undefined
}

/**
 * True if Docker Engine no longer supports the API version that UCP uses. Engine 29.0 requires API 1.44, which UCP
 * supports from 3.8.11 (docker/docs#23910). Engine 29.7.2 reportedly accepts older versions again.
 */
export function isEngineTooNewForUcp(ucpVersion: string, engineVersion = ''): boolean {
  const engineRejectsOldApi =
    compareVersions(engineVersion, '29') >= 0 && compareVersions(engineVersion, '29.7.2') < 0
  const ucpUsesOldApi = compareVersions(ucpVersion, '3.8.11') < 0
  return engineRejectsOldApi && ucpUsesOldApi
}
