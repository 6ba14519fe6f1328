import { posix } from 'node:path'
import type { Value } from '../../plan/step.ts'
import type { FileSpec } from '../../playbook/steps.ts'
import { invalidKeys, invalidValue, type KeyPath } from '../errors.ts'
import { isKnownOnlyAtRunTime } from '../language/data.ts'
import { simulateLinks, draftLinkStep, linkFact } from './link.ts'
import {
  validateFilePath,
  buildFileContentCheck,
  buildChownOps,
  pathFact,
  readFileTarget,
  expectedAttributes,
  type FileTarget,
  type FileTargetSpec,
} from './paths.ts'
import { simulateExtraFiles, extraFilesFact, draftPruneStep, findPathsDeletedByPrune } from './prune.ts'
import { mountedFact, listFileWriteWarnings, simulateMountedPaths } from './replacedFiles.ts'
import { QUICK_STEP_TIMING, type StepKind, type StepDraft, type HostContext } from './stepKind.ts'
import { isSystemFolder } from './systemFolders.ts'
import { readArchiveMember, draftExtraction } from './unpack.ts'
import { draftUploadStep } from './upload.ts'
import { buildValidatedWrite } from './validatedWrite.ts'

function draftFileStep(rawSpec: FileSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const { host, read } = context
  if (rawSpec.keep !== undefined) return draftPruneStep(rawSpec, context, keyPath)
  const spec = resolveSourceFile(rawSpec, context, keyPath)
  if (spec.extract !== undefined) return draftExtractStep(spec, spec.extract, context, keyPath)
  if (spec.state !== 'file' && (spec.content !== undefined || spec.source !== undefined))
    throw invalidKeys(
      [...keyPath, 'state'],
      `'state: ${spec.state}' cannot have content`,
      "delete 'content' and 'source', or the 'state'",
    )
  if (spec.validate !== undefined && (spec.state !== 'file' || spec.source?.bytes !== undefined))
    throw invalidKeys(
      [...keyPath, 'validate'],
      spec.state === 'file'
        ? "'validate' cannot be used on a large or binary file"
        : `'state: ${spec.state}' has no content to validate`,
      "delete 'validate'",
    )
  if (spec.state === 'link') return draftLinkStep(spec, context, keyPath)
  if (spec.target !== undefined)
    throw invalidKeys([...keyPath, 'target'], "only a link has a 'target'", "add 'state: link'")
  if (spec.state === 'directory') {
    const target = readFileTarget(spec, '0755', context, keyPath)
    const { path, mode, oldMode } = target
    // Append a slash so that `stat` follows a symlink to the folder. Docker's data folder is often such a symlink.
    const pathFollowingSymlink = `${path}/`
    const expected = { kind: 'directory', ...expectedAttributes(target) }
    // `install` also changes the mode of an existing folder, so use it only if the step specifies a mode.
    // The leading zero makes `install` clear a setgid bit that the folder inherits from its parent.
    const argv = oldMode ? ['mkdir', '-p', '-m', mode, path] : ['install', '-d', '-m', `0${mode}`, path]
    return {
      goal: [{ fact: pathFact.name, host, args: { path: pathFollowingSymlink }, is: expected }],
      run: [{ exec: { argv }, timeoutSeconds: 30 }, ...buildChownOps(target)],
      ...QUICK_STEP_TIMING,
    }
  }
  if (spec.state === 'absent') {
    const { path } = readFileTarget(spec, '0644', context, keyPath)
    if (isSystemFolder(path))
      throw invalidValue(
        [...keyPath, 'path'],
        `'${path}' is protected and cannot be removed`,
        'name a path inside it; system folders are never deleted as a whole',
      )
    return {
      goal: [{ fact: pathFact.name, host, args: { path }, is: null }],
      run: [{ exec: { argv: ['rm', '-rf', '--one-file-system', '--', path] }, timeoutSeconds: 300 }],
      withinSeconds: 5,
      takes: { p50Seconds: 1, p90Seconds: 5 },
    }
  }
  if ((spec.content === undefined) === (spec.source === undefined))
    throw invalidKeys(
      keyPath,
      "a file needs exactly one of 'content' and 'source'",
      "write its text under 'content', or name a file beside the playbook under 'source'",
    )
  if (spec.source?.bytes !== undefined)
    return draftUploadStep(spec.source, spec.source.bytes, spec, context, keyPath)
  const content: Value = spec.source ?? read.value(spec.content ?? '', [...keyPath, 'content'])
  return draftWriteStep(content, spec, context, keyPath)
}

