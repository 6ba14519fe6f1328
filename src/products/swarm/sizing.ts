import { type Finding, createFinding } from '../../findings/finding.ts'
import type { Code } from '../../findings/registry.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { findSiteWhoseLossBreaksQuorum } from '../spread.ts'

export const ONLY_IF_IT_RUNS = '`apply` refuses this number unless the cluster already has it'

/** Reports an even number of managers, a single manager, or more than seven. */
export function checkManagerCount(path: Finding['path'], count: number): readonly Finding[] {
  const findings: Finding[] = []
  const report = (code: Code, message: string, help: string) =>
    findings.push(createFinding(code, path, message, help))
  const tolerated = Math.ceil(count / 2) - 1
  if (count > 0 && count % 2 === 0) {
    const help =
      count === 2
        ? 'use 3 managers to survive the loss of one, or use only 1'
        : `use ${count - 1} managers, or ${count + 1} to survive the loss of ${tolerated + 1}`
    report(
      'RB0321',
      `${count} is an even number of managers: the swarm survives the loss of ${tolerated}, no more than with ${count - 1}`,
      `${help}. ${ONLY_IF_IT_RUNS}`,
    )
  }
  const majority = Math.floor(count / 2) + 1
  if (count > 7)
    report(
      'RB0322',
      `${count} managers slow the swarm down, because every change waits for ${majority} of them`,
      'use 5 managers, or at most 7',
    )
  if (count === 1)
    report(
      'RB0324',
      'the swarm has only one manager, and does not survive its loss',
      'use 3 managers to survive the loss of one',
    )
  return findings
}

export function checkSwarmSurvivesSiteLoss(
  topology: Topology,
  path: Finding['path'],
  managers: readonly HostName[],
): readonly Finding[] {
  const majoritySite = findSiteWhoseLossBreaksQuorum(topology, managers)
  if (majoritySite === undefined) return []
  const message = `${majoritySite.count} of ${managers.length} managers are in site '${majoritySite.site}': if that site fails, the swarm loses its quorum`
  return [createFinding('RB0326', path, message, 'move managers to other sites')]
}
