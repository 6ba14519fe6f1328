import { matchesAnyName } from '../plan/namePatterns.ts'
import type { ActionSpec, StepSpec } from '../playbook/steps.ts'
import type { Topology } from '../playbook/topology.ts'

export interface DeclaredUnit {
  readonly unit: string
  /** The package that installs the systemd unit. If absent, the playbook does not install the unit, so it is assumed to exist. */
  readonly package?: string
}

/**
 * Lists the systemd units that a simulated host needs for the playbook's `services:`, with the packages that install them.
 * Skips units that a playbook step creates.
 */
export function listDeclaredUnits(
  { services = [], steps = [] }: Topology,
  host: string,
): readonly DeclaredUnit[] {
  return services.flatMap(({ hosts, units, packages }) => {
    if (!hosts.includes(host)) return []
    const actions = listActionsOn(host, steps)
    const installedPackages = actions
      .flatMap(action => (action.kind === 'package' ? action.names : []))
      .map(nameAndVersion => nameAndVersion.replace(/=.*/, ''))
      .filter(name => matchesAnyName(packages, name))
    const packageOfOnlyUnit = units.length === 1 ? installedPackages[0] : undefined
    const isWrittenByStep = (unit: string): boolean =>
      actions.some(action => 'path' in action && action.path.endsWith(`/${unit}.service`))
    return units
      .filter(unit => !isWrittenByStep(unit))
      .map(unit => {
        const packageName = installedPackages.find(name => name.startsWith(unit)) ?? packageOfOnlyUnit
        return { unit, ...(packageName !== undefined && { package: packageName }) }
      })
  })
}

function listActionsOn(host: string, steps: readonly StepSpec[]): readonly ActionSpec[] {
  return steps.flatMap(step =>
    step.hosts.includes(host) ? [...step.actions, ...listActionsOn(host, step.steps ?? [])] : [],
  )
}
