# Defines `rpm_install NAME[=VERSION]…`. It never removes a package, and retries once after refreshing the index.
. ./rpmTool.sh
rpm_install() {
  if [ "$tool" = zypper ]; then set -- --oldpackage --no-force-resolution --no-recommends "$@"
  else for name do shift; set -- "$@" "$(printf '%s\n' "$name" | sed 's/=/-/')"; done; fi
  rpm_tool install "$@" || { rpm_refresh && rpm_tool install "$@"; }
}
