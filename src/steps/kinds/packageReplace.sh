# Replaces packages. Arguments: new packages, `--`, old packages. Fails if any other package would be removed. apt does both in
# one transaction. With rpm the old packages are removed first.
. ../../os/apt.sh
. ../../os/rpmInstall.sh
. ./packageRpmRemove.sh
new=''
while [ "$1" != -- ]; do new="$new $1"; shift; done
shift
if @HAS_APT@; then
  export DEBIAN_FRONTEND=noninteractive
  old=$(dpkg-query -W -f='${db:Status-Status} ${Package}\n' "$@" 2>/dev/null | sed -n 's/^installed //p')
  without=$(printf '%s\n' "$old" | sed '/./s/$/-/')
  # shellcheck disable=SC2086 # each is a word of its own
  set -- $new $without
  plan() { LC_ALL=C apt-get -s --no-install-recommends install "$@" | sed -n 's/^Remv \([^ :]*\).*/\1/p'; }
  LC_ALL=C apt-get -s --no-install-recommends install "$@" >/dev/null 2>&1 || apt -q update || exit
  for gone in $(plan "$@"); do
    printf '%s\n' "$old" | grep -qxF -e "$gone" && continue
    echo "nothing was changed: $gone would have to be removed too, but is not listed under 'replaces'" >&2
    exit 1
  done
  apt -q -y -o Dpkg::Options::=--force-confold -o APT::Get::allow-downgrades=true --no-install-recommends install "$@"
else
  # shellcheck disable=SC2086 # each is a word of its own
  rpm_remove "$@" && rpm_install $new
fi
