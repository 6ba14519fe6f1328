import { embedScript } from '../../embed/script.ts'
import { FREE_MB } from '../../os/diskSpace.ts'
import { LOGIN_REFUSED, LOGIN_ERROR } from '../ucp/scripts.ts'

export const ARCHIVE_SWARM = embedScript('products/backupSets/archiveSwarm.sh')
const DELETE_TMP_ON_EXIT = embedScript('products/backupSets/deleteTmpOnExit.sh')

/** Disk space that must remain free on the host after an image archive is written. */
export const SPARE_MB = 1024

/** Saves a command's stdout as an archive. Arguments: FOLDER FILE COMMAND…. */
export const SAVE_STDOUT = `set -u; umask 077
folder=$1 file=$2 tmp=$1/.$2.tmp
shift 2
mkdir -p "$folder" || exit
${DELETE_TMP_ON_EXIT}
"$@" </dev/null >"$tmp" || exit
[ -s "$tmp" ] || { echo 'runbook: the backup command wrote no data' >&2; exit 1; }
mv -f "$tmp" "$folder/$file"`

/** Runs UCP's backup command, adding --no-passphrase if the image supports it (late 3.1 releases require it). Arguments: IMAGE COMMAND…. */
export const ADD_NO_PASSPHRASE_FLAG = `image=$1
shift
case $(docker run --rm "$image" backup --help 2>&1) in *--no-passphrase*) set -- "$@" --no-passphrase ;; esac
exec "$@"`

export const BACK_UP_UCP_BY_API = embedScript('products/backupSets/backUpUcp.sh', {
  LOGIN_REFUSED,
  LOGIN_ERROR,
})

export const ARCHIVE_DTR_IMAGES = embedScript('products/backupSets/archiveDtrImages.sh', { SPARE_MB })

/** Builds the script that archives the swarm's CA and unlock key, with extra commands for UCP. */
const buildConfigArchiveScript = (ucpCommands: string): string => `set -u; umask 077
cd "$1/papers" || exit
docker swarm ca >swarm-ca.pem || exit
${ucpCommands}if ! docker swarm unlock-key --quiet >unlock-key 2>said; then
  grep -q 'no unlock key is set' said || { cat said >&2; exit 1; }
fi
rm -f said
[ -s unlock-key ] || rm -f unlock-key
tar -cf ../.papers.tar.tmp * || exit
cd .. && mv -f .papers.tar.tmp papers.tar && rm -rf papers`

/** Archives the playbook, both CAs, the licence and the swarm's unlock key. Arguments: FOLDER PORT. */
export const ARCHIVE_UCP_CONFIG =
  buildConfigArchiveScript(`curl -sSk --fail --max-time 20 "https://127.0.0.1:$2/ca" >ucp-ca.pem || exit
names=$(docker config ls --format '{{.Name}}') || exit
name=$(printf '%s\\n' "$names" | grep -E '^com\\.docker\\.license(-[0-9]+)?$' | sort -t - -k 2n | tail -n 1)
if [ -n "$name" ]; then
  data=$(docker config inspect --format '{{json .Spec.Data}}' "$name") || exit
  printf '%s' "$data" | tr -d '"' | base64 -d >license.lic || exit
fi
`)

/** Archives the playbook, CA and unlock key of a swarm without UCP. Arguments: FOLDER. */
export const ARCHIVE_SWARM_CONFIG = buildConfigArchiveScript('')

/** Script that deletes an archive after its upload, and leaves an empty FILE.kept as proof. Arguments: FOLDER FILE. */
export const MARK_UPLOADED = `umask 077
: >"$1/$2.kept" && rm -f "$1/$2"`

/** Prints whether a backup archive was uploaded, and whether it is still on this host. Arguments: FOLDER FILE. */
export const PRINT_ARCHIVE_STATE = `[ ! -e "$1/$2.kept" ] || echo kept=1
[ ! -e "$1/$2" ] || echo staged=1
echo end=1`

/** Prints the host's time, then each recorded backup set with its start time. Arguments: FOLDER. */
export const PRINT_BACKUP_RECORDS = `echo "now=$(date +%s)"
for one in "$1"/*.json; do
  [ -f "$one" ] || continue
  echo "file=$one"
  echo "set=$(stat -c %Y "\${one%.json}.begun" 2>/dev/null || stat -c %Y "$one") $(tr -d '\\n' <"$one")"
done
echo end=1`

