import { embedScript } from '../../embed/script.ts'
import { exit } from '../../os/exit.ts'
import { type InstantSimulator, parseScriptCall, scriptOp } from '../../os/scriptCall.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import { DOWNLOADS_DIR, READ_FILE_SCRIPT_NAME } from '../../plan/fileCopies.ts'
import { chooseMode, formatModeForHost } from '../../plan/fileMode.ts'
import { STALL_SECONDS } from '../../plan/limits.ts'
import { suggestName } from '../../plan/nearest.ts'
import { showValue } from '../../plan/show.ts'
import type { Value } from '../../plan/step.ts'
import type { CopyFileSpec, FetchSpec } from '../../playbook/steps.ts'
import { invalidValue, type KeyPath } from '../errors.ts'
import { isKnownOnlyAtRunTime } from '../language/data.ts'
import { createVisibleSecretError, type ValueReader } from '../language/reader.ts'
import { readFileTarget, simulateFileCommands, validateFilePath } from './paths.ts'
import type { HostContext, StepDraft, StepKind } from './stepKind.ts'

const PLACE_SCRIPT_NAME = 'runbook-step-copy'
const PLACE_SCRIPT = embedScript('steps/kinds/copyPlace.sh')

/** Inactivity timeout for file transfers. A transfer may take any amount of time, but fails if no data arrives for this long. */
const SILENCE_SECONDS = 600

/**
 * `copy` and `fetch` steps run on every apply. We cannot check in advance whether they are needed, because the source file may
 * not exist yet when the plan is made.
 */
const RUNS_EVERY_TIME = {
  goal: [],
  opaque: true,
  withinSeconds: 0,
  takes: { p50Seconds: 5, p90Seconds: 60 },
} as const

function readSourcePath(read: ValueReader, text: string, keyPath: KeyPath): Value {
  const source = read.value(text, keyPath)
  if (typeof source === 'string') return validateFilePath(source, keyPath)
  if (isKnownOnlyAtRunTime(source)) return source
  throw createVisibleSecretError(keyPath)
}

function draftCopyStep(spec: CopyFileSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const { read } = context
  const from = read.text(spec.from, [...keyPath, 'from'])
  const hosts = read.scope.hosts.map(({ name }) => name)
  if (!hosts.includes(from))
    throw invalidValue(
      [...keyPath, 'from'],
      `there is no host named '${from}'`,
      suggestName(from, hosts, 'hosts'),
    )
  const source = readSourcePath(read, spec.source, [...keyPath, 'source'])
  const target = readFileTarget(spec, '0600', context, keyPath, validateFilePath)
  const { path, owner, group } = target
  const mode = target.oldMode ? `${target.mode} if new` : target.mode
  const part = `${path.slice(0, path.lastIndexOf('/'))}/.runbook-copy-${sha256Hex(path).slice(0, 16)}`
  const ownership = `${owner ?? ''}${group === undefined ? '' : `:${group}`}`
  return {
    ...RUNS_EVERY_TIME,
    run: [
      { relay: source, on: from, to: { path, part }, timeoutSeconds: SILENCE_SECONDS },
      scriptOp(
        PLACE_SCRIPT,
        PLACE_SCRIPT_NAME,
        [part, path, formatModeForHost(target), ownership],
        STALL_SECONDS,
      ),
    ],
    notes: [`${from}:${showValue(source)} -> ${path}, mode ${mode}${ownership && `, owner ${ownership}`}`],
    touches: { paths: [path] },
  }
}

/** True for a copy whose target is its own source. */
export function copiesOntoItself({ run }: StepDraft, host: string): boolean {
  return run.some(op => 'relay' in op && op.on === host && op.to !== 'downloads' && op.to.path === op.relay)
}

function draftFetchStep(spec: FetchSpec, { read }: HostContext, keyPath: KeyPath): StepDraft {
  const source = readSourcePath(read, spec.source, [...keyPath, 'source'])
  return {
    ...RUNS_EVERY_TIME,
    run: [{ relay: source, to: 'downloads', timeoutSeconds: SILENCE_SECONDS }],
    notes: [`${showValue(source)} -> ${DOWNLOADS_DIR}/HOST/ on the controller`],
  }
}

const simulateRead: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name !== READ_FILE_SCRIPT_NAME) return undefined
  const [verb, path = '', from, length] = script.args
  const files = simulation.hosts[host]?.files ?? {}
  if (files[`${path}/`]) return exit(1, '', 'it is a folder, but must be a file\n')
  if (!files[path] && verb === 'size') return exit(1, '', 'No such file or directory\n')
  const content = Buffer.from(files[path]?.content ?? '')
  const range = content.subarray(Number(from), Number(from) + Number(length))
  if (verb === 'bytes') return exit(0, range.toString())
  return exit(0, `${verb === 'sha256' ? sha256Hex(range) : content.length}\n`)
}

const simulatePlace: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name !== PLACE_SCRIPT_NAME) return undefined
  const [part = '', path = '', mode = '', ownership = ''] = script.args
  const files = simulation.hosts[host]?.files ?? {}
  const copied = files[files[`${part}.sha256`]?.content === 'there' ? path : part]
  for (const name of [part, `${part}.sha256`]) Reflect.deleteProperty(files, name)
  if (copied === undefined) return exit(1, '', `${part}: No such file or directory\n`)
  files[path] = { ...copied, mode: chooseMode(mode, files[path]?.mode) }
  if (ownership === '') return exit(0)
  return simulateFileCommands({ argv: ['chown', ownership, path], env: {} }, host, simulation)
}

export const copyKind: StepKind<CopyFileSpec> = {
  title: 'Copy a file from another host',
  does: 'Copies a file of any size from the host `from` to `path`, through the controller. The copy is put in place once its sha256 checksum matches the source. The step runs on every apply, but sends nothing if the file is already up to date.',
  care: 'The disk needs room for both the old and the new file. A rollback does not restore the old file. If the source grows during the copy, the new data is not copied. The source host serves one copy at a time. An interrupted copy continues where it stopped. An abandoned copy leaves `.runbook-copy-…` beside `path`. A step with several hosts never copies the source file onto itself.',
  draft: draftCopyStep,
  touches: ({ touches }) => touches,
  simulate: simulatePlace,
}

export const fetchKind: StepKind<FetchSpec> = {
  title: 'Fetch a file to the controller',
  does: `Streams a file of any size to \`${DOWNLOADS_DIR}/HOST/SOURCE\` in the working directory, and verifies its sha256 checksum before replacing an earlier download. It runs on every apply.`,
  care: 'Changes nothing on the host. Only you can read the file. It stays on the machine that runs runbook, which may be a CI runner or a worker of team mode. Symbolic links in the download folder are refused. An interrupted download starts again from the beginning.',
  draft: draftFetchStep,
  touches: () => ({}),
  simulate: simulateRead,
}
