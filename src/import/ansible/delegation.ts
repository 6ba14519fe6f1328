import type { OwnStep } from '../../playbook/generated/schema.gen.ts'
import { anyOf, fromPlaybookValue, stringifyValue } from './celValue.ts'
import type { InheritedContext } from './keywords.ts'
import type { Scope } from './scope.ts'
import { convertString } from './strings.ts'
import { UnsupportedError } from './unsupported.ts'

export const EACH_HOST_FOR_ITSELF = "despite 'run_once', each host works out the value for itself"

/** Ansible modules that do the same on any machine. A task that runs one on localhost can run on a managed host instead. */
const RUNS_ANYWHERE = /^(assert|fail|pause|uri)$/

/** Where an Ansible task runs, as determined by its `delegate_to` keyword. */
export interface Placement {
  /** True if the Ansible task is delegated to localhost. */
  readonly isLocal: boolean
  /** CEL condition that checks that `delegate_to` still names the host it named during the import. If not, planning fails. */
  readonly guard: string
  /** The only host that runs the task, if the task is delegated to one. */
  readonly delegate?: string
}

export function placeTask(module: string, { delegate, targets, scope }: InheritedContext): Placement {
  if (delegate === undefined) return { isLocal: false, guard: 'true' }
  const { cel, constant } = fromPlaybookValue(convertString(delegate, scope))
  if (/^(localhost|127\.0\.0\.1)$/.test(stringifyValue(constant))) {
    if (!RUNS_ANYWHERE.test(module))
      throw new UnsupportedError('it runs on this machine, and steps run on hosts')
    if (module === 'uri') scope.warn('the host asks the address, and not the machine that runs the playbook')
    return { isLocal: true, guard: 'true' }
  }
  const requireHost = (name: string): string =>
    cel === name ? 'true' : `oneOf(${cel}, [${name}]) == ${name}`
  // If `delegate_to` evaluates to Ansible's `omit` (null) or to the current host, the task is not really delegated.
  if (!scope.mayBeFalse(`dyn(${cel}) == null || dyn(${cel}) == host.name`))
    return {
      isLocal: false,
      guard: anyOf([/\bnull\b/.test(cel) ? `dyn(${cel}) == null` : 'false', requireHost('host.name')]),
    }
  const [host, ...others] = scope.listValues(cel).map(stringifyValue)
  if (host === undefined || others.length > 0 || targets?.includes(host) !== true)
    throw new UnsupportedError(
      "'delegate_to' a host outside of the play: name the hosts of the step, or 'drain' around a change behind a balancer",
    )
  return { isLocal: false, guard: requireHost(JSON.stringify(host)), delegate: host }
}

/** Limits the steps of a task to the host that `delegate_to` or `run_once` selects. */
export function applyDelegateToAndRunOnce(
  steps: readonly OwnStep[],
  { delegate }: Placement,
  { runsOnce, targets, scope }: InheritedContext,
): readonly OwnStep[] {
  if (delegate === undefined && !runsOnce) return steps
  const host = delegate ?? targets?.[0]
  if (host === undefined) throw new UnsupportedError("'run_once' without an inventory")
  // Reject a delegated task that uses values which differ between hosts.
  // Ansible takes such values from the host that delegates, but runbook would take them from the host that runs the step.
  if (delegate !== undefined && usesHostSpecificValues(JSON.stringify(steps), scope))
    throw new UnsupportedError(
      "'delegate_to' with values of each host: write a step on that host, with 'forEach' over 'hosts'",
    )
  if (!runsOnce) scope.warn(`the step runs once on ${host}, and the task once for each host`)
  return steps.map(({ name = '', ...step }) => ({ name, hosts: [host], ...step }))
}

function usesHostSpecificValues(steps: string, scope: Scope): boolean {
  const allHostsScope = scope.onAllHosts()
  const variesByHost = (name: string): boolean =>
    allHostsScope.listValues(name).length !== 1 ||
    allHostsScope
      .sample(name)
      .some(({ situation, value }) => value === undefined || situation.system !== undefined)
  return (
    /\b(host|machine|facts)\.|"template":/.test(steps) ||
    (steps.match(/\bvars\.\??\w+/g) ?? []).some(variesByHost)
  )
}
