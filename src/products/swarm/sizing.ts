import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { findSiteWhoseLossBreaksQuorum } from '../spread.ts'

export const sizingPages: readonly RulePage[] = [
  {
    code: 'RB0321',
    severity: 'error',
    title: 'The swarm has an even number of managers',
    why: 'A swarm needs more than half of its managers to be up. Two managers tolerate no failure, and four tolerate only one, the same as three.',
    fix: 'Use 1, 3, 5 or 7 managers.',
    acceptable: true,
    sources: [
      'https://github.com/docker/docs/commits/main/ee/ucp/admin/configure/join-nodes/index.md',
      'https://docs.docker.com/engine/swarm/admin_guide/',
    ],
  },
  {
    code: 'RB0322',
    severity: 'warning',
    title: 'The swarm has more managers than recommended',
    why: 'Every manager takes part in every write to the swarm state. At most five managers are recommended, although seven are possible.',
    fix: 'Use 5 managers, or 7 if the swarm must survive three simultaneous failures.',
    acceptable: true,
    sources: ['https://docs.docker.com/engine/swarm/admin_guide/'],
  },
  {
    code: 'RB0324',
    severity: 'note',
    title: 'Only one manager',
    why: 'The swarm has only one manager. If it is lost, the cluster cannot be changed until it is restored from a backup.',
    fix: 'Use three managers, so that the cluster survives the loss of one.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/disaster-recovery.md'],
  },
  {
    code: 'RB0326',
    severity: 'warning',
    title: 'Most of the managers are in a single site',
    why: 'The swarm loses its quorum if the site with most of the managers fails. Spread the managers over three sites: one per site for 3 managers, 2-2-1 for 5, or 3-2-2 for 7.',
    fix: 'Move managers to other sites. Three sites are needed, because with two, one site always has at least half of the managers.',
    acceptable: true,
    sources: ['https://docs.docker.com/engine/swarm/admin_guide/'],
  },
]

const createFinding = createFindingFactory(sizingPages)

/** Reports an even number of managers, a single manager, or more than seven. */
export function checkManagerCount(path: Finding['path'], count: number): readonly Finding[] {
  const findings: Finding[] = []
  const report = (code: string, message: string, help: string) =>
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
      help,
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
