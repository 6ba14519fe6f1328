// Simulates the release history of a stack. Each deployment is a numbered release, which runbook records in swarm configs.
import { gzipSync } from 'node:zlib'
import type { ServiceSpec } from '../products/stacks/compose/spec.ts'
import { RETAINED_RELEASES, RUN_LABEL } from '../products/stacks/scripts.ts'
import type { SimulatedStack } from './state/stacks.ts'

type ReleaseRecord = NonNullable<SimulatedStack['records']>[string]

const parseReleaseNumber = (recordName: string): number => Number.parseInt(recordName, 10)
export const findLastBegunRelease = ({ records = {} }: SimulatedStack): number =>
  Math.max(0, ...Object.keys(records).map(parseReleaseNumber))
const hasRecordOfRun = ({ records = {} }: SimulatedStack, run: string): boolean =>
  Object.values(records).some(record => record.run === run)

export function beginRelease(stack: SimulatedStack, record: ReleaseRecord, neverPruned: number): void {
  if (hasRecordOfRun(stack, record.run)) return
  const next = findLastBegunRelease(stack) + 1
  const isRetained = (release: number): boolean =>
    next - release < RETAINED_RELEASES || release === neverPruned
  const kept = Object.entries(stack.records ?? {}).filter(([name]) => isRetained(parseReleaseNumber(name)))
  stack.records = { ...Object.fromEntries(kept), [next]: record }
}

function findLastDeployedRelease(stack: SimulatedStack): number {
  const recordNames = Object.keys(stack.records ?? {})
  const countCommands = (release: number, state: 'started' | 'ran'): number =>
    recordNames.filter(name => name.startsWith(`${release}_${state}`)).length
  const isBlockedByUnfinishedCommand = (release: number): boolean =>
    countCommands(release, 'started') !== countCommands(release, 'ran')
  let release = findLastBegunRelease(stack)
  while (isBlockedByUnfinishedCommand(release)) release -= 1
  return release
}

export function recordReleaseOutcome(
  stack: SimulatedStack,
  outcome: 'done' | 'failed' | 'undone',
  record: ReleaseRecord,
): void {
  const { records } = stack
  if (!records) return
  const release = outcome === 'failed' ? findLastBegunRelease(stack) : findLastDeployedRelease(stack)
  if (`${release}_undone` in records) return
  const newest = findLastBegunRelease(stack)
  const isRunHeldByCommand = release !== newest && records[newest]?.run === record.run
  const isRollbackBySameRun = outcome === 'undone' && !isRunHeldByCommand && hasRecordOfRun(stack, record.run)
  if (`${release}_done` in records && !isRollbackBySameRun) return
  records[`${release}_${outcome}`] ??= record
}

/** @param record the entry for the stack's release history, with the command as its `text` */
export function runBeforeReleaseCommandOnce(
  stack: SimulatedStack,
  commandIndex: string,
  record: ReleaseRecord,
  commandFails: boolean,
): { readonly failure?: string } {
  const records = (stack.records ??= {})
  const release = findLastBegunRelease(stack)
  const startedMarker = `${release}_started${commandIndex}`
  const succeededMarker = `${release}_ran${commandIndex}`
  if (records[succeededMarker]) return {}
  if (records[startedMarker])
    return { failure: 'was started earlier in this run, and only a new apply starts it again' }
  records[startedMarker] = record
  if (commandFails) return { failure: 'has failed: task: non-zero exit (1)' }
  records[succeededMarker] = { ...record, text: '' }
  return {}
}

export function listRecordConfigs(name: string, { records = {} }: SimulatedStack) {
  return Object.entries(records).map(([suffix, { text, run, createdMs = 0 }]) => ({
    CreatedAt: new Date(createdMs).toISOString(),
    Spec: {
      Name: `${name}_release_${suffix}`,
      Labels: { [RUN_LABEL]: run },
      Data: gzipSync(text).toString('base64'),
    },
  }))
}

export function findConfigOfDoneRelease(name: string, stack: SimulatedStack, release: string) {
  return listRecordConfigs(name, stack).find(({ Spec }) => Spec.Name.endsWith(`_release_${release}_done`))
}

export function readRetainedSpecs({ records }: SimulatedStack, release = ''): readonly ServiceSpec[] {
  const lines = records?.[`${release}_done`]?.text.split('\n') ?? []
  return lines.map(line => JSON.parse(line) as ServiceSpec)
}
