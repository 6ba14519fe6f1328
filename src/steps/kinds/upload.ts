import { scriptOp } from '../../os/scriptCall.ts'
import { formatModeForHost } from '../../plan/fileMode.ts'
import type { LocalFile } from '../../playbook/localFile.ts'
import type { FileSpec } from '../../playbook/steps.ts'
import type { KeyPath } from '../errors.ts'
import {
  validateFilePath,
  buildFileContentCheck,
  buildChownOps,
  MOVE_UPLOAD_SCRIPT_NAME,
  readFileTarget,
  type FileTargetSpec,
} from './paths.ts'
import type { StepDraft, HostContext } from './stepKind.ts'
import { TAKE_OVER } from './validatedWrite.ts'

const MOVE_UPLOAD_SCRIPT = [
  'if [ -d "$3" ]; then echo "$3 is a folder" >&2; exit 1; fi',
  // Prefer openssl, which hashes four times as fast as sha256sum.
  'sum=$(openssl dgst -sha256 -r <"$1" 2>/dev/null) || sum=$(sha256sum <"$1")',
  `${TAKE_OVER}; take_over "$3" "$1" "$4" || exit`,
  // Flush the file to disk before the step counts as done.
  'if [ "${sum%% *}" = "$2" ]; then mv -f -- "$1" "$3" || exit; dd if=/dev/null of="$3" conv=notrunc,fsync 2>/dev/null; exit 0; fi',
  'rm -f -- "$1"',
  'echo "the uploaded file differs from the plan: the file beside the playbook has changed, or the disk is full" >&2',
  'exit 1',
].join('; ')

/** An upload that is slower than this times out. */
const MIN_BYTES_PER_SECOND = 500_000
const HASHED_BYTES_PER_SECOND = 20_000_000

/** Uploads a file under a temporary name, verifies and renames it, so an interruption never leaves a partial file. */
export function draftUploadStep(
  { file, sha256 }: LocalFile,
  bytes: number,
  spec: FileTargetSpec & Pick<FileSpec, 'isExecutable'>,
  context: HostContext,
  keyPath: KeyPath,
): StepDraft {
  const target = readFileTarget(spec, spec.isExecutable ? '0755' : '0644', context, keyPath, validateFilePath)
  const { path } = target
  const tempPath = `${path.slice(0, path.lastIndexOf('/'))}/.runbook-${sha256.slice(0, 16)}`
  const uploadSeconds = Math.ceil(bytes / MIN_BYTES_PER_SECOND)
  const hashSeconds = Math.ceil(bytes / HASHED_BYTES_PER_SECOND)
  return {
    goal: [buildFileContentCheck(target, { file, sha256 }, context.host)],
    run: [
      { send: file, sha256, bytes, to: tempPath, mode: '0600', timeoutSeconds: 60 + uploadSeconds },
      scriptOp(
        MOVE_UPLOAD_SCRIPT,
        MOVE_UPLOAD_SCRIPT_NAME,
        [tempPath, sha256, path, formatModeForHost(target)],
        60 + hashSeconds,
      ),
      ...buildChownOps(target),
    ],
    withinSeconds: 5 + hashSeconds,
    takes: { p50Seconds: 1 + Math.ceil(bytes / 50_000_000), p90Seconds: 3 + Math.ceil(bytes / 5_000_000) },
  }
}
