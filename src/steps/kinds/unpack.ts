import { createHash } from 'node:crypto'
import { exit } from '../../os/exit.ts'
import {
  scriptOp,
  createScriptProbe,
  parseComparisonScriptOutput,
  parseScriptCall,
  simulateComparison,
  type CommandSimulator,
} from '../../os/scriptCall.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Check, Op } from '../../plan/step.ts'
import { invalidValue, type KeyPath } from '../errors.ts'
import type { FileTarget } from './paths.ts'
import { keepLabel } from './selinuxLabel.ts'

const CHECK_SCRIPT_NAME = 'runbook-step-unpacked'
const EXTRACT_SCRIPT_NAME = 'runbook-step-unpack'

/** Shell code that locates the file in which runbook recorded an archive's digest and the files extracted from it. */
const LOCATE_RECORD = `records=$HOME/.runbook/unpacked
[ ! -O /var/lib/runbook ] || records=/var/lib/runbook/unpacked
record=$records/$(printf %s "$path" | sha256sum | cut -c1-32)
files() { tr '\\n' '\\0' | xargs -0 stat -c '%s %Y %n' --; }`

const CHECK_SCRIPT = `path=$1 from="$2 $3"
${LOCATE_RECORD}
if [ ! -e "$path" ]; then LC_ALL=C stat -- "$path" 2>&1 | grep -q 'No such file or directory' && echo none; exit; fi
[ -f "$record" ] || { echo other; exit; }
[ -d "$path" ] && cd -- "$path" || cd -- "\${path%/*}/" || exit
if [ "$(head -n 1 "$record")" = "$from" ] &&
  [ "$(sed 1d "$record" | cut -d' ' -f3- | files 2>/dev/null)" = "$(sed 1d "$record")" ]
then echo same; else echo other; fi`

/**
 * Shell script that extracts one file or folder (`member`) from an archive to `path`. `mode` and `owner` are optional.
 * An extracted file replaces the old file. An extracted folder is merged into the existing folder.
 * Files that came from the previous archive and are not in the new one are deleted.
 */
const EXTRACT_SCRIPT = `part=$1 path=$2 from="$3 $4" member=$4 mode=$5 owner=$6
${LOCATE_RECORD}
dir=$(mktemp -d "\${path%/*}/.runbook-XXXXXX") || exit
trap 'rm -rf -- "$dir"' EXIT
# Others may not look into $dir, and what becomes the folder at the path is for all.
all=$dir/all
mkdir "$all" || exit
if tar -tf "$part" >/dev/null 2>&1; then tar -xof "$part" -C "$all"
elif command -v unzip >/dev/null; then unzip -q "$part" -d "$all"
else echo "$part is no tar archive that this host can read, and there is no unzip" >&2; exit 1; fi || exit
chmod 755 "$all" || exit
new=$all/$member
if [ ! -e "$new" ]; then echo "the archive has no $member; it has: $(cd "$all" && echo ./* | cut -c1-200)" >&2; exit 1; fi
[ -z "$owner" ] || chown -R "$owner" "$new" || exit
# With fewer than five digits a folder keeps the group bit that it has from the one above it.
[ -z "$mode" ] || chmod "0$mode" "$new" || exit
mkdir -p "$records" || exit
if [ -d "$new" ]; then
  names=$(cd "$new" && find . -type f | LC_ALL=C sort)
  [ -d "$path" ] || mkdir -m "$(stat -c %a "$new")" "$path" || exit
  # Not "$new/.", with which cp also copies the mode and owner of the folder itself.
  find "$new/" -mindepth 1 -maxdepth 1 -exec sh -c 'cp -a --remove-destination -- "$@" "$0"' "$path/" {} + || exit
  cd -- "$path" || exit
  [ -z "$owner" ] || chown "$owner" . || exit
  [ -z "$mode" ] || chmod "0$mode" . || exit
  if [ -f "$record" ]; then
    sed 1d "$record" | cut -d' ' -f3- | while read -r old; do
      printf '%s\\n' "$names" | grep -qxF -e "$old" || rm -f -- "$old"
    done
  fi
else
  names=\${path##*/}
  if [ -d "$path" ]; then echo "$path is a folder" >&2; exit 1; fi
  ${keepLabel('$path', '$new')}
  mv -f -- "$new" "$path" && cd -- "\${path%/*}/" || exit
fi
{ printf '%s\\n' "$from" && printf '%s\\n' "$names" | files; } >"$record" && rm -f -- "$part"`

/** Reports whether a path was extracted from the given archive and is unmodified. */
export const unpackedFact: Fact<'same' | 'other'> = {
  name: 'step.unpacked',
  about:
    "Whether what is at args {path} is member args {member} of the archive with the digest args {sha256}, unchanged: 'same' or 'other'; null if nothing is there.",
  scope: 'host',
  probe: createScriptProbe(CHECK_SCRIPT, CHECK_SCRIPT_NAME, ['path', 'sha256', 'member']),
  parse: parseComparisonScriptOutput,
}

export function validateArchiveMember(name: string, keyPath: KeyPath): string {
  if (!/^\/|(^|\/)\.\.(\/|$)/.test(name)) return name
  throw invalidValue(keyPath, `'${name}' is not a relative path inside an archive`)
}

/** Builds a step that extracts a file or folder and deletes the archive. By default, files keep their modes and belong to root. */
export function draftExtraction(
  { path, owner = '', group = '' }: FileTarget,
  mode: string,
  {
    tempPath,
    sha256,
    member,
  }: { readonly tempPath: string; readonly sha256: string; readonly member: string },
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
export const simulateExtraction: CommandSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  const files = simulation.hosts[host]?.files ?? {}
  const fingerprint = (sha256: string, member: string): string =>
    `sha256:${createHash('sha256').update(`${sha256} ${member}`).digest('hex')}`
  if (script?.name === CHECK_SCRIPT_NAME) {
    const [path = '', sha256 = '', member = ''] = script.args
    return simulateComparison(files[path]?.content, fingerprint(sha256, member))
  }
  if (script?.name !== EXTRACT_SCRIPT_NAME) return undefined
  const [tempPath = '', path = '', sha256 = '', member = '', mode = ''] = script.args
  Reflect.deleteProperty(files, tempPath)
  files[path] = { content: fingerprint(sha256, member), mode: mode === '' ? '0755' : mode }
  return exit(0)
}
