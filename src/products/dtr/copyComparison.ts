import { embedScript } from '../../embed/script.ts'
import { parseKeyValueLines, getProperty, requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact, type TypedQuery } from '../../plan/fact.ts'
import type { Command } from '../../plan/step.ts'
import type { ReplicaSpec, StorageSpec } from '../../playbook/topology.ts'
import { toDirectlyAccessibleStorage } from '../storage/target.ts'
import type { StorageSettings } from './settings.ts'

export const compareStorageScript = embedScript('products/dtr/compareStorage.sh')

/** Number of image files to compare while planning. All files are compared right before DTR switches storage. */
const SAMPLE_SIZE = 500

/** Result of comparing DTR's old and new storage: files checked, files missing, and the first missing name. */
export type CopyComparison =
  | { readonly looked: number; readonly missing: number; readonly first: string }
  | { readonly mounted: false; readonly missing?: never }

export const copyComparisonFact: Fact<CopyComparison> = {
  name: 'dtr.copied',
  about:
    "Whether the registry's files are also in another storage, with the same size, args {id, target}: null if its folder does not exist, {mounted: false}, else {looked, missing, first}: how many files were checked, how many are missing there, and one of these.",
  scope: 'cluster',
  probe(args) {
    const target = getProperty(args, 'target') as readonly string[]
    return compareStorageCommand(SAMPLE_SIZE, requireStringArg(args, 'id'), target)
  },
  parse(exit) {
    if (exit.code === 3) return null
    // Exit code 32 means that the NFS mount failed. That is no error yet, because a later step may install the NFS client.
    if (exit.code === 32) return { mounted: false }
    const result = parseKeyValueLines(exit.stdout)
    if (exit.code !== 0 || result.get('end') !== '1') return undefined
    return {
      looked: Number(result.get('looked')),
      missing: Number(result.get('missing')),
      first: result.get('first') ?? '',
    }
  },
}

function compareStorageCommand(limit: number | 'all', id: string, target: readonly string[]): Command {
  return { argv: ['sh', '-c', compareStorageScript, 'runbook-dtr-copied', String(limit), id, ...target] }
}

export function queryStorageCopyComparison(
  storage: StorageSpec,
  { host, id }: ReplicaSpec,
): TypedQuery<CopyComparison> | undefined {
  const target = buildStorageTargetArgs(storage)
  return target && factQuery(copyComparisonFact, host, { id, target })
}

export function canCompareOldAndNewStorage(
  currentStorage: StorageSettings | undefined,
  result: CopyComparison | null | undefined,
): boolean {
  const hasHostAnswered = result !== undefined
  return hasHostAnswered && ['local', 'path', 'nfs'].includes(currentStorage?.kind ?? '')
}

export function compareAllFilesCommand(storage: StorageSpec, replica: ReplicaSpec): Command | undefined {
  const target = buildStorageTargetArgs(storage)
  return target && compareStorageCommand('all', replica.id, target)
}

function buildStorageTargetArgs(storage: StorageSpec): readonly string[] | undefined {
  const target = toDirectlyAccessibleStorage(storage)
  if (target?.kind === 'path') return ['path', target.path]
  return target?.kind === 'nfs' ? ['nfs', target.server, target.export, target.options] : undefined
}
