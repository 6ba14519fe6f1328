import { comparisonShellCheck } from './shellChecks.ts'
import { hash } from 'node:crypto'
import { embedScript } from '../../embed/script.ts'
import { exit } from '../../os/exit.ts'
import {
  scriptOp,
  createScriptProbe,
  parseComparisonScriptOutput,
  parseScriptCall,
  simulateComparison,
  type InstantSimulator,
} from '../../os/scriptCall.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Check, Op } from '../../plan/step.ts'
import { invalidValue, type KeyPath } from '../errors.ts'
import type { ValueReader } from '../language/reader.ts'
import type { FileTarget } from './paths.ts'

const CHECK_SCRIPT_NAME = 'runbook-step-unpacked'
const EXTRACT_SCRIPT_NAME = 'runbook-step-unpack'

const LOCATE_RECORD = embedScript('steps/kinds/unpackRecord.sh')

const CHECK_SCRIPT = `path=$1 from="$2 $3"
${LOCATE_RECORD}
if [ ! -e "$path" ]; then LC_ALL=C stat -- "$path" 2>&1 | grep -q 'No such file or directory' && echo none; exit; fi
[ -f "$record" ] || { echo other; exit; }
[ -d "$path" ] && cd -- "$path" || cd -- "\${path%/*}/" || exit
if [ "$(head -n 1 "$record")" = "$from" ] &&
  [ "$(sed 1d "$record" | cut -d' ' -f3- | files 2>/dev/null)" = "$(sed 1d "$record")" ]
then echo same; else echo other; fi`

const EXTRACT_SCRIPT = embedScript('steps/kinds/unpack.sh')

export const unpackedFact: Fact<'same' | 'other'> = {
  name: 'step.unpacked',
  about:
    "Whether args {path} is an unchanged copy of the entry args {member} of the archive with the digest args {sha256}: 'same' or 'other'; null if nothing is there.",
  scope: 'host',
  probe: createScriptProbe(CHECK_SCRIPT, CHECK_SCRIPT_NAME, ['path', 'sha256', 'member']),
  parse: parseComparisonScriptOutput,
  shellCheck: comparisonShellCheck,
}

export function readArchiveMember(read: ValueReader, text: string, keyPath: KeyPath): string {
  const name = read.text(text, keyPath)
  if (!/^\/|(^|\/)\.\.(\/|$)/.test(name)) return name
  throw invalidValue(keyPath, `'${name}' is not a relative path inside an archive`)
}

/** Builds a step that extracts a file or folder and deletes the archive. By default, new files have the archive's modes and belong to root. */
export function draftExtraction(
  { path, owner = '', group = '' }: FileTarget,
  mode: string,
  { tempPath, sha256, member }: Readonly<Record<'tempPath' | 'sha256' | 'member', string>>,
  host: string,
): { readonly goal: readonly Check[]; readonly op: Op } {
  const ownership = group === '' ? owner : `${owner}:${group}`
  const is = {
    ...(mode !== '' && { mode }),
    ...(owner !== '' && { owner }),
    ...(group !== '' && { group }),
  }
  return {
    goal: [
      { fact: unpackedFact.name, host, args: { path, sha256, member }, is: 'same' },
      ...(Object.keys(is).length === 0 ? [] : [{ fact: 'step.path', host, args: { path }, is }]),
    ],
    op: scriptOp(EXTRACT_SCRIPT, EXTRACT_SCRIPT_NAME, [tempPath, path, sha256, member, mode, ownership], 600),
  }
}

/** Simulates an extraction by storing a fingerprint of the archive and member. */
export const simulateExtraction: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  const files = simulation.hosts[host]?.files ?? {}
  const fingerprint = (sha256: string, member: string): string =>
    `sha256:${hash('sha256', `${sha256} ${member}`)}`
  if (script?.name === CHECK_SCRIPT_NAME) {
    const [path = '', sha256 = '', member = ''] = script.args
    return simulateComparison(files[path]?.content, fingerprint(sha256, member))
  }
  if (script?.name !== EXTRACT_SCRIPT_NAME) return undefined
  const [tempPath = '', path = '', sha256 = '', member = '', mode = ''] = script.args
  Reflect.deleteProperty(files, tempPath)
  files[path] = { content: fingerprint(sha256, member), mode: mode || (files[path]?.mode ?? '0755') }
  return exit(0)
}
