/** Shell test for Debian-based systems. Looks for apt-cache rather than apt-get, because SUSE ships a zypper wrapper named apt-get. */
export const HAS_APT = 'command -v apt-cache >/dev/null'

/**
 * Defines the shell function `rpm_tool`, which runs zypper, dnf or yum non-interactively.
 * It treats some of zypper's exit codes specially [zypper(8)]:
 * - 102 and 103 (restart needed) and 106 (repository skipped) count as success.
 * - 6 is reported as "No repositories defined".
 */
export const RPM_TOOL = `for tool in zypper dnf yum ''; do ! command -v "$tool" >/dev/null || break; done
rpm_tool() {
  case $tool in
  zypper) ZYPP_LOCK_TIMEOUT=120 zypper -q -n "$@" || case $? in 102 | 103 | 106) ;; 6) echo 'No repositories defined' >&2; return 1 ;; *) return 1 ;; esac ;;
  '') echo 'this host has no apt-get, dnf, yum or zypper' >&2; exit 3 ;;
  *) "$tool" -q -y "$@" ;;
  esac
}
rpm_refresh() { if [ "$tool" = zypper ]; then rpm_tool refresh; else rpm_tool clean expire-cache; fi; }`

/** Defines the shell function `rpm_install NAME[=VERSION]…`. It never removes a package, and retries once after refreshing the index. */
export const RPM_INSTALL = `${RPM_TOOL}
rpm_install() {
  if [ "$tool" = zypper ]; then set -- --oldpackage --no-force-resolution --no-recommends "$@"
  else for name do shift; set -- "$@" "$(printf '%s\\n' "$name" | sed 's/=/-/')"; done; fi
  rpm_tool install "$@" || { rpm_refresh && rpm_tool install "$@"; }
}`

export const repositoryFolders = {
  yum: '/etc/yum.repos.d',
  dnf: '/etc/yum.repos.d',
  zypper: '/etc/zypp/repos.d',
} as const