function draftExtractStep(
  spec: FileSpec,
  extract: string,
  context: HostContext,
  keyPath: KeyPath,
): StepDraft {
  const member = readArchiveMember(context.read, extract, [...keyPath, 'extract'])
  const { source } = spec
  if (source?.bytes === undefined || spec.state !== 'file' || spec.validate !== undefined)
    throw invalidKeys(
      [...keyPath, 'extract'],
      "'extract' needs an archive under 'source'",
      'name a tar or zip file beside the playbook; for a URL, use a `download` step',
    )
  const target = readFileTarget(spec, '0644', context, keyPath)
  const archive = { ...spec, path: target.path }
  const send = draftUploadStep(source, source.bytes, archive, context, keyPath).run.find(op => 'send' in op)
  if (send === undefined) throw new Error(`internal error: ${source.file} has no upload command`)
  const mode = spec.mode === undefined ? '' : target.mode
  const upload = { tempPath: send.to, sha256: source.sha256, member }
  const { goal, op } = draftExtraction(target, mode, upload, context.host)
  return { goal, run: [send, op], withinSeconds: 30, takes: { p50Seconds: 5, p90Seconds: 60 } }
}

/**
 * Selects the source file for this host when `source` contains an expression.
 * @throws StepError if no file matches, UndecidedError if the expression needs host details that are not known yet
 */
function resolveSourceFile(
  { sourceOf, ...spec }: FileSpec,
  { read }: HostContext,
  keyPath: KeyPath,
): FileSpec {
  if (sourceOf === undefined) return spec
  const sourcePath = [...keyPath, 'source']
  const name = read.text(sourceOf.name, sourcePath)
  const source = sourceOf.files.find(({ file }) => posix.normalize(file) === posix.normalize(name))
  // We cannot choose the source file without querying the host, so show the file name as a stand-in for its content.
  if (source === undefined && 'unseen' in read) return { ...spec, content: name }
  if (source === undefined)
    throw invalidKeys(
      sourcePath,
      `file '${name}' does not exist`,
      "paths are relative to the playbook; an expression can supply one name in the path, but no '/'",
    )
  return { ...spec, source }
}

/**
 * Builds a step that writes a text file. If the content has a secret and no `mode` is given, only the owner can read the file.
 */
export function draftWriteStep(
  content: Value,
  spec: FileTargetSpec & Pick<FileSpec, 'validate' | 'isExecutable'>,
  context: HostContext,
  keyPath: KeyPath,
): StepDraft {
  const isPublic = typeof content === 'string' || 'file' in content || isKnownOnlyAtRunTime(content)
  const named = readFileTarget(spec, spec.isExecutable ? '0755' : '0644', context, keyPath, validateFilePath)
  const target: FileTarget =
    isPublic || !named.oldMode ? named : { ...named, mode: '0600', oldMode: 'narrow' }
  const { path, mode, oldMode } = target
  return {
    goal: [buildFileContentCheck(target, content, context.host)],
    run: [
      ...(spec.validate === undefined
        ? [{ write: path, content, mode, ...(oldMode && { oldMode }) }]
        : buildValidatedWrite(target, content, spec.validate, context, [...keyPath, 'validate'])),
      ...buildChownOps(target),
    ],
    withinSeconds: 5,
    takes: { p50Seconds: 1, p90Seconds: 3 },
  }
}

export const fileKind: StepKind<FileSpec> = {
  title: 'Create or remove a file or folder',
  does: 'Writes a file on the host and sets its mode, owner and group. The content is given inline, or comes from a local file, folder or archive (`extract`). `state: link` creates a symbolic link instead, and `state: absent` deletes the path.',
  care: 'An existing file is replaced atomically. It keeps its owner and mode unless the step sets them. If the content has a secret, other users lose access to the file (RB1271).',
  facts: [linkFact, extraFilesFact, mountedFact],
  draft: draftFileStep,
  forecast: listFileWriteWarnings,
  warningFact: mountedFact,
  touches: draft => findPathsDeletedByPrune(draft) ?? { goalPaths: true },
  deletesData: spec => spec.state === 'absent' || spec.keep !== undefined,
  simulate: (line, host, simulation) =>
    simulateLinks(line, host, simulation) ??
    simulateExtraFiles(line, host, simulation) ??
    simulateMountedPaths(line, host, simulation),
}
