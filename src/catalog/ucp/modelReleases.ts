import { compareVersions } from '../../plan/version.ts'
import { minorVersionOf } from '../hops.ts'

/** Minimum engine per UCP version [docs.mirantis.com/mke/3.8/ops/upgrades-and-migrations, mke4/3.9/release-notes]. */
const MIN_ENGINE_VERSIONS: { readonly [line: string]: string } = { '3.8': '23.0.1', '3.9': '25.0.12' }

/** Returns the reason why UCP would refuse the upgrade, if any. The wording is not the vendor's. */
export function findUpgradeBlocker(from: string, to: string, engine = ''): string | undefined {
  const minEngineVersion = MIN_ENGINE_VERSIONS[minorVersionOf(to)]
  if (minEngineVersion !== undefined && compareVersions(engine, minEngineVersion) < 0)
    return `engine ${engine} is incompatible with UCP ${to}: ${minEngineVersion} or later is needed`
  if (minorVersionOf(to) === '3.9' && compareVersions(from, '3.8.11') < 0)
    return `unable to upgrade from ${from} to ${to}: upgrade to 3.8.11 or later first`
  return undefined
}

/**
 * True if the engine rejects UCP's API version. Engine 29.0 requires API 1.44, which MKE supports from 3.8.11
 * [docker/docs#23910]. Engine 29.7.2 reportedly accepts API 1.40 again.
 */
export function isEngineTooNewForUcp(ucp: string, engine = ''): boolean {
  return (
    compareVersions(engine, '29') >= 0 &&
    compareVersions(engine, '29.7.2') < 0 &&
    compareVersions(ucp, '3.8.11') < 0
  )
}
