import { FREE_MB } from '../../os/diskSpace.ts'
import { FORCE_RAFT_SNAPSHOT } from '../docker/forceNewCluster.ts'
import { UCP_LOGIN_SCRIPT } from '../ucp/scripts.ts'

/**
 * Shell code that stops Docker until the script exits.
 * It also stops docker.socket, through which systemd would start Docker again at the next request.
 * Docker's unit allows three starts in a minute, and `reset-failed` clears that count.
 */
const STOP_DOCKER = `sockets=
systemctl is-active --quiet docker.socket && sockets=docker.socket
back() { systemctl reset-failed $sockets docker 2>/dev/null; systemctl start $sockets docker; }
trap 'back' EXIT
trap 'exit 143' TERM INT HUP
systemctl stop $sockets docker || exit`

/** Archives the swarm state with Docker stopped, and restarts Docker even on failure. Arguments: FOLDER. */
export const ARCHIVE_SWARM = `set -u; umask 077
mkdir -p "$1" || exit
root=$(docker info --format '{{.DockerRootDir}}') || exit
[ -d "$root/swarm" ] || { echo "runbook: there is no $root/swarm" >&2; exit 3; }
${STOP_DOCKER}
tar -C "$root" -cf "$1/.swarm.tar.tmp" swarm || { rm -f "$1/.swarm.tar.tmp"; exit 2; }
mv -f "$1/.swarm.tar.tmp" "$1/swarm.tar" || exit
trap - EXIT
back`

/** Deletes the partial archive `$tmp` on exit, since it may have filled Docker's disk. */
const DELETE_TMP_ON_EXIT = `trap 'rm -f "$tmp"' EXIT
trap 'exit 143' TERM INT HUP`

/** Disk space that must remain free on the host after an image archive is written. */
export const SPARE_MB = 1024

/** Saves a command's stdout as an archive. Arguments: FOLDER FILE COMMAND…. */
export const SAVE_STDOUT = `set -u; umask 077
folder=$1 file=$2 tmp=$1/.$2.tmp
shift 2
mkdir -p "$folder" || exit
${DELETE_TMP_ON_EXIT}
"$@" </dev/null >"$tmp" || exit
[ -s "$tmp" ] || { echo 'runbook: nothing was printed' >&2; exit 1; }
mv -f "$tmp" "$folder/$file"`

/** Runs UCP's backup command, adding --no-passphrase if the image supports it (late 3.1 releases require it). Arguments: IMAGE COMMAND…. */
export const ADD_NO_PASSPHRASE_FLAG = `image=$1
shift
case $(docker run --rm "$image" backup --help 2>&1) in *--no-passphrase*) set -- "$@" --no-passphrase ;; esac
exec "$@"`

/**
 * Backs up UCP through its API. Arguments: PORT FOLDER. Stdin: the login, then the request, one line each. UCP writes
 * the file itself, into a folder that must be owned by the user `nobody`.
 */
export const BACK_UP_UCP_BY_API = `set -u; umask 077
IFS= read -r body
IFS= read -r want
made=$2/ucp
group=nogroup
grep -q '^nogroup:' /etc/group || group=nobody
mkdir -p "$made" && chown "nobody:$group" "$made" && rm -f "$made"/* || exit
asked=$(mktemp) || exit
trap 'rm -f "$asked"' EXIT
printf '%s' "$want" >"$asked"
${UCP_LOGIN_SCRIPT}
said=$(as_admin -X POST -H 'Content-Type: application/json' --data-binary "@$asked" "$url/api/ucp/backup") || exit
id=$(printf '%s' "$said" | sed -n 's/.*"id": *"\\([^"]*\\)".*/\\1/p')
[ -n "$id" ] || id=$(printf '%s' "$said" | tr -d '" \\n')
case $id in '' | *[!A-Za-z0-9_-]*) echo "runbook: UCP named no backup: $said" >&2; exit 1 ;; esac
while :; do
  said=$(as_admin "$url/api/ucp/backup/$id") || exit
  case $(printf '%s' "$said" | sed -n 's/.*"backupState": *"\\([^"]*\\)".*/\\1/p') in
    SUCCESS) break ;;
    FAILED) printf 'runbook: UCP could not make its backup: %s\\n' "$said" >&2; exit 1 ;;
  esac
  sleep 3
done
[ -s "$made/ucp.tar" ] || { echo "runbook: UCP says that its backup is made, and $made/ucp.tar is not there" >&2; exit 1; }
chown 0:0 "$made/ucp.tar" && chmod 0600 "$made/ucp.tar" && mv -f "$made/ucp.tar" "$2/ucp.tar" && rm -rf "$made"`

