// Plans a command. `apply`, `recover`, `restore`, `repair`, drills and the advice of `status` all get their plans here.
import { listOptionalHosts } from '../../compile/usedHosts.ts'
import type { Finding } from '../../findings/finding.ts'
import type { HostName } from '../../plan/step.ts'
import { checkHealthyMembersStay } from '../../procedures/catalog/healthyMembers.ts'
import { products } from '../../procedures/catalog/products.ts'
import { chooseRecipeToStartStoppedCluster } from '../../procedures/recover/startStoppedCluster.ts'
import type { Planned } from '../observe/appliedPlaybook.ts'
import { excludeHostsThatRestoreCanSpare, excludeUnneededUnreachable } from '../observe/excludeHosts.ts'
import { type Look, lookOnConnection } from '../observe/look.ts'
import { excludeUnreachableHostsThatMayFail, listSkippedUnreachable } from '../observe/mayFail.ts'
import type { Observation } from '../observe/observation.ts'
import { warnOfUnseenCluster } from '../observe/unseen.ts'
import type { Command } from './command.ts'
import { planTowardBaseline } from './towardRecord.ts'

/**
 * A command's plan, with its errors and warnings.
 * If the cluster is stopped, this may be a plan that just starts it. `command` is then the start command.
 */
export interface CommandPlan extends Planned {
  readonly command: Command
  /** The hosts that may be unreachable. If any other host is unreachable, the plan cannot run. */
  readonly optionalHosts: readonly HostName[]
}

export const applyCommand: Command = {
  purpose: 'apply',
  products,
  optionalHosts: ({ topology, without }, plan) => [...listOptionalHosts(topology, plan), ...without],
}

/** Returns the plan of a command, with its findings. It prints nothing, asks nothing and changes nothing. */
export async function planFor(command: Command, look: Look): Promise<CommandPlan> {
  const planned = await (look.isOfBaseline
    ? look.read(look.playbook, command)
    : planTowardBaseline(command, look))
  const { playbook, hosts } = planned
  const observation = excludeSilentHosts(command, planned)
  const optionalHosts = command.optionalHosts
    ? [...command.optionalHosts(playbook, observation.plan), ...listSkippedUnreachable(observation)]
    : (observation.plan.without?.hosts ?? [])
  const result = { command, playbook, hosts: { ...hosts, observation }, optionalHosts }
  const starter = listMissingHosts(result).length === 0 ? findCommandThatStartsCluster(result) : undefined
  if (starter) return planFor(starter, lookOnConnection(playbook, hosts, look.io, hosts.observation))
  const mayInstallCluster = command.purpose === 'apply' || command.purpose === 'converge'
  const warned = mayInstallCluster ? warnOfUnseenCluster(observation, playbook) : observation
  const breaches = command.sparesHealthyMembers
    ? checkHealthyMembersStay(observation.plan, observation.facts, playbook.topology)
    : []
  const findings = listErrors(warned).length > 0 ? warned.findings : [...warned.findings, ...breaches]
  return { ...result, hosts: { ...hosts, observation: { ...warned, findings } } }
}

/** Lists the unreachable hosts without which the plan cannot run. */
export function listMissingHosts({ hosts, optionalHosts }: CommandPlan): readonly HostName[] {
  return [...hosts.observation.unreachable.keys()].filter(host => !optionalHosts.includes(host))
}

export const listErrors = ({ findings }: Pick<Observation, 'findings'>): readonly Finding[] =>
  findings.filter(({ severity }) => severity === 'error')

function excludeSilentHosts({ by, skipsUnneededHosts }: Command, { playbook, hosts }: Planned): Observation {
  if (skipsUnneededHosts) return excludeUnneededUnreachable(hosts.observation)
  const observation = excludeUnreachableHostsThatMayFail(hosts.observation)
  return by?.verb === 'restore' && by.from === undefined
    ? excludeHostsThatRestoreCanSpare(observation, playbook.topology)
    : observation
}

function findCommandThatStartsCluster(planned: CommandPlan): Command | undefined {
  const { startsCluster, ...command } = planned.command
  if (!startsCluster?.(planned)) return undefined
  const { topology, without: lost } = planned.playbook
  const recipe = chooseRecipeToStartStoppedCluster({ topology, facts: planned.hosts.observation.facts, lost })
  return recipe && { ...command, purpose: 'start', products: recipe.products(lost) }
}
