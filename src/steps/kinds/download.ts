import { embedScript } from '../../embed/script.ts'
import { exit } from '../../os/exit.ts'
import { scriptOp, parseScriptCall, type InstantSimulator } from '../../os/scriptCall.ts'
import { chooseMode, formatModeForHost } from '../../plan/fileMode.ts'
import type { Op } from '../../plan/step.ts'
import { hideUrlPasswords } from '../../plan/urlPasswords.ts'
import type { DownloadSpec } from '../../playbook/steps.ts'
import { invalidKeys, invalidValue, type KeyPath } from '../errors.ts'
import { downloadSourceFact, rememberSource, simulateDownloadSource } from './downloadSource.ts'
import {
  validateAbsolutePath,
  validateFilePath,
  buildFileContentCheck,
  buildChownOps,
  pathFact,
  readFileTarget,
  expectedAttributes,
} from './paths.ts'
import { listFileWriteWarnings, mountedFact } from './replacedFiles.ts'
import type { StepKind, StepDraft, HostContext } from './stepKind.ts'
import { simulateExtraction, readArchiveMember, draftExtraction, unpackedFact } from './unpack.ts'

const FETCH_SCRIPT_NAME = 'runbook-step-download'

export const FETCH_SCRIPT = embedScript('steps/kinds/download.sh')

/** Returns the operation that downloads a URL to `tempPath`. If `path` is given, the file is then moved there. */
export function buildFetchOp(url: string, tempPath: string, sha256: string, mode = '', path = ''): Op {
  return scriptOp(FETCH_SCRIPT, FETCH_SCRIPT_NAME, [url, tempPath, sha256, mode, path], 3_600)
}

export function readSha256({ read }: HostContext, text: string | undefined, keyPath: KeyPath): string {
  const sha256 = text === undefined ? '' : read.text(text, keyPath).toLowerCase()
  if (text === undefined || /^[0-9a-f]{64}$/.test(sha256)) return sha256
  throw invalidValue(
    keyPath,
    `'${sha256}' is not a sha256 digest`,
    'write 64 hex digits, as sha256sum prints them',
  )
}

function draftDownloadStep(spec: DownloadSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const { host, read } = context
  const url = read.text(spec.url, [...keyPath, 'url'])
  if (!/^https?:\/\/[^\s/]+(\/\S*)?$/.test(url))
    throw invalidValue(
      [...keyPath, 'url'],
      `'${hideUrlPasswords(url)}' is not a valid URL`,
      'start the URL with https:// or http://',
    )
  const sha256 = readSha256(context, spec.sha256, [...keyPath, 'sha256'])
  const validatePath = spec.extract === undefined ? validateFilePath : validateAbsolutePath
  const target = readFileTarget(spec, '0644', context, keyPath, validatePath)
  const { path } = target
  const tempPath = `${path.slice(0, path.lastIndexOf('/'))}/.runbook-download-${path.slice(path.lastIndexOf('/') + 1)}`
  const takes = { p50Seconds: 5, p90Seconds: 60 }
  if (spec.extract !== undefined) {
    const member = readArchiveMember(read, spec.extract, [...keyPath, 'extract'])
    if (sha256 === '')
      throw invalidKeys(
        keyPath,
        "'extract' needs 'sha256'",
        'the digest identifies the archive that the extracted files came from',
      )
    const mode = spec.mode === undefined ? '' : target.mode
    const { goal, op } = draftExtraction(target, mode, { tempPath, sha256, member }, host)
    return { goal, run: [buildFetchOp(url, tempPath, sha256), op], withinSeconds: 30, takes }
  }
  const source = sha256 === '' ? [rememberSource(path, url, host)] : []
  return {
    goal: [
      sha256 === ''
        ? { fact: pathFact.name, host, args: { path }, is: { kind: 'file', ...expectedAttributes(target) } }
        : buildFileContentCheck(target, { file: url, sha256 }, host),
      ...source.map(({ check }) => check),
    ],
    run: [
      buildFetchOp(url, tempPath, sha256, formatModeForHost(target), path),
      ...buildChownOps(target),
      ...source.map(({ op }) => op),
    ],
    withinSeconds: 30,
    takes,
  }
}

/** Simulates a download that always succeeds with the expected digest. */
const simulateDownload: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name !== FETCH_SCRIPT_NAME)
    return simulateDownloadSource(line, host, simulation) ?? simulateExtraction(line, host, simulation)
  const [url = '', tempPath = '', sha256 = '', mode = '', path = ''] = script.args
  const files = simulation.hosts[host]?.files ?? {}
  files[path || tempPath] = {
    content: sha256 === '' ? url : `sha256:${sha256}`,
    mode: chooseMode(mode || '0644', files[path]?.mode),
  }
  return exit(0)
}

export const downloadKind: StepKind<DownloadSpec> = {
  title: 'Download a file, optionally extracting it from an archive',
  does: 'Downloads a file on the host with curl or wget, and verifies its sha256 checksum before replacing the old file. With `extract`, the download is an archive, and a file or folder from it is installed.',
  care: 'Without `sha256`, the file is downloaded again only if the URL changes. An extracted folder is merged into the existing folder. Changed files are replaced, and files that came only from an earlier archive are removed. The host needs tar, and xz, zstd or unzip for those formats.',
  facts: [unpackedFact, downloadSourceFact],
  draft: draftDownloadStep,
  forecast: listFileWriteWarnings,
  warningFact: mountedFact,
  touches: () => ({ goalPaths: true }),
  simulate: simulateDownload,
}