/** Shell code that sets `$at` to the folder with a DTR replica's images: a host path or the mount point of its volume. */
const FIND_IMAGE_FOLDER = `case $place in
/*) at=$place ;;
*)
  at=
  for one in "$place" "dtr-registry-nfs-$id" "dtr-nfs-registry-$id" "dtr-registry-$id"; do
    [ -z "$one" ] || at=$(docker volume inspect --format '{{.Mountpoint}}' "$one" 2>/dev/null) && [ -n "$at" ] && break
  done ;;
esac
[ -d "$at" ] || { echo "runbook: no volume of replica $id holds images here" >&2; exit 3; }`

/**
 * Script that archives a DTR replica's images. Arguments: OUTPUT-FOLDER REPLICA-ID STORAGE-PATH IS-SHARED.
 * Fails if a shared storage folder is empty, which means that it is not mounted.
 * Ignores tar's exit code 1 (a push changed a folder), because stored layers never change.
 */
export const ARCHIVE_DTR_IMAGES = `set -u; umask 077
folder=$1 id=$2 place=$3
${FIND_IMAGE_FOLDER}
[ -z "$4" ] || [ -n "$(find "$at" -type f 2>/dev/null | head -n 1)" ] ||
  { echo "runbook: there is no file in $at, so the storage of the images is not mounted there" >&2; exit 3; }
mkdir -p "$folder" || exit
# Of an attempt before, or of a set that never came into its store, and that nobody goes on with once a later one is made.
for old in "\${folder%/*}"/*/images.tar; do
  { [ "$old" != "$folder/images.tar" ] && [ ! -e "\${old%/*}/dtr.tar.kept" ]; } || rm -f "$old"
done
need=$(du -sm "$at" 2>/dev/null | cut -f 1)
${FREE_MB}
free=$(free_mb "$folder") || exit
[ "$free" -gt "$((need + need / 50 + ${String(SPARE_MB)}))" ] ||
  { echo "runbook: the images take $need MB, and $free MB are free in $folder: name a larger disk as backup.spool" >&2; exit 3; }
${DELETE_TMP_ON_EXIT}
tmp=$folder/.images.tar.tmp
tar -C "$at" --exclude='_uploads/*' -cf "$tmp" . || [ $? -eq 1 ] || exit 2
mv -f "$tmp" "$folder/images.tar"`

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

/** While this file lies in the restore's folder, the host's swarm state is half restored and may be overwritten. */
export const RESTORING_MARKER = '.restoring'

/** Replaces `RESTORING_MARKER` once a swarm without UCP can be used, until it has its Raft snapshot and no dead nodes. */
export const FINISHING_MARKER = '.finishing'

/**
 * Shell code that restores the swarm state and makes this host the only manager. Arguments: FOLDER ADDRESS.
 * It refuses to run on a host that is already in a swarm, except to resume its own interrupted run.
 */
