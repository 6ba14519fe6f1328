# Function: `is_local IMAGE` succeeds if the engine has the image, and neither pulled it from its repository nor pushed it there.
# It needs a function `api` that asks the engine.
#
# The classic store gives only such a pulled or pushed image a digest in `RepoDigests`. The containerd store lists every image there,
# under its own id. It notes the repository in a label of the manifest, which later engines also show as `Identity.Pull`.
is_local() (
  image=$(api --fail "http://localhost/images/$1/json" 2>/dev/null) || exit
  repository=${1%:*}
  id=$(printf %s "$image" | sed -n 's/.*"Id":"\(sha256:[0-9a-f]*\)".*/\1/p')
  case $(printf %s "$image" | grep -oE '"RepoDigests":(null|[^]]*)') in
  *"\"$repository@$id\""*) ;;
  *"\"$repository@"*) exit 1 ;;
  *) exit 0 ;;
  esac
  case $repository in
  *[.:]*/* | localhost/*) host=${repository%%[:/]*} path=${repository#*/} ;;
  */*) host=docker.io path=$repository ;;
  *) host=docker.io path=library/$repository ;;
  esac
  ! printf %s "$image" | grep -qE "\"Repository\":\"$host(:[0-9]+)?/$path\"" || exit
  for socket in /run/containerd/containerd.sock /run/docker/containerd/containerd.sock; do
    ! { [ -S $socket ] && ctr --address $socket --namespace moby content ls "digest==$id"; } 2>/dev/null |
      grep -qE "distribution[.]source[.]$host=([^=]*,)?$path(,|[[:space:]]|\$)" || exit
  done
)
