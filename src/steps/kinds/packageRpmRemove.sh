# Function that removes RPM packages. Unlike dnf's default, it keeps their dependencies.
# shellcheck disable=SC2154
rpm_remove() {
  # shellcheck disable=SC2046 # each name is a word of its own
  set -- $(rpm -qa --qf '%{NAME}\n' "$@")
  [ $# != 0 ] || return 0
  rpm -e --test "$@" || return
  if [ "$tool" = zypper ]; then rpm_tool remove --no-clean-deps "$@"; else rpm_tool --setopt=clean_requirements_on_remove=0 remove "$@"; fi
}