const LOAD_SWARM_STATE = `root=$(docker info --format '{{.DockerRootDir}}') || exit
state=$(docker info --format '{{.Swarm.LocalNodeState}}') || exit
[ "$state" = inactive ] || [ -e "$1/${RESTORING_MARKER}" ] || { echo "runbook: this host is in a swarm ($state)" >&2; exit 3; }
: >"$1/${RESTORING_MARKER}" || exit
${STOP_DOCKER}
rm -rf "$root/swarm" && tar -C "$root" -xf "$1/swarm.tar" || exit
trap - EXIT
back || exit
tries=0
while :; do
  state=$(docker info --format '{{.Swarm.LocalNodeState}}' 2>/dev/null)
  # Without a majority the client waits for a leader, though the engine took the key.
  [ "$state" != locked ] || timeout 30 docker swarm unlock <"$1/unlock-key" || [ $? = 124 ] || exit
  docker swarm init --force-new-cluster --advertise-addr "$2" >/dev/null 2>"$1/.said" && break
  tries=$((tries + 1))
  [ $tries -lt 20 ] || { cat "$1/.said" >&2; exit 1; }
  sleep 3
done`

const REMOVE_SWARM_ARCHIVE = 'rm -f "$1/swarm.tar" "$1/unlock-key" "$1/.said"'

/** Restores the swarm under UCP. `REMOVE_STALE_UCP` must follow. Arguments: FOLDER ADDRESS. */
export const RESTORE_SWARM = `set -u; umask 077
${LOAD_SWARM_STATE}
${REMOVE_SWARM_ARCHIVE} "$1/${RESTORING_MARKER}"`

/** Shell code that demotes and removes the unreachable swarm nodes. Arguments: nodes to wait for and never remove. */
const REMOVE_DEAD_NODES = `tries=0
while [ $tries -lt 15 ] && docker node ls --format '{{.Status}}' | grep -q Unknown; do sleep 3; tries=$((tries + 1)); done
away() { for name; do docker node ls --format '{{.Hostname}} {{.Status}}' | grep -qxF "$name Ready" || return 0; done; return 1; }
tries=0
while [ $tries -lt 100 ] && away "$@"; do sleep 3; tries=$((tries + 1)); done
nodes=$(docker node ls --format '{{.ID}}|{{.Status}}|{{.Hostname}}|{{.ManagerStatus}}') || exit
printf '%s\\n' "$nodes" | while IFS='|' read -r id status name manager; do
  [ "$status" != Ready ] || continue
  case " $* " in *" \${name:-$id} "*) continue ;; esac
  [ -z "$manager" ] || docker node demote "$id" >/dev/null || exit
  docker node rm --force "$id" >/dev/null || exit
done || exit`

/** Removes dead nodes from a restored swarm without UCP. Arguments: the nodes to keep. */
export const REMOVE_RESTORED_NODES = `set -u
${REMOVE_DEAD_NODES}`

/**
 * Restores a swarm without UCP and removes its dead nodes. Arguments: FOLDER ADDRESS, then the nodes to keep.
 * If an earlier attempt has created the swarm, only the rest is done.
 */
export const RESTORE_PLAIN_SWARM = `set -u; umask 077
restoring="$1/${RESTORING_MARKER}" finishing="$1/${FINISHING_MARKER}"
[ "$(docker info --format '{{.Swarm.LocalNodeState}}')" != inactive ] || rm -f "$finishing"
if [ -e "$restoring" ] && docker node ls >/dev/null 2>&1; then mv "$restoring" "$finishing" || exit; fi
if [ ! -e "$finishing" ]; then
${LOAD_SWARM_STATE}
mv "$restoring" "$finishing" || exit
fi
${REMOVE_SWARM_ARCHIVE}
shift 2
${FORCE_RAFT_SNAPSHOT}
${REMOVE_RESTORED_NODES}
rm -f "$finishing"`

/**
 * Removes the old managers from a restored swarm's Raft snapshot, then its dead nodes and UCP's leftovers, except the licence.
 * Arguments: nodes to keep.
 */
