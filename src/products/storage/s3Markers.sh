# Lists or writes the small files with which hosts test that they share an S3 bucket. Needs curl 7.87 or later.
#
# Usage, with the access key and the secret key as two lines on stdin:
# - `read URL REGION INSECURE CLUSTER HOST…`
# - `write URL REGION INSECURE CLUSTER HOST TEXT`
# - `images URL REGION INSECURE CLUSTER`, which prints `some` or `none`. The test images do not count.
#
# Reading also prints `other NAME` for each other cluster that uses the bucket, or `unlisted` if the bucket cannot be listed.
# S3 signatures need a sorted and encoded query string. The script writes it that way, because older curl does
# not (curl issue 9717).
set -u
mode=$1 url=$2 region=$3 insecure=$4 name=$5; shift 5
LC_ALL=C; export LC_ALL
IFS= read -r key || exit 1
IFS= read -r secret || exit 1
. ./urlEncode.sh
user=$(encode "$key") pass=$(encode "$secret")
k=; [ "$insecure" = yes ] && k=-k
folder=${url#*://}/
request() {
  resource=$1; shift
  printf 'url = "%s://%s:%s@%s"\n' "${url%%://*}" "$user" "$pass" "$resource" |
    curl -sS $k --max-time 10 --aws-sigv4 "aws:amz:$region:s3" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \
      -w '\n%{http_code}' --config - "$@"
}
if [ "$mode" = write ]; then
  host=$1 text=$2
  answer=$(request "$folder.runbook-$name.$host" -X PUT -H 'Content-Type: text/plain' --data-binary "$text") || exit
  code=${answer##*
}
  [ "$code" = 200 ] && exit 0
  printf '%s\n' "$answer" >&2
  exit 22
fi
root=${folder#*/*/}
bucket=${folder%"/$root"}
if [ "$mode" = images ]; then
  answer=$(request "$bucket?prefix=$(encode "${root}docker/registry/v2/repositories/")") || exit
  case $answer in *'<ListBucketResult'*200) ;; *) printf '%s\n' "$answer" >&2; exit 22 ;; esac
  if printf '%s\n' "$answer" | tr '<' '\n' | grep -E '^(Key>|IsTruncated>true)' | grep -qv /repositories/runbook/check/
  then echo some; else echo none; fi
  exit
fi
for host in "$@"; do
  answer=$(request "$folder.runbook-$name.$host") || exit
  code=${answer##*
} body=${answer%
*}
  case $code in
    200) printf 'mark %s %s\n' "$host" "$body" ;;
    404) ;;
    *) printf '%s\n' "$answer" >&2; exit 22 ;;
  esac
done
answer=$(request "$bucket?prefix=$(encode "$root.runbook-")") || exit
case $answer in
  *'<ListBucketResult'*200)
    printf '%s\n' "$answer" | tr '<' '\n' | sed -n 's|^Key>\(.*/\)\{0,1\}\.runbook-\([a-z0-9-]*\)\.[^/]*$|other \2|p' | grep -vxF "other $name" ;;
  *) echo unlisted ;;
esac
echo end
