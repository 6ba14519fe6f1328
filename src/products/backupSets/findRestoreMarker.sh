# Sets `$own` to the path of the marker file that says "DTR's images are restored".
# The file is kept in a volume of the DTR replica, so that it disappears if the replica is destroyed.
# shellcheck disable=SC2154
own=$(docker volume inspect --format '{{.Mountpoint}}' "dtr-ca-$id" 2>/dev/null)
[ -d "$own" ] || own=$folder
own=$own/.runbook-${folder##*/}
