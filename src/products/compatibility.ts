import { parseVersionNumbers } from '../plan/version.ts'

export type UpgradeComponent = 'engine' | 'ucp' | 'dtr'

/** Versions of Docker Engine, UCP and DTR that run together. A partial version such as '25.0' means any 25.0.x. */
export interface VersionCombination {
  readonly engine: string
  readonly ucp: string
  readonly dtr?: string
}

/** A compatibility rule: from a given version on, one component requires a minimum version of another. */
export interface CompatibilityRule {
  readonly since: readonly [UpgradeComponent, string]
  readonly requires: readonly [UpgradeComponent, string]
  readonly source: string
}

const DOCKER_ORDER = 'https://github.com/docker/docs/blob/master/ee/upgrade.md'
const DOCKER_LEAST = 'https://github.com/docker/docs/blob/master/ee/ucp/admin/install/system-requirements.md'
const DTR_UPGRADE = 'https://github.com/docker/docs/blob/master/ee/dtr/admin/upgrade.md'
const MKE_37 = 'https://docs.mirantis.com/mke/current/ops/upgrades-and-migrations/upgrade-mke.html'
const MKE_38 = 'https://docs.mirantis.com/mke/3.8/ops/upgrades-and-migrations/upgrade-mke.html'
const MKE_39 = 'https://docs.mirantis.com/mke4/3.9/release-notes/3-9-7/'
const MSR_29 = 'https://docs.mirantis.com/msr/2.9/ops/upgrade.html'
const MSR_210 = 'https://docs.mirantis.com/msr/2.10/compat-matrix/msr-compatibility-matrix/'

/**
 * The minimum versions that Docker Engine, UCP and DTR require of each other.
 * Where the vendor documents no minimum, we assume that a component works with the previous release of the one it depends on.
 * The vendor upgrades one component at a time, so its own procedure runs those two releases together.
 */
export const compatibilityRules: readonly CompatibilityRule[] = [
  { since: ['ucp', '3.0'], requires: ['engine', '17.06.2'], source: DOCKER_LEAST },
  { since: ['ucp', '3.2'], requires: ['engine', '18.09'], source: DOCKER_LEAST },
  { since: ['ucp', '3.3'], requires: ['engine', '19.03'], source: DOCKER_ORDER },
  { since: ['ucp', '3.4'], requires: ['engine', '20.10'], source: MKE_37 },
  { since: ['ucp', '3.8'], requires: ['engine', '23.0.1'], source: MKE_38 },
  { since: ['ucp', '3.9'], requires: ['engine', '25.0.12'], source: MKE_39 },
  { since: ['engine', '29'], requires: ['ucp', '3.8.11'], source: MKE_39 },
  { since: ['engine', '29'], requires: ['dtr', '2.10'], source: MSR_210 },
  { since: ['ucp', '3.2'], requires: ['dtr', '2.6'], source: DOCKER_LEAST },
  { since: ['ucp', '3.3'], requires: ['dtr', '2.7'], source: DOCKER_ORDER },
  { since: ['ucp', '3.4'], requires: ['dtr', '2.8'], source: MSR_29 },
  { since: ['ucp', '3.5'], requires: ['dtr', '2.9'], source: MSR_29 },
  { since: ['ucp', '3.9'], requires: ['dtr', '2.10'], source: MSR_210 },
  { since: ['dtr', '2.6'], requires: ['ucp', '3.1'], source: DTR_UPGRADE },
  { since: ['dtr', '2.7'], requires: ['ucp', '3.2'], source: DTR_UPGRADE },
  { since: ['dtr', '2.8'], requires: ['ucp', '3.3'], source: DTR_UPGRADE },
  { since: ['dtr', '2.9'], requires: ['ucp', '3.4'], source: MSR_29 },
  { since: ['dtr', '2.10'], requires: ['ucp', '3.6'], source: MSR_210 },
  { since: ['dtr', '2.10'], requires: ['engine', '23'], source: MSR_210 },
]

export function findViolatedCompatibilityRules(versions: VersionCombination): readonly CompatibilityRule[] {
  return compatibilityRules.filter(
    ({ since: [component, sinceVersion], requires: [dependency, minVersion] }) => {
      const [componentVersion, dependencyVersion] = [versions[component], versions[dependency]]
      if (componentVersion === undefined || dependencyVersion === undefined) return false
      const ruleApplies = !isOlderThan(componentVersion, sinceVersion)
      return ruleApplies && isOlderThan(dependencyVersion, minVersion)
    },
  )
}

/** Compares only the numbers that both versions have: '25.0' is not older than '25.0.12', but '25.0.3' is. */
function isOlderThan(version: string, minimum: string): boolean {
  const [actual, required] = [parseVersionNumbers(version), parseVersionNumbers(minimum)]
  const firstDifference = actual.findIndex((number, i) => number !== (required[i] ?? number))
  return firstDifference >= 0 && (actual[firstDifference] ?? 0) < (required[firstDifference] ?? 0)
}

const componentNames: { readonly [component in UpgradeComponent]: string } = {
  engine: 'Docker Engine',
  ucp: 'UCP',
  dtr: 'DTR',
}

export function formatCompatibilityRule(rule: CompatibilityRule): string {
  const [component, sinceVersion] = rule.since
  const [dependency, minVersion] = rule.requires
  return `${componentNames[component]} ${sinceVersion} requires ${componentNames[dependency]} ${minVersion} or later`
}
