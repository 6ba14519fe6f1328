import type { CustomStep } from '../../playbook/generated/schema.gen.ts'
import { anyOf, fromPlaybookValue, stringifyValue, allOf } from './celValue.ts'
import { isLocalName } from './exampleInventory.ts'
import { RUNS_LOCALLY } from './hostPatterns.ts'
import type { InheritedContext } from './keywords.ts'
import type { Scope } from './scope.ts'
import { convertString } from './strings.ts'
import { LOGIN_USER } from './task.ts'
import { UnsupportedError } from './unsupported.ts'
import { selectHosts } from './vaultOverrides.ts'

export const RUN_ONCE_IGNORED = "despite 'run_once', each host computes the value itself"

const OUTSIDE_OF_PLAY =
  "'delegate_to' names a host outside the play: set the step's 'hosts', or use 'drain' for a load balancer"

/** Ansible modules that do the same on any machine. A task that runs one on localhost can run on a managed host instead. */
const RUNS_ANYWHERE = /^(assert|fail|pause|uri)$/

/** Where an Ansible task runs, as determined by its `delegate_to` keyword. */
export interface Placement {
  readonly isOnLocalhost: boolean
  /** CEL condition that checks that `delegate_to` still names the host it named during the import. If not, planning fails. */
  readonly guard: string
  /** The only host that runs the task, if the task is delegated to one. */
  readonly delegate?: string
}

export function placeTask(module: string, { delegate, scope, targets }: InheritedContext): Placement {
  if (delegate === undefined) return { isOnLocalhost: false, guard: 'true' }
  const { cel, constant } = fromPlaybookValue(convertString(delegate, scope))
  if (isLocalName(stringifyValue(constant))) {
    if (targets?.every(host => host === scope.fields.store.localHost))
      return { isOnLocalhost: false, guard: 'true' }
    if (!RUNS_ANYWHERE.test(module)) throw new UnsupportedError(RUNS_LOCALLY)
    if (module === 'uri')
      scope.warn('the request is sent from the host, not from the machine that runs the playbook')
    return { isOnLocalhost: true, guard: 'true' }
  }
  const requireHost = (name: string): string =>
    cel === name ? 'true' : `oneOf(${cel}, [${name}]) == ${name}`
  // If `delegate_to` evaluates to Ansible's `omit` (null) or to the current host, the task is not really delegated.
  if (!scope.mayBeFalse(`dyn(${cel}) == null || dyn(${cel}) == host.name`))
    return {
      isOnLocalhost: false,
      guard: anyOf([/\bnull\b/.test(cel) ? `dyn(${cel}) == null` : 'false', requireHost('host.name')]),
    }
  const [host, ...others] = scope.listTexts(cel)
  if (host === undefined || others.length > 0 || !scope.fields.store.inventory.has(host))
    throw new UnsupportedError(OUTSIDE_OF_PLAY)
  return { isOnLocalhost: false, guard: requireHost(JSON.stringify(host)), delegate: host }
}

/**
 * Restricts the steps of a task to the hosts that `delegate_to` or `run_once` selects.
 * @param notifies true if the task notifies a handler. The restriction must then use `when`, because `hosts` would trigger the
 *   handler on all hosts.
 * @param registers true if the task has `register`. The step must then run on the host from which later tasks read the result.
 */
export function applyDelegateToAndRunOnce(
  steps: readonly CustomStep[],
  { delegate }: Placement,
  inherited: InheritedContext,
  { notifies, registers }: { readonly notifies: boolean; readonly registers: boolean },
): readonly CustomStep[] {
  const { runsOnce, batches = [], targets = [], scope } = inherited
  if (delegate === undefined && !runsOnce) return steps
  const hosts = delegate === undefined ? batches.flatMap(batch => batch.slice(0, 1)) : [delegate]
  if (delegate !== undefined) {
    if (!targets.includes(delegate)) throw new UnsupportedError(OUTSIDE_OF_PLAY)
    rejectValuesOfEachHost(steps, scope)
    if (!runsOnce || batches.length > 1)
      scope.warnOutcomeMayDiffer(
        `the step runs once on ${delegate}, whereas Ansible runs the task once per ${runsOnce ? 'batch' : 'host'}`,
      )
    else if (notifies)
      scope.warnOutcomeMayDiffer('the handler runs on all hosts; Ansible runs it only on the first')
  } else if (notifies)
    return steps.map(step => ({ ...step, when: allOf([selectHosts(hosts), step.when ?? 'true']) }))
  // Prefer `once: true` to a fixed host. Like Ansible's `run_once`, it moves to the next host if `--limit` excludes the first.
  const [batch = [], laterBatch] = batches
  const mayMove = delegate === undefined && !registers && laterBatch === undefined && batch.length > 0
  const needsHosts = batch.join() !== targets.toSorted().join()
  if (mayMove && steps.every(step => step.steps === undefined))
    return steps.map(({ name = '', ...step }) => ({
      name,
      ...(needsHosts && { hosts: [...batch] }),
      once: true,
      ...step,
    }))
  return steps.map(({ name = '', ...step }) => ({ name, hosts: [...hosts], ...step }))
}

/**
 * Throws if a delegated task uses values that differ between hosts. Ansible evaluates such values for the original host, whereas
 * runbook would evaluate them for the host that the task is delegated to.
 */
export function rejectValuesOfEachHost(converted: unknown, scope: Scope): void {
  if (usesHostSpecificValues(converted, scope.onAllHosts()))
    throw new UnsupportedError(
      "the delegated task uses per-host values: write a step on the delegate host, with 'forEach' over 'hosts'",
    )
}

function usesHostSpecificValues(stepsOrArgv: unknown, allHostsScope: Scope): boolean {
  const harmlessHostReference = `"${LOGIN_USER}"`
  const source = JSON.stringify(stepsOrArgv).replaceAll(harmlessHostReference, '')
  const readsHostOrRendersTemplate = /\b(host|machine|facts)\.|"template":/.test(source)
  const usedVariables = source.match(/\bvars\.\??\w+/g) ?? []
  const isSameOnAllHosts = (variable: string): boolean =>
    allHostsScope.evaluateIfSameEverywhere(variable) !== undefined &&
    allHostsScope.isKnownFromInventory(variable)
  return readsHostOrRendersTemplate || !usedVariables.every(isSameOnAllHosts)
}
