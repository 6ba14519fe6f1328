import { parseKeyValueLines, getProperty, requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact, type TypedQuery } from '../../plan/fact.ts'
import { quote } from '../../plan/quote.ts'
import type { Command } from '../../plan/step.ts'
import type { ReplicaSpec, StorageSpec } from '../../playbook/topology.ts'
import { toDirectlyAccessibleStorage } from '../storage/target.ts'
import type { StorageSettings } from './settings.ts'

/** Awk program that reads file listings of the new and the old storage, and counts the files missing from the new. */
const COUNT_MISSING_AWK = `{ name = $0; sub(/^[no] [0-9]+ /, "", name) }
$1 == "n" { have[name] = $2; next }
$1 == "unread" { unread = 1; next }
{ looked++; if (have[name] != $2) { missing++; if (first == "") first = name } }
END { if (unread) exit 1; printf "looked=%d\\nmissing=%d\\nfirst=%s\\nend=1\\n", looked, missing, first }`

/**
 * Checks that DTR's image files were copied to the new storage, by comparing file names and sizes. Arguments:
 * - the number of files to compare, or 'all'
 * - the id of the DTR replica
 * - the new storage: either `path PATH` or `nfs SERVER EXPORT OPTIONS`
 * Exits with 3 if the new folder is missing, and with 32 if the NFS mount fails.
 */
export const compareStorageScript = `most=$1 id=$2; shift 2
old=$(docker inspect --format '{{range .Mounts}}{{if eq .Destination "/storage"}}{{.Source}}{{end}}{{end}}' "dtr-registry-$id") || exit
[ -n "$old" ] || { echo "dtr-registry-$id has nothing at /storage" >&2; exit 1; }
limit=; [ "$most" = all ] || limit='timeout -s KILL 20'
apart=; [ "$1" != nfs ] || apart='unshare --mount'
exec $limit $apart sh -c '
set -u
sum=$1 most=$2 old=$3 kind=$4 new=$5
cd "$old" || exit 1
if [ "$kind" = nfs ]; then
  mount --make-rprivate / && mount -t nfs -o "\${7:+$7,}ro" "$new:$6" /mnt || exit 32
  new=/mnt
fi
[ -d "$new" ] || exit 3
names() {
  # A name that nothing has makes the look at sizes fail, too.
  { find . -type f ! -name ".runbook-*" ! -path "*/_uploads/*" || echo "?"; } | if [ "$most" = all ]; then cat; else head -n "$most"; fi | tr "\\n" "\\000"
}
{
  names | (cd "$new" && xargs -0 -r stat -c "n %s %n" 2>/dev/null)
  names | xargs -0 -r stat -c "o %s %n" || echo unread
} | awk "$sum"' "$0" ${quote(COUNT_MISSING_AWK)} "$most" "$old" "$@"`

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
  probe: args =>
    compareStorageCommand(
      SAMPLE_SIZE,
      requireStringArg(args, 'id'),
      getProperty(args, 'target') as readonly string[],
    ),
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
  return result !== undefined && ['local', 'path', 'nfs'].includes(currentStorage?.kind ?? '')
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