/** Prints the names of all backup sets ever started, including incomplete sets. Arguments: FOLDER. */
export const PRINT_BACKUP_NAMES = `for one in "$1"/*.begun; do
  [ -f "$one" ] || continue
  one=\${one##*/}; echo "\${one%.begun}"
done
echo end=1`

/** Prints the record of one backup set. Arguments: FOLDER SET. */
export const PRINT_BACKUP_RECORD = `if [ -f "$1/$2.json" ]; then tr -d '\\n' <"$1/$2.json"; echo; fi
echo end=1`

/**
 * Marker file in the working folder of a restore. While it exists, the host's swarm state is only partly restored, so a retry may
 * overwrite that state.
 */
export const RESTORING_MARKER = '.restoring'

/**
 * Marker file that shows that a restored swarm (without UCP) works again, but still needs its cleanup.
 * It replaces `RESTORING_MARKER`, and is deleted once a Raft snapshot is written and the dead nodes are removed.
 */
export const FINISHING_MARKER = '.finishing'

export const RESTORE_SWARM = embedScript('products/backupSets/restoreSwarm.sh', { RESTORING_MARKER })
export const RESTORE_PLAIN_SWARM = embedScript('products/backupSets/restorePlainSwarm.sh', {
  RESTORING_MARKER,
  FINISHING_MARKER,
})
export const REMOVE_STALE_UCP = embedScript('products/backupSets/removeStaleUcp.sh')

/** Feeds an archive to a command's stdin and deletes the archive on success. Arguments: FILE COMMAND…. */
export const FEED_ARCHIVE = `set -u
file=$1
shift
"$@" <"$file" || exit
rm -f "$file"`

const FIND_RESTORE_MARKER = embedScript('products/backupSets/findRestoreMarker.sh')
export const RESTORE_IMAGES = embedScript('products/backupSets/restoreDtrImages.sh')

/** Deletes any partial image archive and fails if an archive of this size would not fit. Arguments: FOLDER MB. */
export const REQUIRE_DISK_SPACE = `mkdir -p "$1" && rm -f "$1/images.tar" || exit
${FREE_MB}
free=$(free_mb "$1") || exit
[ "$free" -gt "$(($2 + ${SPARE_MB}))" ] ||
  { echo "runbook: the archive needs $2 MB plus a reserve of ${SPARE_MB} MB, but $1 has $free MB free: set backup.spool to a larger disk" >&2; exit 3; }`

/**
 * Script that creates a marker file which says "the snapshot of the images still has to be restored".
 * The file is on the host, so that an interrupted restore can be resumed from any computer.
 */
export const MARK_IMAGES_PENDING = `mkdir -p "$1" && : >"$1/images.wanted.kept"`

/** Deletes the marker file that `MARK_IMAGES_PENDING` creates. Arguments: FOLDER. */
export const UNMARK_IMAGES_PENDING = `rm -f "$1/images.wanted.kept"`

/** Script that notes that `runbook reset` has run, by adding `"reset":true` to each backup's JSON file. Arguments: FOLDER. */
export const NOTE_RESET = `for one in "$1"/*.json; do
  [ ! -f "$one" ] || grep -q '"reset":true' "$one" || sed -i '1s/^{/{"reset":true,/' "$one" || exit
done`

/** Records that the image snapshot was restored for a replica. Arguments: FOLDER ID. */
export const MARK_IMAGES_RESTORED = `set -u
folder=$1 id=$2
${FIND_RESTORE_MARKER}
mkdir -p "$folder" && : >"$own" && ln -sfn "$own" "$folder/images.restored.kept" && rm -f "$folder/images.wanted.kept"`

/** Extracts the swarm's unlock key, if any, from the backup's configuration archive (papers.tar). Arguments: FOLDER. */
export const EXTRACT_UNLOCK_KEY = `umask 077
names=$(tar -tf "$1/papers.tar") || exit
if printf '%s\\n' "$names" | grep -qx 'unlock-key'; then tar -C "$1" -xf "$1/papers.tar" unlock-key || exit; fi
rm -f "$1/papers.tar"`

export const DETACH_REPLICA = embedScript('products/backupSets/detachReplica.sh')
