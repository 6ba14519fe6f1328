# Upgrades packages. Each argument is `name=version`, followed by a comment that is ignored.
# `apt-get install` marks dependencies as manually installed, so the script marks them as automatic again.
# `zypper refresh` fails if one source is away, so only the installation decides.
. ../../os/apt.sh
. ../../os/rpmTool.sh
for one in "$@"; do set -- "$@" "${one%% *}"; shift; done
if @HAS_APT@; then
  export DEBIAN_FRONTEND=noninteractive
  known=$(dpkg-query -W -f='${Package}\n${binary:Package}\n' 2>/dev/null)
  auto=$(apt-mark showauto; for one in "$@"; do printf '%s\n' "$known" | grep -qxF -e "${one%%=*}" || echo "${one%%=*}"; done)
  apt -q update && apt -q -y -o Dpkg::Options::=--force-confold --no-install-recommends --no-remove install "$@" || exit
  for one in "$@"; do
    if printf '%s\n' "$auto" | grep -qxF -e "${one%%=*}"; then apt-mark -q auto "${one%%=*}" >/dev/null; fi
  done
elif [ "$tool" = zypper ]; then rpm_refresh; rpm_tool install --no-force-resolution --no-recommends "$@"
else
  for one in "$@"; do
    name=${one%%=*}
    set -- "$@" "${name%.*}-${one#*=}.${name##*.}"
    shift
  done
  rpm_refresh && rpm_tool upgrade "$@"
fi
