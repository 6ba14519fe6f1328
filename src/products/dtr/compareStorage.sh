# Checks that DTR's image files were copied to the new storage, by comparing file names and sizes. Arguments:
# - the number of files to compare, or 'all'
# - the id of the DTR replica
# - the new storage: either `path PATH` or `nfs SERVER EXPORT OPTIONS`
# Exits with 3 if the new folder is missing, and with 32 if the NFS mount fails.
most=$1 id=$2 kind=$3; shift 2
old=$(docker inspect --format '{{range .Mounts}}{{if eq .Destination "/storage"}}{{.Source}}{{end}}{{end}}' "dtr-registry-$id") || exit
[ -n "$old" ] || { echo "dtr-registry-$id has nothing at /storage" >&2; exit 1; }
limit=; [ "$most" = all ] || limit='timeout -s KILL 20'
apart=; [ "$kind" != nfs ] || apart='unshare --mount'
# The awk program at the end reads file listings of the new and the old storage, and counts the files missing from the new.
exec $limit $apart sh -c '
set -u
sum=$1 most=$2 old=$3 kind=$4 new=$5 export=${6-} options=${7-}
cd "$old" || exit 1
if [ "$kind" = nfs ]; then
  mount --make-rprivate / && mount -t nfs -o "${options:+$options,}ro" "$new:$export" /mnt || exit 32
  new=/mnt
fi
[ -d "$new" ] || exit 3
names() {
  # A name that nothing has makes the look at sizes fail, too.
  { find . -type f ! -name ".runbook-*" ! -path "*/_uploads/*" || echo "?"; } | if [ "$most" = all ]; then cat; else head -n "$most"; fi | tr "\n" "\000"
}
{
  names | (cd "$new" && xargs -0 -r stat -c "n %s %n" 2>/dev/null)
  names | xargs -0 -r stat -c "o %s %n" || echo unread
} | awk "$sum"' "$0" '{ name = $0; sub(/^[no] [0-9]+ /, "", name) }
$1 == "n" { have[name] = $2; next }
$1 == "unread" { unread = 1; next }
{ looked++; if (have[name] != $2) { missing++; if (first == "") first = name } }
END { if (unread) exit 1; printf "looked=%d\nmissing=%d\nfirst=%s\nend=1\n", looked, missing, first }' "$most" "$old" "$@"
