import { type Finding, createFinding } from '../findings/finding.ts'
import { isVersionAtLeast, compareVersions, parseVersionNumbers, coversVersion } from '../plan/version.ts'
import type { Topology } from '../playbook/topology.ts'
import { findViolatedCompatibilityRules, formatCompatibilityRule } from './compatibility.ts'
import { minorVersionOf } from './hops.ts'

/**
 * Docker Engine and DTR versions that work with each UCP version, from the release notes (partly inferred from 3.4 on).
 * The vendor's compatibility matrix is no longer public, so an unlisted combination is only a warning.
 */
const compatibleVersions: {
  readonly [ucp: string]: { readonly engines: readonly string[]; readonly dtr: readonly string[] }
} = {
  '3.0': { engines: ['17.06'], dtr: ['2.5'] },
  '3.1': { engines: ['18.09'], dtr: ['2.6'] },
  '3.2': { engines: ['19.03'], dtr: ['2.7'] },
  '3.3': { engines: ['19.03'], dtr: ['2.8'] },
  '3.4': { engines: ['20.10', '23', '25'], dtr: ['2.9'] },
  '3.5': { engines: ['20.10', '23', '25'], dtr: ['2.9'] },
  '3.6': { engines: ['20.10', '23', '25'], dtr: ['2.9', '2.10'] },
  '3.7': { engines: ['20.10', '23', '25'], dtr: ['2.9', '2.10'] },
  '3.8': { engines: ['23', '25', '29'], dtr: ['2.9', '2.10'] },
  '3.9': { engines: ['25', '29'], dtr: ['2.10'] },
}

export function checkUcpVersion({ ucp, docker }: Topology): readonly Finding[] {
  if (ucp === undefined) return []
  const path = ['ucp', 'version']
  if (ucp.upgrade?.forceRecentBackup === true && !isVersionAtLeast(ucp.version, '3.3.0')) {
    const message = `UCP ${ucp.version} has no --force-recent-backup`
    const help = 'delete the setting: UCP before 3.3 does not ask for a backup'
    return [createFinding('RB0407', ['ucp', 'upgrade', 'forceRecentBackup'], message, help)]
  }
  const [major] = parseVersionNumbers(ucp.version)
  if (major !== 3)
    return [createFinding('RB0405', path, `UCP ${ucp.version} is not a 3.x version`, 'use a 3.x version')]
  const compatible = compatibleVersions[minorVersionOf(ucp.version)]
  if (compatible === undefined) {
    const help = `known: ${Object.keys(compatibleVersions).join(', ')}`
    return [createFinding('RB0403', path, `runbook does not know UCP ${minorVersionOf(ucp.version)}`, help)]
  }
  const message = `Docker Engine ${docker.version} is not supported with UCP ${ucp.version}`
  if (!compatible.engines.some(engine => versionsOverlap(engine, docker.version)))
    return [createFinding('RB0401', ['docker', 'version'], message, `use ${compatible.engines.join(' or ')}`)]
  // UCP and Docker Engine match in their minor versions, but certain patch releases may still be incompatible.
  const [rule] = findViolatedCompatibilityRules({ engine: docker.version, ucp: ucp.version })
  return rule ? [createFinding('RB0401', ['docker', 'version'], message, formatCompatibilityRule(rule))] : []
}

export function checkDtrVersion({ ucp, dtr, docker }: Topology): readonly Finding[] {
  if (dtr === undefined) return []
  const path = ['dtr', 'version']
  if (!isVersionAtLeast(dtr.version, '2.5.0') || isVersionAtLeast(dtr.version, '3.0.0')) {
    const message = `DTR ${dtr.version} is outside the supported versions 2.5 to 2.10`
    return [createFinding('RB0405', path, message, 'use a version from 2.5 to 2.10')]
  }
  const knownLines = [...new Set(Object.values(compatibleVersions).flatMap(compatible => compatible.dtr))]
  if (!knownLines.includes(minorVersionOf(dtr.version))) {
    const help = `known: ${knownLines.sort(compareVersions).join(', ')}`
    return [createFinding('RB0403', path, `runbook does not know DTR ${minorVersionOf(dtr.version)}`, help)]
  }
  const compatible = ucp === undefined ? undefined : compatibleVersions[minorVersionOf(ucp.version)]
  if (ucp === undefined || compatible === undefined) return []
  if (compatible.dtr.includes(minorVersionOf(dtr.version))) {
    const versions = { engine: docker.version, ucp: ucp.version, dtr: dtr.version }
    const dtrEngineRule = findViolatedCompatibilityRules(versions).find(
      ({ since, requires }) => [since[0], requires[0]].sort().join() === 'dtr,engine',
    )
    if (!dtrEngineRule || isDtrInstallerTooOld(dtr.version, docker.version)) return []
    const message = `DTR ${dtr.version} is not supported with Docker Engine ${docker.version}`
    return [createFinding('RB0402', path, message, formatCompatibilityRule(dtrEngineRule))]
  }
  const help = `use ${compatible.dtr.map(dtrLine => `${dtrLine}.x`).join(' or ')}, or another version of UCP`
  return [createFinding('RB0402', path, `DTR ${dtr.version} is not supported with UCP ${ucp.version}`, help)]
}

/**
 * True if the engine rejects old API clients. Engine 29 requires at least API 1.40, whereas Engine 28 still accepts 1.24.
 * Sources: `runbook explain RB0408`.
 */
export const refusesOldClients = (engineVersion: string): boolean => isVersionAtLeast(engineVersion, '29')

export const isDtrInstallerTooOld = (dtrVersion: string, engineVersion: string): boolean =>
  refusesOldClients(engineVersion) && !isVersionAtLeast(dtrVersion, '2.10')

const ONLY_IF_IT_RUNS =
  'Docker Engine cannot be downgraded, so `apply` refuses this combination unless the cluster already runs it'

export function checkEngineAcceptsDtr({ dtr, docker }: Topology): readonly Finding[] {
  if (!dtr || !isDtrInstallerTooOld(dtr.version, docker.version)) return []
  const message = `the installer of DTR ${dtr.version} cannot talk to Docker Engine ${docker.version}, so DTR could not be installed, backed up, restored or repaired, and no replica could join or leave`
  const help = `set dtr.version to 2.10.0 or later, or keep docker.version at 25. ${ONLY_IF_IT_RUNS}`
  return [createFinding('RB0408', ['dtr', 'version'], message, help)]
}

export function checkEngineAcceptsUcp({ ucp, docker }: Topology): readonly Finding[] {
  if (!ucp || !refusesOldClients(docker.version) || isVersionAtLeast(ucp.version, '3.8.11')) return []
  const message = `Docker Engine ${docker.version} has dropped old API versions, and UCP ${ucp.version} was not released for it, so UCP may fail, and so may its backups, restores and upgrades`
  const help = `set ucp.version to 3.8.11 or later, or keep an older docker.version. ${ONLY_IF_IT_RUNS}`
  return [createFinding('RB0408', ['ucp', 'version'], message, help)]
}

/** True if the versions are equal in all components that both have, such as '23' and '23.0.8'. */
const versionsOverlap = (a: string, b: string): boolean => coversVersion(a, b) || coversVersion(b, a)
