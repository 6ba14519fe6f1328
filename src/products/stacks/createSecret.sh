# Creates the next generation of a secret, unless one has the content. The further arguments are flags.
# `$file` is the Compose file that gets the secret's present name. Without it, nothing uses the secret, and its other generations are removed.
# A text of several lines gets back the final line break that a reference drops, since keys in PEM form need it.
# `$EXACT` is `x` if the content is an exact copy of a file.
stack=$1 id=$2 base=$3 file=$4 key=$5
shift 5
. ./api.sh
. ./secrets.sh
generations=$(list_secrets "$stack") || exit
current=$(echo "$generations" | sed -n "s/ $id same$//p" | head -n 1)
if [ -z "$current" ]; then
  last=$(docker secret ls --format '{{.Name}}' | sed -n "s/^${base}_v\([1-9][0-9]*\)$/\1/p" | sort -n | tail -n 1)
  current=${base}_v$((last + 1))
  check=$(sign "$EXACT$(od -An -N16 -tx1 /dev/urandom | tr -d ' \n')" "$id")
  content=
  eval "content=\$SECRET_$id"
  case $EXACT:$content in
  x:@BINARY_MARK@*) printf %s "${content#*:}" | base64 -d ;;
  x:* | *'
') printf %s "$content" ;;
  *'
'*) printf '%s\n' "$content" ;;
  *) printf %s "$content" ;;
  esac | docker secret create --label "runbook.id=$id" --label "runbook.check=$check" "$@" "$current" - >/dev/null || exit
  echo "Created secret $current"
fi
if [ -n "$file" ]; then
  echo "  \"$key\": { external: { name: \"$current\" } }" >>"$file"
else
  for name in $(echo "$generations" | sed -n "s/ $id other$//p"); do docker secret rm "$name" || exit; done
fi
