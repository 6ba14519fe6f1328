# Installs `docker.io` with a client: from Debian 13 on, the package only recommends `docker-cli`.
# Arguments: the version that apt must offer, or '' for any; the package as the playbook names it; the arguments of apt-get.
wanted=$1 package=$2
shift 2
. ../../os/apt.sh
offered=$(LC_ALL=C apt-cache policy docker.io | sed -n 's/^ *Candidate: \([0-9]*:\)*\([0-9][0-9.]*\).*/\2/p')
case $offered. in . | "$wanted".*) ;; *)
  [ -z "$wanted" ] || { echo "nothing was installed: apt offers docker.io $offered, and the playbook wants $wanted. Set docker.version to '${offered%.*}', then run: runbook apply" >&2; exit 1; } ;;
esac
case $* in *docker-cli* | *docker-?e-cli*) ;; *)
  if LC_ALL=C apt-cache show --no-all-versions "$package" | grep -q '^Recommends:.*docker-cli'; then set -- "$@" docker-cli; fi ;;
esac
apt "$@"
