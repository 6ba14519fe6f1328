import { createFindingFactory } from '../plan/finder.ts'
import type { Finding, RulePage } from '../plan/finding.ts'
import { isVersionAtLeast, compareVersions, parseVersionNumbers } from '../plan/version.ts'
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

export const versionPages: readonly RulePage[] = [
  {
    code: 'RB0401',
    severity: 'warning',
    title: 'The Docker Engine and UCP versions are not compatible',
    why: 'Each UCP version is tested with specific Docker Engine versions: UCP 3.1 with 18.09; 3.2 and 3.3 with 19.03; 3.4 to 3.7 with 20.10, 23 and 25. MKE 3.8 requires Docker Engine 23.0.1 or later, and MKE 3.9 requires 25.0.12 or later. Docker Engine 29 requires MKE 3.8.11 or later.',
    fix: 'Use the engine version in the message, or accept the finding with a reason.',
    acceptable: true,
    sources: ['https://github.com/docker/docs/commits/main/ee/ucp/release-notes.md'],
  },
  {
    code: 'RB0402',
    severity: 'warning',
    title: 'The UCP and DTR versions are not compatible',
    why: 'Each DTR (MSR) version needs a matching UCP (MKE) version. DTR 2.5, 2.6, 2.7 and 2.8 need UCP 3.0, 3.1, 3.2 and 3.3 respectively. MSR 2.9 needs MKE 3.4 to 3.8. MSR 2.10 needs MKE 3.6 to 3.9, and is the only version that supports Docker Engine 29.',
    fix: 'Use the version in the message, or accept the finding with a reason.',
    acceptable: true,
    sources: [
      'https://github.com/docker/docs/commits/main/ee/dtr/release-notes.md',
      'https://docs.mirantis.com/msr/2.10/compat-matrix/msr-compatibility-matrix/',
    ],
  },
  {
    code: 'RB0403',
    severity: 'warning',
    title: 'Unknown version',
    why: 'The playbook names a product version that runbook does not know. If that version does not exist, the run will fail when it pulls the image.',
    fix: 'Check the number. If the version is newer than this release of runbook, accept the finding with a reason.',
    acceptable: true,
  },
  {
    code: 'RB0407',
    severity: 'error',
    title: 'This UCP version does not support the --force-recent-backup flag',
    why: 'The flag --force-recent-backup lets an upgrade proceed without a recent backup. It exists only in UCP (MKE) 3.3 and later, so the installer of an older version would fail.',
    fix: 'Delete ucp.upgrade.forceRecentBackup, or write version 3.3 or later.',
    sources: [
      'https://docs.mirantis.com/containers/v3.0/dockeree-products/mke/cli/mke-cli-upgrade.html',
      'https://github.com/docker/docs/commits/main/reference/ucp/3.2/cli/upgrade.md',
    ],
  },
  {
    code: 'RB0405',
    severity: 'error',
    title: 'This version of the product is not supported',
    why: 'runbook supports DTR 2.5 to MSR 2.x, and UCP 3.0 and later. Older versions lack installer flags that runbook needs. MSR 3 and later is installed in a completely different way, with Helm or as Swarm services.',
    fix: 'Use UCP/MKE 3.x with DTR/MSR 2.5 to 2.10.',
    sources: [
      'https://docs.mirantis.com/msr/3.0/cli-ref.html',
      'https://docs.mirantis.com/msr/3.1/cli-ref.html',
    ],
  },
]

const createFinding = createFindingFactory(versionPages)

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
    return [createFinding('RB0405', path, `UCP ${ucp.version} is not of the 3.x line`, 'use a 3.x version')]
  const compatible = compatibleVersions[minorVersionOf(ucp.version)]
  if (compatible === undefined) {
    const help = `known: ${Object.keys(compatibleVersions).join(', ')}`
    return [createFinding('RB0403', path, `there is no known UCP ${minorVersionOf(ucp.version)}`, help)]
  }
  const message = `engine ${docker.version} was not released for UCP ${ucp.version}`
  if (!compatible.engines.some(engine => versionsMatch(engine, docker.version)))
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
    return [createFinding('RB0403', path, `there is no known DTR ${minorVersionOf(dtr.version)}`, help)]
  }
  const compatible = ucp === undefined ? undefined : compatibleVersions[minorVersionOf(ucp.version)]
  if (ucp === undefined || compatible === undefined) return []
  if (compatible.dtr.includes(minorVersionOf(dtr.version))) {
    const rule = findViolatedCompatibilityRules({
      engine: docker.version,
      ucp: ucp.version,
      dtr: dtr.version,
    }).find(({ since, requires }) => [since[0], requires[0]].sort().join() === 'dtr,engine')
    if (!rule) return []
    const message = `DTR ${dtr.version} was not released for engine ${docker.version}`
    return [createFinding('RB0402', path, message, formatCompatibilityRule(rule))]
  }
  const help = `use ${compatible.dtr.map(dtrLine => `${dtrLine}.x`).join(' or ')}, or another UCP`
  return [createFinding('RB0402', path, `DTR ${dtr.version} was not released for UCP ${ucp.version}`, help)]
}

/** True if the versions are equal in all components that both have, such as '23' and '23.0.8'. */
function versionsMatch(a: string, b: string): boolean {
  const [left, right] = [parseVersionNumbers(a), parseVersionNumbers(b)]
  return left.every((component, i) => right[i] === undefined || right[i] === component)
}
