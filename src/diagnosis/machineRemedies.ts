/**
 * The advice that `runbook status` gives on machines that are lost or were removed from the playbook, and on their replacements.
 */
import type { Diagnosis } from './diagnosis.ts'
import type { Machine } from '../plan/machine.ts'
import { isVolumeUnseen } from './conditions.ts'
import type { GroupMember } from './nextMove.ts'
import type { Remedy } from './remedy.ts'
import type { GroupName } from './groups.ts'

export function formatUnlistedMembers({ unlistedMembers }: Diagnosis): string {
  const lists = Object.entries(unlistedMembers).filter(([, names]) => names.length > 0)
  return lists.map(([kind, names]) => `${kind}: ${JSON.stringify(names)}`).join(', ')
}

/** Tells the user how to edit the playbook when a swarm node is gone for good. */
export const RETIRE_NODE = 'remove it from `hosts` and the member lists, and add its name to `absent.nodes`'

function describeRetirement(nodes: readonly string[]): string {
  const [subject, pronoun] = nodes.length === 1 ? ['node', 'it'] : ['nodes', 'them']
  return `To retire the ${subject}, remove ${pronoun} from \`hosts\` and the member lists, and add \`absent: { nodes: [${nodes.join(', ')}] }\``
}

const describeReplacement = (hosts: readonly string[]): string =>
  hosts.length === 1
    ? 'put a new machine at its address, or name a replacement host in the playbook'
    : 'put new machines at their addresses, or name replacement hosts in the playbook'

export const offerReplacement = ({ silent }: Diagnosis): string | undefined => {
  if (silent.length === 0) return undefined
  return silent.length === 1
    ? 'To replace it instead, first name a replacement host in the playbook'
    : 'To replace them instead, first name replacement hosts in the playbook'
}

export const replaceMachine: Omit<Remedy, 'when'> = {
  say(d) {
    const { silent, groups, hostsWithoutData = [], balancerDnsNames = [] } = d
    const isOne = silent.length === 1
    if (isVolumeUnseen(d))
      return `replace the ${isOne ? 'machine' : 'machines'}, or continue with the other nodes`
    const listSilent = (...members: readonly GroupMember[]) =>
      silent.filter(host => members.some(member => member.host === host))
    const nodes = listSilent(...groups.managers.members, ...groups.workers.members)
    const mayLoseData = silent.some(host => !hostsWithoutData.includes(host))
    const needsDnsChange = balancerDnsNames.length > 0 && listSilent(...groups.balancers.members).length > 0
    const sentences = [
      describeReplacement(silent),
      needsDnsChange && 'A load balancer at a new address needs a DNS change',
      mayLoseData && `Data that was only on ${isOne ? 'its disk' : 'their disks'} is then lost`,
      nodes.length > 0 && groups.managers.quorum === 'held' && describeRetirement(nodes),
    ]
    return sentences.filter(Boolean).join('. ')
  },
  givesUp: true,
}

/**
 * Returns a phrase for the unreachable managers or replicas and any unreachable workers, such as 'the lost replica
 * and the lost workers'.
 */
export function nameLostMembers({ groups, silent }: Diagnosis, group: 'managers' | 'replicas'): string {
  const listSilent = (name: GroupName) =>
    silent.filter(host => groups[name].members.some(member => member.host === host))
  const members = listSilent(group)
  const workers = listSilent('workers').filter(host => !members.includes(host))
  const counts = { [group === 'managers' ? 'manager' : 'replica']: members.length, worker: workers.length }
  return Object.entries(counts)
    .filter(([, count]) => count > 0)
    .map(([noun, count]) => `the lost ${noun}${count === 1 ? '' : 's'}`)
    .join(' and ')
}

export const replaceUnlisted: Omit<Remedy, 'when'> = {
  say: d =>
    `replace ${d.unlisted.join(', ')}, which the swarm does not list: ${describeReplacement(d.unlisted)}. ${describeRetirement(d.unlisted)}. If an old machine returns, keep Docker stopped there. Then run \`runbook repair FILE\``,
}

function listSuccessions({ successions = [] }: Diagnosis, areWorking: boolean) {
  const chosen = successions.filter(({ isWorking }) => isWorking === areWorking)
  const successors = new Set(chosen.flatMap(({ machine }) => machine.successors.map(({ name }) => name)))
  return { hosts: chosen.map(({ label }) => label), successors: [...successors] }
}

/** Returns the DNS change that clients need if a load balancer's replacement has a different address. */
export function describeDnsChange({
  successions = [],
  balancerDnsNames = [],
}: Diagnosis): string | undefined {
  const isBalancer = ({ roles }: Machine): boolean => roles.includes('loadBalancer')
  const moves: string[] = []
  for (const { machine, label, isWorking } of successions) {
    const replacement = machine.successors.find(isBalancer)
    if (isWorking || !isBalancer(machine) || !replacement || replacement.address === machine.address) continue
    moves.push(`${replacement.name} (${replacement.address}) instead of ${label}`)
  }
  if (moves.length === 0 || balancerDnsNames.length === 0) return undefined
  const verb = balancerDnsNames.length === 1 ? 'points' : 'point'
  return `Update DNS so that ${balancerDnsNames.join(' and ')} ${verb} to ${moves.join(', and to ')}`
}

export const takeInSuccessors: Remedy = {
  when: d => listSuccessions(d, false).hosts.length > 0 && d.edit?.is !== 'older checkout',
  repair(d) {
    const wayBack = d.data.is === 'lost' && d.data.part === 'volume' && !d.data.isUnseen && d.data.wayBack
    return {
      verb: 'replace',
      hosts: listSuccessions(d, false).hosts,
      ...(wayBack && 'set' in wayBack && { set: wayBack.set }),
    }
  },
  say(d) {
    const { hosts, successors } = listSuccessions(d, false)
    const replacement = `replace ${hosts.length === 1 ? 'it' : 'them'} with ${successors.join(', ')}`
    const dnsChange = describeDnsChange(d)
    return dnsChange ? `${replacement}. ${dnsChange}` : replacement
  },
  givesUp: true,
}

/**
 * Asks the user to fix the playbook when it replaces a host that still works.
 * A repair uses only the playbook's hosts, so it would needlessly replace the working machine.
 */
export const keepWorkingMembers: Remedy = {
  when: d => listSuccessions(d, true).hosts.length > 0,
  say(d) {
    const { hosts, successors } = listSuccessions(d, true)
    const [names, verb] = [hosts.join(', '), hosts.length === 1 ? 'works' : 'work']
    return `get the current playbook, or put ${names} back under \`hosts\`: ${names} still ${verb}, and this playbook has ${successors.join(', ')} instead. Only \`runbook apply FILE --prune\` replaces a working host`
  },
  isLast: 'always',
}

export const stopReturned: Remedy = {
  when: d => Boolean(d.returned?.length),
  repair: () => ({ verb: 'stopReturned' }),
  say: ({ returned = [] }) =>
    `stop ${returned.map(({ label }) => label).join(', ')} from serving clients. No data is deleted`,
}

export const examineRefusingMachines: Remedy = {
  when: d => Boolean(d.refusingMachines?.length),
  say: ({ refusingMachines = [] }) =>
    `switch off ${refusingMachines.join(', ')}, which was declared lost and may be serving again. It refuses the SSH login; if you set its user in your SSH configuration, \`runbook repair FILE\` stops it`,
  isHint: true,
}
