/** Removes the SSH keys and groups that the playbook once gave to users, and no longer lists. */
import { isAccepted } from '../../compile/accept.ts'
import { usedHosts } from '../../compile/usedHosts.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { factQuery, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { FactRef, HostName, Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import {
  type Addition,
  additionsFact,
  buildAdditionsOp,
  droppedAdditionsFact,
  listWantedItems,
} from '../../steps/kinds/additions.ts'
import { expandSteps } from './expand.ts'
import type { ExpandedEntry } from './expansion.ts'

/** The SSH keys and groups that the playbook once gave to one user on one host, and no longer lists. */
interface Dropped {
  readonly host: HostName
  readonly name: string
  readonly additions: readonly Addition[]
}

/**
 * Returns the queries for the SSH keys and groups that the playbook has added on each host.
 * A partial plan (as with `--only`) gets none, because it cannot tell what was removed from the playbook.
 */
function listRecordQueries(topology: Topology) {
  const { name: playbook, only, continues, procedure, absent } = topology
  if (only || continues || procedure) return []
  const hosts = usedHosts(topology).filter(host => !absent?.nodes.includes(host))
  return hosts.map(host => factQuery(additionsFact, host, { playbook }))
}

/**
 * True if a `user` step is skipped on this host by a condition on the host's state, such as `when: !facts.hasAccount`. The
 * playbook still wants that step's keys and groups, so they must not be removed.
 */
function isUserStepSkippedByFact({ spec, groups, steps }: ExpandedEntry, host: HostName): boolean {
  const isUserStep = spec.actions.some(({ kind }) => kind === 'user')
  const asksFacts = [spec, ...groups].some(({ when = '' }) => /\bfacts\b/.test(when))
  return isUserStep && asksFacts && spec.hosts.includes(host) && !steps.some(step => step.host === host)
}

function listDropped(topology: Topology, facts: Facts): readonly Dropped[] {
  return listRecordQueries(topology).flatMap(query => {
    const { host } = query
    const recorded = lookUpAnswer(query, facts) ?? []
    if (recorded.length === 0) return []
    const { selectedEntries, unselectedEntries, undecided, findings } = expandSteps(topology, facts)
    const entries = [...selectedEntries, ...unselectedEntries]
    const userSteps = entries.flatMap(({ steps, actions }) =>
      steps
        .filter(step => step.host === host && step.kind === 'step.user')
        .map(step => ({ step, isBuilt: actions?.has(step.id) === true })),
    )
    const isUncertain =
      findings.some(({ severity }) => severity === 'error') ||
      undecided.some(step => step.host === host) ||
      userSteps.some(({ isBuilt }) => !isBuilt) ||
      entries.some(entry => isUserStepSkippedByFact(entry, host))
    if (isUncertain) return []
    const wanted = new Set(
      userSteps.flatMap(({ step }) => listWantedItems(step)).map(one => `${one.name} ${one.item}`),
    )
    const dropped = recorded.filter(({ name, item }) => !wanted.has(`${name} ${item}`))
    return [...Map.groupBy(dropped, ({ name }) => name)].map(([name, additions]) => ({
      host,
      name,
      additions,
    }))
  })
}

function toArgs({ name: playbook }: Topology, { name, additions }: Dropped) {
  return { playbook, name, items: additions.map(({ item }) => item).join('\n') }
}

const queryDropped = (topology: Topology, dropped: Dropped) =>
  factQuery(droppedAdditionsFact, dropped.host, toArgs(topology, dropped))

export function listRevocationQueries(topology: Topology, facts: Facts): readonly FactRef[] {
  return [
    ...listRecordQueries(topology),
    ...listDropped(topology, facts).map(one => queryDropped(topology, one)),
  ]
}

function describeAddition({ item, comment }: Addition): string {
  if (item.startsWith('group ')) return `the ${item}`
  return `the SSH key …${item.slice(-12)}${comment === '' ? '' : ` (${comment})`}`
}

/**
 * Builds the steps that remove the SSH keys and groups which the playbook no longer lists. They run after the prompts and `user`
 * steps, so that new keys are installed before old keys are removed.
 * @param steps the other steps of the plan
 */
export function buildRevocationSteps(
  topology: Topology,
  facts: Facts,
  steps: readonly Step[],
): readonly Step[] {
  return listDropped(topology, facts).flatMap((dropped): readonly Step[] => {
    const { host, name } = dropped
    const answer = lookUpAnswer(queryDropped(topology, dropped), facts)
    const additions = dropped.additions.filter(({ item }) => !answer?.needed.includes(item))
    if (!answer || additions.length === 0) return []
    const args = toArgs(topology, { host, name, additions })
    const query = factQuery(droppedAdditionsFact, host, args)
    const describeEffect = (addition: Addition): string =>
      answer.shared.includes(addition.item)
        ? `keeps ${describeAddition(addition)}, which another playbook still declares`
        : `removes ${describeAddition(addition)}`
    const step: Step = {
      id: `steps.revoke@${host}:${name}`,
      kind: 'steps.revoke',
      title: `Remove entries that the playbook no longer has from ${name}`,
      notes: additions.map(describeEffect),
      section: 'Custom steps',
      host,
      needs: steps
        .filter(
          one =>
            (one.host === host && one.kind === 'step.user') ||
            one.kind === 'step.pause' ||
            one.kind === 'step.manual',
        )
        .filter(({ cleanup }) => !cleanup)
        .map(({ id }) => id),
      // Check again at run time that we are not removing our own access. Someone with another SSH key may resume the run.
      requires: [{ ...query, is: { needed: [] } }],
      during: [],
      goal: [{ ...query, is: { recorded: [] } }],
      run: [buildAdditionsOp('revoke', args)],
      touches: { facts: [droppedAdditionsFact.name] },
      withinSeconds: 5,
      takes: { p50Seconds: 1, p90Seconds: 5 },
      risk: 'none',
      inDoubt: 'repeat',
    }
    return [step]
  })
}

export function checkWhatLoginStillNeeds(topology: Topology, facts: Facts): readonly Finding[] {
  return listDropped(topology, facts).flatMap(dropped => {
    const needed = lookUpAnswer(queryDropped(topology, dropped), facts)?.needed ?? []
    return dropped.additions
      .filter(({ item }) => needed.includes(item))
      .map(addition => {
        const message = `the playbook no longer has ${describeAddition(addition)} of ${dropped.name}, but it is kept, because runbook's own login may need it`
        const help =
          "apply as another user, or with another key under 'ssh.identityFile'; or put the entry back into the playbook"
        const warning = createFinding('RB1601', ['steps'], message, help, dropped.host)
        // Keep this a warning, flagged as a risk. An error would block the plan, and with it the removal of all other keys.
        return isAccepted(topology, warning.code) ? warning : { ...warning, isRisk: true as const }
      })
  })
}
