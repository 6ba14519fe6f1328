# Functions for the old storage. Each product adds code that sets `old` to the folder of its running registry, or else
# defines `setting NAME` and `secret NAME VARIABLE` for the keys of its S3 driver and calls `findOldBucket`.
# That code may also replace `prepareFolder`, and set `writer` there to the command that writes as the registry's user.
set -u
LC_ALL=C; export LC_ALL
v2=docker/registry/v2 writer=
. ./readStorage.sh
oldRegion= oldInsecure= oldLogin=
unquote() { sed '/^".*"$/ { s/^"//; s/"$//; s/\\\(.\)/\1/g; }'; }
findOldBucket() {
  oldRegion=$(setting region) oldLogin=$(secret accesskey ACCESSKEY):$(secret secretkey SECRETKEY) old=$(setting regionendpoint)
  [ "$oldLogin" != : ] || fail 'the old storage is neither a folder nor an S3 bucket with access keys'
  [ -n "$old" ] || case $oldRegion in cn-*) old=s3.$oldRegion.amazonaws.com.cn ;; *) old=s3.$oldRegion.amazonaws.com ;; esac
  case $old in *://*) ;; *) if [ "$(setting secure)" = false ]; then old=http://$old; else old=https://$old; fi ;; esac
  old=$(echo "$old/$(setting bucket)/$(setting rootdirectory)" | sed 's|\([^:]\)//*|\1/|g; s|/$||')
  [ "$(setting skipverify)" != true ] || oldInsecure=yes
}
useOld() { use "$old" "$oldRegion" "$oldInsecure" "$oldLogin"; }
prepareFolder() { :; }