export const REMOVE_STALE_UCP = `set -u
${FORCE_RAFT_SNAPSHOT}
names=$(docker service ls --format '{{.Name}}') || exit
for name in $(printf '%s\\n' "$names" | grep '^ucp-'); do docker service rm "$name" >/dev/null || exit; done
${REMOVE_DEAD_NODES}
tries=0
while :; do
  docker ps --all --quiet --filter 'name=^/?(ucp-|k8s_)' | while read -r id; do docker rm --force --volumes "$id" >/dev/null 2>&1; done
  docker volume ls --quiet --filter name=ucp- | grep '^ucp-' | while read -r name; do docker volume rm "$name" >/dev/null 2>&1; done
  left=$(docker ps --all --format '{{.Names}}' --filter 'name=^/?(ucp-|k8s_)'; docker volume ls --quiet --filter name=ucp- | grep '^ucp-')
  [ -n "$left" ] || break
  tries=$((tries + 1))
  [ $tries -lt 15 ] || { echo "runbook: this of UCP is still here:" $left >&2; exit 1; }
  sleep 2
done
names=$(docker config ls --format '{{.Name}}') || exit
for name in $(printf '%s\\n' "$names" | grep '^com\\.docker\\.ucp\\.'); do docker config rm "$name" >/dev/null || exit; done`

/** Feeds an archive to a command's stdin and deletes the archive on success. Arguments: FILE COMMAND…. */
export const FEED_ARCHIVE = `set -u
file=$1
shift
"$@" <"$file" || exit
rm -f "$file"`

/**
 * Shell code that sets `$own` to the path of the marker file that says "DTR's images are restored".
 * The file is kept in a volume of the DTR replica, so that it disappears if the replica is destroyed.
 */
const FIND_RESTORE_MARKER = `own=$(docker volume inspect --format '{{.Mountpoint}}' "dtr-ca-$id" 2>/dev/null)
[ -d "$own" ] || own=$folder
own=$own/.runbook-\${folder##*/}`

/**
 * Script that restores DTR's missing image files. Arguments: ARCHIVE-FOLDER REPLICA-ID STORAGE-PATH.
 * Files of the right size are skipped: tar deletes a file before rewriting it, which would break running pulls.
 */
export const RESTORE_IMAGES = `set -u
folder=$1 id=$2 place=$3
${FIND_IMAGE_FOLDER}
${FIND_RESTORE_MARKER}
(cd "$at" && find . -type f -printf '%s %p\\n') >"$folder/.there" || exit
tar --numeric-owner --quoting-style=literal -tvf "$folder/images.tar" >"$folder/.kept" || exit
awk 'NR == FNR && FILENAME == ARGV[1] { there[$0]; next }
/^-/ { size = $3; for (i = 0; i < 5; i++) sub(/^[^ ]+ +/, ""); if ((size " " $0) in there) print }' "$folder/.there" "$folder/.kept" >"$folder/.whole" || exit
tar -C "$at" --no-overwrite-dir --anchored --no-wildcards -X "$folder/.whole" -xf "$folder/images.tar" || exit
mark=$at/.runbook-\${folder##*/}
: >"$mark" && ln -sfn "$mark" "$own" && ln -sfn "$own" "$folder/images.restored.kept" &&
  rm -f "$folder/images.tar" "$folder/.there" "$folder/.kept" "$folder/.whole"`

/** Deletes any partial image archive and fails if an archive of this size would not fit. Arguments: FOLDER MB. */
export const REQUIRE_DISK_SPACE = `mkdir -p "$1" && rm -f "$1/images.tar" || exit
${FREE_MB}
free=$(free_mb "$1") || exit
[ "$free" -gt "$(($2 + ${String(SPARE_MB)}))" ] ||
  { echo "runbook: the archive takes $2 MB, and $free MB are free in $1: name a larger disk as backup.spool" >&2; exit 3; }`

/**
 * Script that creates a marker file which says "the snapshot of the images still has to be restored".
 * The file is on the host, so that an interrupted restore can be resumed from any computer.
 */
export const MARK_IMAGES_PENDING = `mkdir -p "$1" && : >"$1/images.wanted.kept"`

/** Deletes that marker file. Arguments: FOLDER. */
export const UNMARK_IMAGES_PENDING = `rm -f "$1/images.wanted.kept"`

/** Script that adds `"reset":true` to the record of each backup set. Arguments: FOLDER. */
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
