# Installs `docker.io` with a client: from Debian 13 on, the package only recommends `docker-cli`.
# Arguments: the package, with its version if it has one; the arguments of apt-get.
package=$1
shift
. ../../os/apt.sh
case $* in *docker-cli* | *docker-?e-cli*) ;; *)
  if LC_ALL=C apt-cache show --no-all-versions "$package" | grep -q '^Recommends:.*docker-cli'; then set -- "$@" docker-cli; fi ;;
esac
apt "$@"
