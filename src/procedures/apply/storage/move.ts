import { createFinding, type Finding } from '../../../findings/finding.ts'
import type { Code } from '../../../findings/registry.ts'
import { stepDefaults, NO_UNDO } from '../../../os/steps.ts'
import type { Check, HostName, Step, StepId } from '../../../plan/step.ts'
import { buildStorageCommand, type Comparison, type CopySource } from '../../../products/storage/copy.ts'
import type { DirectStorage } from '../../../products/storage/target.ts'

const SECTION = 'Moving the images'
export const MOVE_GROUP = 'moving the images'
const LIMIT_SECONDS = 48 * 3600

/** Describes how `host` copies a registry's images from the old storage (`source`) to the new storage (`target`). */
interface StorageMove {
  readonly host: HostName
  readonly source: CopySource
  readonly target: DirectStorage
  /** Passes if every file of the old storage is also in the new storage. */
  readonly nothingMissingCheck: Check
  readonly pausePushSteps: readonly Step[]
  readonly pushesPausedChecks: readonly Check[]
  /** The steps that allow pushes to the old storage again if the move fails. */
  readonly resumePushSteps: readonly Omit<Step, 'needs' | 'section'>[]
}

/**
 * Plans the steps before the switch: copy the layers while clients push, pause pushes, copy the rest, and compare.
 * If this is interrupted, the registry accepts pushes into the old storage again, and a resume pauses them again.
 */
export function planStorageMove(move: StorageMove, needs: readonly StepId[]): readonly Step[] {
  const liveCopyTitle = 'Copy the layers to the new storage while clients push'
  const liveCopy = { ...buildCopyStep(move, 'layers', liveCopyTitle), needs }
  const pausePushes = move.pausePushSteps.map(step => ({ ...step, needs: [liveCopy.id, ...step.needs] }))
  const finalCopy = { ...buildLastCopyStep(move), needs: pausePushes.map(({ id }) => id) }
  const inTryBlock = { section: SECTION, within: [MOVE_GROUP] }
  const onlyIfTryBlockFails = { group: MOVE_GROUP, part: 'rescue' } as const
  const asRescue = { section: SECTION, needs: [finalCopy.id], cleanup: onlyIfTryBlockFails }
  return [
    liveCopy,
    ...[...pausePushes, finalCopy].map(step => ({ ...step, ...inTryBlock })),
    ...move.resumePushSteps.map(step => ({ ...step, ...asRescue })),
  ]
}

/**
 * Reports an error if the host that copies the images cannot read the old or the new storage.
 * @param code the error code, which differs between DTR and the open-source registry
 */
export function checkStorageMove(
  code: Code,
  host: HostName,
  target: DirectStorage,
  answer: Comparison | null | undefined,
): readonly Finding[] {
  const readError = answer?.unreadable
  // An export may be unreadable only because the plan has yet to install the NFS client.
  const mayOnlyLackNfsClient = target.kind === 'nfs'
  if (readError === undefined || mayOnlyLackNfsClient) return []
  const message = `${host} cannot move the images: ${readError}`
  const help = `check the address, the keys and the network path from ${host}. A bucket needs curl 7.87 or later, and the right to list it`
  return [createFinding(code, ['storage'], message, help, host)]
}

const NOTHING_TO_VERIFY = { goal: [], opaque: true, withinSeconds: 0 } as const

function buildCopyStep({ host, source, target }: StorageMove, extent: 'layers' | 'all', title: string): Step {
  return {
    ...stepDefaults,
    id: `registry.move-${extent}@${host}`,
    kind: 'registry.move',
    title,
    section: SECTION,
    host,
    needs: [],
    run: [{ exec: buildStorageCommand(source, target, extent), timeoutSeconds: LIMIT_SECONDS }],
    ...NOTHING_TO_VERIFY,
    takes: { p50Seconds: 60, p90Seconds: 3600 },
    undo: NO_UNDO,
  }
}

function buildLastCopyStep(move: StorageMove): Step {
  const step = buildCopyStep(move, 'all', 'Copy the remaining files, and compare the two storages')
  return {
    ...step,
    requires: move.pushesPausedChecks,
    run: [...step.run, { await: [move.nothingMissingCheck], withinSeconds: 10 }],
    // A resumed run may find that the copy command has already finished, although clients have pushed more images since.
    // The comparison then fails, and one retry copies those images.
    retries: 1,
    takes: { p50Seconds: 20, p90Seconds: 600 },
  }
}
