import { embedScript } from '../../embed/script.ts'
import { quote } from '../../plan/quote.ts'

export const pathScript = embedScript('products/storage/pathMarkers.sh')

/** `pathScript`, given up after ten seconds. A mount whose server is dead does not fail, it hangs. */
export const boundedPathScript = `exec timeout -s KILL 10 sh -c '${pathScript}' "$0" "$@"`

const NFS_MARKERS = embedScript('products/storage/nfsMarkers.sh')

export const nfsScript = `exec timeout 20 unshare --mount sh -c ${quote(NFS_MARKERS)} "$0" "$@"`

/**
 * Script that prints `markers` if an NFS export has marker files of this cluster, and `images` if a registry has written to it.
 * Usage: `SERVER EXPORT OPTIONS CLUSTER [SECONDS]`. Exits with 32 if the export cannot be read in that time: 124 would count as no answer.
 */
export const nfsRemainsScript = `timeout "\${5:-20}" unshare --mount sh -c '
mount --make-rprivate / && mount -t nfs -o "\${3:+$3,}ro" "$1:$2" /mnt && names=$(ls -A /mnt) || exit 32
for name in $names; do
  case $name in .runbook-"$4".*) echo markers ;; docker) echo images ;; esac
done
' "$0" "$@" || exit 32`

export const s3Script = embedScript('products/storage/s3Markers.sh')
