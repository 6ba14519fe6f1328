import { embedScript } from '../../embed/script.ts'
import { quote } from '../../plan/quote.ts'

export const pathScript = embedScript('products/storage/pathMarkers.sh')

export const SERVER_IS_SILENT = 'the file server does not answer'

/**
 * Wraps a command in a timeout, because access to a mount hangs when its file server is down. The wrapper turns the hang into an
 * ordinary error, so that the query gets a result instead of timing out.
 */
const failIfSilent = (storage: string, seconds: number, command: string): string =>
  `if [ "\${silent_storage-}" != "${storage}" ]; then
  timeout -s KILL ${seconds} ${command} "$0" "$@"
  code=$?; [ $code = 124 ] || [ $code = 137 ] || exit $code
fi
echo '${SERVER_IS_SILENT}' >&2; exit 32`

export const boundedPathScript = failIfSilent('$2', 10, `sh -c ${quote(pathScript)}`)

const NFS_MARKERS = embedScript('products/storage/nfsMarkers.sh')

export const nfsScript = failIfSilent('$2:${3%/}', 20, `unshare --mount sh -c ${quote(NFS_MARKERS)}`)

export const SILENT_SERVER_GUARD = embedScript('products/storage/silentServer.sh')

/**
 * Shell functions that make `curl` and `docker` fail at once for volume queries, for use while the NFS server is down. Docker
 * accesses each volume that it lists or inspects, so it would hang on DTR's NFS volume.
 */
export const REFUSE_VOLUME_QUERIES = `curl() { case $* in *docker.sock*/volumes*) return 28 ;; esac; command curl "$@"; }
docker() { case $* in 'volume ls'* | volume*-nfs-*) echo '${SERVER_IS_SILENT}' >&2; return 1 ;; esac; command docker "$@"; }`

const AS_OWNER = embedScript('products/storage/asOwner.sh')

export const deleteMarkerScript = `${AS_OWNER}\nas_owner "\${1%/*}" rm -f "$1"`

/**
 * Script that tells what an NFS export contains: it prints `markers` for this cluster's marker files, and `images` for images.
 * Arguments: SERVER EXPORT OPTIONS CLUSTER [SECONDS].
 * A timeout exits with 32, like a failed mount, because runbook would treat the usual code 124 as a failed query.
 */
export const nfsRemainsScript = `timeout "\${5:-20}" unshare --mount sh -c '
mount --make-rprivate / && mount -t nfs -o "\${3:+$3,}ro" "$1:$2" /mnt && names=$(ls -A /mnt) || exit 32
for name in $names; do
  case $name in .runbook-"$4".*) echo markers ;; docker) echo images ;; esac
done
' "$0" "$@" || exit 32`

export const s3Script = embedScript('products/storage/s3Markers.sh')
