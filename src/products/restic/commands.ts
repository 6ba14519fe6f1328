// The commands that run restic on a host: https://restic.readthedocs.io/en/stable/075_scripting.html
import { embedScript } from '../../embed/script.ts'
import { BROKEN_BLOBS, PASSWORD_OF_HOST, REPOSITORY_ON_SAME_DISK } from '../../findings/restore.ts'
import { scriptCommand } from '../../os/scriptCall.ts'
import { digest } from '../../plan/canonical.ts'
import { showValue } from '../../plan/show.ts'
import type { Command, Op, Value } from '../../plan/step.ts'
import type { ResticSpec } from '../../playbook/restic.ts'
import { type BackupSet, identifyCluster } from '../backupSets/backupSet.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from '../backupSets/limits.ts'
import { VOLUME_CONSTANTS } from '../volumes/scripts.ts'
import { PROGRAM_FOLDER } from './facts.ts'
import { type Snapshot, stripFileEnding } from '../backupSets/snapshot.ts'

const DAMAGE_MESSAGE = 'data in the restic repository is missing or damaged'

/**
 * True if a restic script failed because data in the repository is damaged, rather than because the repository was unreachable.
 */
export const showsDamage = (messages: string): boolean => messages.includes(DAMAGE_MESSAGE)

const CONSTANTS = {
  DAMAGE_MESSAGE,
  ...VOLUME_CONSTANTS,
  PROGRAM_FOLDER,
  REPOSITORY_ON_SAME_DISK,
  PASSWORD_OF_HOST,
  BROKEN_BLOBS,
}

const SCRIPTS = {
  open: embedScript('products/restic/open.sh', CONSTANTS),
  'save-output': embedScript('products/restic/backUpOutput.sh', CONSTANTS),
  'save-volume': embedScript('products/restic/backUpVolume.sh', CONSTANTS),
  'save-images': embedScript('products/restic/backUpImages.sh', CONSTANTS),
  'fetch-file': embedScript('products/restic/fetchFile.sh', CONSTANTS),
  'fetch-volume': embedScript('products/restic/fetchVolume.sh', CONSTANTS),
  'fetch-blobs': embedScript('products/restic/fetchBlobs.sh', CONSTANTS),
  'list-sets': embedScript('products/restic/listSets.sh', CONSTANTS),
  'save-set': embedScript('products/restic/saveSet.sh', CONSTANTS),
  'print-set': embedScript('products/restic/printSet.sh', CONSTANTS),
  check: embedScript('products/restic/check.sh', CONSTANTS),
  forget: embedScript('products/restic/forget.sh', CONSTANTS),
}

export const INSTALL_PROGRAM = embedScript('products/restic/installProgram.sh', CONSTANTS)
export const CHECK_BLOBS = embedScript('products/restic/checkBlobs.sh', CONSTANTS)

type ScriptName = keyof typeof SCRIPTS

/** Returns the text of a restic script, given the name that it gets as `$0`, such as 'runbook-restic-open'. */
export function findResticScript(name: Value | undefined): string | undefined {
  return Object.entries(SCRIPTS).find(([key]) => name === `runbook-restic-${key}`)?.[1]
}

/** @param restic undefined if the playbook does not configure restic. runbook then refuses to run the plan (error RB0571). */
export function buildResticCommand(
  restic: ResticSpec | undefined,
  script: ScriptName,
  args: readonly Value[],
  moreEnv: Command['env'] = {},
): Command {
  const secrets = restic && {
    ...restic.env,
    RESTIC_REPOSITORY: restic.repository,
    RESTIC_PASSWORD: restic.password,
  }
  return {
    ...scriptCommand(SCRIPTS[script], `runbook-restic-${script}`, args),
    env: {
      ...secrets,
      RB_RESTIC_SECRETS: Object.keys(secrets ?? {}).join(' '),
      RB_RESTIC_LOCATION: showValue(restic?.repository ?? ''),
      RB_RESTIC_FOLDER: restic?.folder ?? '',
      RB_RESTIC_OPTIONS: restic?.options.join(' ') ?? '',
      RB_RESTIC_MAY_DELETE: restic?.mayDelete ? 'yes' : '',
      ...moreEnv,
    },
  }
}

/**
 * Returns the restic tags for the snapshots of a backup. The tags include the cluster, because several clusters may share a
 * repository and may even give their backups the same name.
 */
export function formatTags(backupSet: BackupSet): string {
  return `set=${backupSet.set},cluster=${tagCluster(backupSet)}`
}

export const tagCluster = (backupSet: BackupSet): string =>
  digest([backupSet.cluster, identifyCluster(backupSet)]).slice(0, 12)

/**
 * Returns the environment variables that give a new restic snapshot its name and tags.
 * @param file the name of the archive or dump that a backup without restic would write
 */
export function nameSnapshot(backupSet: BackupSet, file: string) {
  return {
    RB_RESTIC_PART: `${backupSet.cluster}/${stripFileEnding(file)}`,
    RB_RESTIC_TAGS: formatTags(backupSet),
  }
}

/**
 * A database dump command runs as a child of restic, and both may use the same environment variables. So the dump's variables get
 * a prefix here, which backUpOutput.sh removes again.
 */
export function renameDumpVariables(env: Command['env'] = {}): Command['env'] {
  const renamed = Object.entries(env).map(([name, value]) => [`RB_DUMP_VALUE_${name}`, value] as const)
  return { ...Object.fromEntries(renamed), RB_DUMP_NAMES: Object.keys(env).join(' ') }
}

/**
 * Returns a reference to a restic snapshot. It includes the tree hash or the size, because a snapshot gets a new id when it is
 * copied to another repository. findSnapshot.sh resolves the reference.
 */
export const referToSnapshot = ({ id, tree, bytes }: Snapshot): string => `${id}:${tree ?? bytes}`

/** @param pointerPath the path, in the backup store, of the file that holds the snapshot's id */
export function buildFetchSnapshotOp(
  restic: ResticSpec | undefined,
  script: Extract<ScriptName, `fetch-${string}`>,
  snapshot: Snapshot,
  pointerPath: string,
  args: readonly string[],
): Op {
  const exec = buildResticCommand(restic, script, args, {
    RB_RESTIC_SNAPSHOT: referToSnapshot(snapshot),
    RB_RESTIC_POINTER: pointerPath,
  })
  return { exec, timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS }
}

/** Returns undefined if the operation does not run restic. Otherwise, `snapshot` tells which snapshot it downloads, if any. */
export function findResticUse(op: Op): { readonly snapshot: string | undefined } | undefined {
  const { env = {} } = 'exec' in op ? op.exec : 'capture' in op ? op.capture : {}
  const { RB_RESTIC_FOLDER: folder, RB_RESTIC_SNAPSHOT: snapshot } = env
  return folder === undefined ? undefined : { snapshot: typeof snapshot === 'string' ? snapshot : undefined }
}
