/** Shell test for Debian's family. SUSE has a wrapper of zypper named apt-get (package zypper-aptitude), but no apt-cache. */
export const HAS_APT = 'command -v apt-cache >/dev/null'

/**
 * Shell function `rpm_tool`, which runs zypper, dnf or yum without questions, and sets `$tool` to its name. zypper's exit codes
 * 102 and 103 (reboot or restart needed) and 106 (a repository was skipped) mean success. With -q only code 6 tells that there is no
 * repository [zypper(8)].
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

/** Adds the shell function `rpm_install NAME[=VERSION]…`, which removes no package and retries once with a fresh index. */
export const RPM_INSTALL = `${RPM_TOOL}
rpm_install() {
  if [ "$tool" = zypper ]; then set -- --oldpackage --no-force-resolution --no-recommends "$@"
  else for name do shift; set -- "$@" "$(printf '%s\\n' "$name" | sed 's/=/-/')"; done; fi
  rpm_tool install "$@" || { rpm_refresh && rpm_tool install "$@"; }
}`

/** Folder of the repository definitions, by package manager. */
export const repositoryFolders = {
  yum: '/etc/yum.repos.d',
  dnf: '/etc/yum.repos.d',
  zypper: '/etc/zypp/repos.d',
} as const
