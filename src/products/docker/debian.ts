// Debian's own package of Docker Engine, `docker.io`.
import { APT } from '../../os/apt.ts'

/** The engine of each release of Debian, the newest first [packages.debian.org/docker.io]. */
export const DEBIAN_ENGINES = [
  { release: '13', version: '26.1' },
  { release: '12', version: '20.10' },
  { release: '11', version: '20.10' },
] as const

export const isDebianEnginePackage = (name: string): boolean => /^docker\.io($|[=/])/.test(name)

export const DEBIAN_INSTALL_SCRIPT_NAME = 'runbook-docker-debian'

/**
 * Script that installs `docker.io` with a client: from Debian 13 on, the package only recommends `docker-cli`.
 * Arguments: the version that apt must offer, or '' for any; the package as the playbook names it; the arguments of apt-get.
 */
export const DEBIAN_INSTALL_SCRIPT = `${APT}
wanted=$1 package=$2
shift 2
offered=$(LC_ALL=C apt-cache policy docker.io | sed -n 's/^ *Candidate: \\([0-9]*:\\)*\\([0-9][0-9.]*\\).*/\\2/p')
case $offered. in . | "$wanted".*) ;; *)
  [ -z "$wanted" ] || { echo "nothing was installed: apt offers docker.io $offered, and the playbook wants $wanted. Set docker.version to '\${offered%.*}', then run: runbook apply" >&2; exit 1; } ;;
esac
case $* in *docker-cli* | *docker-?e-cli*) ;; *)
  if LC_ALL=C apt-cache show --no-all-versions "$package" | grep -q '^Recommends:.*docker-cli'; then set -- "$@" docker-cli; fi ;;
esac
apt "$@"`
