import { embedScript } from '../../embed/script.ts'

const OLD_STORAGE = embedScript('products/storage/oldStorage.sh')
const LIST_DIFFERENCES = embedScript('products/storage/listDifferences.sh')

/**
 * Builds the script that compares a registry's storage with a new storage file by file, and prints the counts.
 * `buildStorageCommand` supplies its arguments.
 */
export const buildCompareScript = (findOld: string): string => String.raw`access=ro wanted=.
${OLD_STORAGE}
${findOld}
${LIST_DIFFERENCES}
awk '{ isTag = $1 ~ "/_manifests/tags/[^/]+/current/link$" }
  FILENAME ~ "/old$" { files++; old[$1] }
  FILENAME ~ "/new$" && isTag { tags[$1]; if (!($1 in old)) extra++ }
  FILENAME ~ "/due$" { if ($1 in tags) moved++; else missing++ }
  END { printf "files=%d missing=%d moved=%d extra=%d\n", files, missing, moved, extra }' "$work/old" "$work/new" "$work/due"`

const COPY = embedScript('products/storage/copy.sh')

export const buildCopyScript = (findOld: string): string => [OLD_STORAGE, findOld, COPY].join('\n')
