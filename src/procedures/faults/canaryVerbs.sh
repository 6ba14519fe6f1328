# End of a canary script: logs in, and carries out the verbs that all registries share.
# shellcheck disable=SC2154
challenge=$(get -o /dev/null -D - "$url/v2/") || exit
challenge=$(printf '%s' "$challenge" | tr -d '\r' | grep -i '^www-authenticate:')
case $challenge in
  *[Bb]earer*)
    realm=$(printf '%s' "$challenge" | sed -n 's/.*realm="\([^"]*\)".*/\1/p')
    service=$(printf '%s' "$challenge" | sed -n 's/.*service="\([^"]*\)".*/\1/p')
    # A server that is not the registry is checked as this host trusts others.
    case $realm in
      "$url"/*) of=$trust ;;
      "${REALM:-none}") of= ;;
      *) echo "runbook: tokens come from $realm, which is not $url" >&2; exit 4 ;;
    esac
    said=$(trust=$of; admin -G --data-urlencode "service=$service" --data-urlencode "scope=repository:$repository:pull,push" "$realm") || exit
    token=$(printf '%s' "$said" | tr -d '\n' | sed -n 's/.*"\(access_\)\{0,1\}token" *: *"\([^"]*\)".*/\2/p')
    [ -n "$token" ] || { printf '%s\n' "$said" | cut -c 1-200 >&2; exit 22; }
    config="header = \"Authorization: Bearer $token\"" ;;
esac
accept='Accept: application/vnd.docker.distribution.manifest.v2+json'
sum() { echo "sha256:$(sha256sum | cut -d ' ' -f 1)"; }
# Returns 5 for what is not there or is something else, as the registry itself says; what could not be had says nothing of the kind.
pull() {
  manifest=$(admin -f -H "$accept" "$url/v2/$repository/manifests/$1") || return 22
  [ "$(printf '%s' "$manifest" | sum)" = "$1" ] || { echo "the manifest is not $1" >&2; return 5; }
  for blob in $(printf '%s' "$manifest" | grep -o 'sha256:[0-9a-f]\{64\}' | sort -u); do
    seen=$(admin -L -w '\n%{http_code}' "$url/v2/$repository/blobs/$blob") || return 22
    case $seen in
      *200) [ "$(printf '%s' "${seen%?200}" | sum)" = "$blob" ] || { echo "the blob is not $blob" >&2; return 5; } ;;
      *404) echo "the blob $blob is not there" >&2; return 5 ;;
      *) echo "status $(printf '%s' "$seen" | code)" >&2; return 22 ;;
    esac
  done
  echo "digest $1"
}
blob() {
  digest=$(printf '%s' "$1" | sum)
  to=$(admin -f -o /dev/null -D - -X POST "$url/v2/$repository/blobs/uploads/" | tr -d '\r' | sed -n 's/^[Ll]ocation: *//p')
  case $to in /*) to=$url$to ;; '') echo 'no upload could be begun' >&2; return 22 ;; esac
  case $to in *\?*) to="$to&digest=$digest" ;; *) to="$to?digest=$digest" ;; esac
  admin -f -o /dev/null -X PUT -H 'Content-Type: application/octet-stream' --data-binary "$1" "$to" || return
  size=$(printf '%s' "$1" | wc -c)
}
case $verb in
  pull) pull "$what"; exit ;;
  have)
    seen=$(admin -o /dev/null -w '%{http_code}' -H "$accept" "$url/v2/$repository/manifests/$what") || exit
    case $seen in 200) exit 0 ;; 404) echo absent; exit 3 ;; esac
    echo "status $seen" >&2
    exit 22 ;;
  push)
    blob '{"architecture":"amd64","os":"linux","config":{},"rootfs":{"type":"layers","diff_ids":[]},"comment":"'"$what"'"}' || exit
    config_digest=$digest config_size=$((size))
    blob "canary $what" || exit
    manifest='{"schemaVersion":2,"mediaType":"application/vnd.docker.distribution.manifest.v2+json","config":{"mediaType":"application/vnd.docker.container.image.v1+json","size":'"$config_size"',"digest":"'"$config_digest"'"},"layers":[{"mediaType":"application/vnd.docker.image.rootfs.diff.tar.gzip","size":'"$((size))"',"digest":"'"$digest"'"}]}'
    admin -f -o /dev/null -X PUT -H 'Content-Type: application/vnd.docker.distribution.manifest.v2+json' --data-binary "$manifest" "$url/v2/$repository/manifests/$what" || exit
    echo "digest $(printf '%s' "$manifest" | sum)" ;;
  find)
    head=$(admin -o /dev/null -D - -w 'status %{http_code}\n' -H "$accept" "$url/v2/$repository/manifests/$what") || exit
    head=$(printf '%s' "$head" | tr -d '\r')
    case $head in *'status 404'*) echo absent; exit 3 ;; *'status 200'*) ;; *) printf '%s\n' "$head" | tail -n 1 >&2; exit 22 ;; esac
    [ "$(printf '%s\n' "$head" | sed -n 's/^[Dd]ocker-[Cc]ontent-[Dd]igest: *//p')" = "$expected_digest" ] || { echo absent; exit 3; }
    pull "$expected_digest" || { [ $? = 5 ] && { echo absent; exit 3; }; exit 22; } ;;
esac
