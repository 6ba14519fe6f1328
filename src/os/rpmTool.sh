# Defines `rpm_tool`, which runs zypper, dnf or yum non-interactively.
# It treats some of zypper's exit codes specially [zypper(8)]:
# - 102 and 103 (restart needed) and 106 (repository skipped) count as success.
# - 6 is reported as "No repositories defined".
for tool in zypper dnf yum ''; do ! command -v "$tool" >/dev/null || break; done
rpm_tool() {
  case $tool in
  zypper) ZYPP_LOCK_TIMEOUT=120 zypper -q -n "$@" || case $? in 102 | 103 | 106) ;; 6) echo 'No repositories defined' >&2; return 1 ;; *) return 1 ;; esac ;;
  '') echo 'this host has no apt-get, dnf, yum or zypper' >&2; exit 3 ;;
  *) "$tool" -q -y "$@" ;;
  esac
}
rpm_refresh() { if [ "$tool" = zypper ]; then rpm_tool refresh; else rpm_tool clean expire-cache; fi; }
