# The test client (canary) script for the open-source registry, which creates a repository on the first push.
. ./canaryStart.sh
case $verb in
  prepare) command -v curl >/dev/null || { echo 'runbook: curl is not on this host' >&2; exit 4; }; exit 0 ;;
  make) verb=push repository=$space/$what what=made ;;
  have) repository=$space/$what what=made ;;
esac
. ./canaryVerbs.sh
