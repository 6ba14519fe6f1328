/** Works out which hosts `runbook repair` may declare lost without asking the user. */
import { findAgreedRecord, listUsableCopies } from '../../diagnosis/record.ts'
import { readAppliedMembers } from '../../diagnosis/replacedMembers.ts'
import { isIpAddress } from '../../plan/ip.ts'
import { parseWithoutFlag } from '../observe/excludeHosts.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { labelMachine, isSameMachine } from '../../diagnosis/machines.ts'
import { listSucceededMachines } from '../../diagnosis/successors.ts'
import { listHostsDroppedByDtr } from '../../diagnosis/conditions.ts'
import type { RepairSituation } from './request.ts'

export function listHostsGivenUpEarlier({
  playbook: { topology },
  diagnosis,
  copies,
}: RepairSituation): readonly string[] {
  const succeeded = listSucceededMachines(topology, findAgreedRecord(copies))
  return [
    ...diagnosis.unlisted,
    ...listHostsDroppedByDtr(diagnosis),
    ...succeeded.map(old => labelMachine(topology, old)),
  ]
}

/** Lists the machines that an earlier restore has already declared lost. Replacing them needs no second confirmation. */
export function listMachinesGivenUpByRestore({
  diagnosis: { successions = [] },
  copies,
}: RepairSituation): readonly string[] {
  const { former = [] } = findAgreedRecord(copies) ?? {}
  return successions.flatMap(({ machine, label }) =>
    former.some(old => isSameMachine(old, machine)) ? label : [],
  )
}

/**
 * Parses `--give-up`, the list of hosts to declare lost. Besides hosts of the playbook, the flag accepts the former name or the
 * address of a cluster member that was removed from the playbook.
 */
export function parseGiveUpFlag(
  text: string | undefined,
  { topology }: ValidPlaybook,
  status: RepairSituation,
) {
  const records = listUsableCopies(status.copies)
  const replaced = [
    ...(status.diagnosis.successions ?? []).map(({ machine }) => machine),
    ...records.flatMap(record => record.former ?? []),
  ]
  const toLabel = (word: string): string => {
    const machine = replaced.find(({ name, address }) => word === name || word === address)
    return machine && !status.diagnosis.silent.includes(word) ? labelMachine(topology, machine) : word
  }
  const names = text?.split(',').map(name => toLabel(name.trim())) ?? []
  const members = [
    ...records.map(readAppliedMembers).flatMap(({ managers, replicas }) => [...managers, ...replicas]),
    ...replaced.map(machine => labelMachine(topology, machine)),
    ...(status.diagnosis.volumesLostWithNode ?? []).map(({ host }) => host),
  ]
  const former = names.filter(name => !topology.hosts[name] && (members.includes(name) || isIpAddress(name)))
  const others = names.filter(name => !former.includes(name))
  return [...(others.length > 0 ? parseWithoutFlag(others.join(), topology, '--give-up') : []), ...former]
}
