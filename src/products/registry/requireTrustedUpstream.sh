# Fails if a mirror would refuse its upstream's certificate, for which curl exits with 60. The mirror trusts the authorities of
# its host and of its image. If its environment names others (`$own_trust`), or the image cannot be read, only a start can tell.
url=$1 image=$3
said=$(curl -sS --max-time 10 -o /dev/null "$url/v2/" 2>&1)
[ $? = 60 ] && [ -z "${own_trust-}" ] || exit 0
if [ -n "$image" ]; then
  container=$(docker create "$image" --version 2>/dev/null) && bundle=$(mktemp) || exit 0
  trap 'rm -f -- "$bundle"; docker rm --volumes "$container" >/dev/null' EXIT
  trap 'exit 143' TERM INT HUP
  case $(docker inspect --format '{{.Config.Env}}' "$container") in *SSL_CERT_*) exit 0 ;; esac
  for folder in /etc/ssl /etc/pki; do docker cp "$container:$folder" - | tar -xO; done 2>/dev/null |
    sed -n '/-BEGIN CERTIFICATE-/,/-END CERTIFICATE-/p' >"$bundle"
  if [ -s "$bundle" ]; then
    curl -s --max-time 10 -o /dev/null --cacert "$bundle" "$url/v2/"
    [ $? = 60 ] || exit 0
  fi
fi
printf '%s\n' "$said" | head -n 1 >&2
echo "runbook: a mirror cannot start with the certificate of $url, so this host was not changed." \
  'Install the CA of that certificate on this host, or correct the certificate' >&2
exit 3
