/**
 * Records on the host which URL each file was downloaded from, as a hash.
 * For a download without a checksum, this is the only way to tell whether the file is up to date.
 */
import { comparisonShellCheck } from './shellChecks.ts'
import { exit } from '../../os/exit.ts'
import {
  createScriptProbe,
  type InstantSimulator,
  parseComparisonScriptOutput,
  parseScriptCall,
  scriptOp,
  simulateComparison,
} from '../../os/scriptCall.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Check, HostName, Op } from '../../plan/step.ts'
import { hideUrlPasswords } from '../../plan/urlPasswords.ts'

const FOLDER = '/var/lib/runbook/downloaded'
const FIND_RECORD = `records=$HOME/.runbook/downloaded; [ ! -O /var/lib/runbook ] || records=${FOLDER}`
const COMPARE_SCRIPT = `${FIND_RECORD}
if [ ! -e "$records/$1" ]; then echo none; elif [ "$(cat "$records/$1")" = "$2" ]; then echo same; else echo other; fi`
const COMPARE_SCRIPT_NAME = 'runbook-step-url-of'
const RECORD_SCRIPT = `${FIND_RECORD}
mkdir -p "$records" && echo "$2" >"$records/$1"`
const RECORD_SCRIPT_NAME = 'runbook-step-note-url'

export const downloadSourceFact: Fact<'same' | 'other'> = {
  name: 'step.downloadedFrom',
  subject: (_, host) => `the URL of the last download on ${host}`,
  about:
    "Whether a file was last downloaded from a URL, args {target, source} as digests of the path and the URL: 'same', 'other', or null if that is not recorded.",
  scope: 'host',
  quick: true,
  probe: createScriptProbe(COMPARE_SCRIPT, COMPARE_SCRIPT_NAME, ['target', 'source']),
  parse: parseComparisonScriptOutput,
  shellCheck: comparisonShellCheck,
}

export function rememberSource(path: string, url: string, host: HostName): { check: Check; op: Op } {
  const [target, source] = [sha256Hex(path), sha256Hex(hideUrlPasswords(url))]
  return {
    check: { fact: downloadSourceFact.name, host, args: { target, source }, is: 'same' },
    op: scriptOp(RECORD_SCRIPT, RECORD_SCRIPT_NAME, [target, source], 30),
  }
}

export const simulateDownloadSource: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  const [target = '', source = ''] = script?.args ?? []
  const [files = {}, record] = [simulation.hosts[host]?.files, `${FOLDER}/${target}`]
  if (script?.name === COMPARE_SCRIPT_NAME) return simulateComparison(files[record]?.content, source)
  if (script?.name !== RECORD_SCRIPT_NAME) return undefined
  files[record] = { content: source, mode: '0644' }
  return exit(0)
}
