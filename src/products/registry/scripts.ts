import { dirname } from 'node:path'
import { APT } from '../../os/apt.ts'
import { HAS_APT } from '../../os/rpm.ts'
import { START_UNIT } from '../../os/unitScripts.ts'
import type { Op, Value } from '../../plan/step.ts'
import { getMessagePattern } from '../dockerMessages.ts'
import { loadedCopyPath, managedFiles, registryPaths, REGISTRY_UNIT } from './paths.ts'

const folder = dirname(registryPaths.config)

/** Builds an operation that runs a shell script on a registry host. `name` labels the script, as part of its `$0`. */
export function registryScriptOp(
  script: string,
  name: string,
  args: readonly string[] = [],
  { timeoutSeconds = 60, stdin }: { readonly timeoutSeconds?: number; readonly stdin?: Value } = {},
): Extract<Op, { exec: unknown }> {
  const argv = ['sh', '-c', script, `runbook-registry-${name}`, ...args]
  return { exec: { argv, ...(stdin !== undefined && { stdin }) }, timeoutSeconds }
}

/**
 * Installs the newest registry package whose version starts with VERSION. Masks the service during a first installation, since the package
 * would otherwise start it with the default configuration. Disables it afterwards, so that no boot does that either.
 */
export const installScript = `set -u
version=$1
export DEBIAN_FRONTEND=noninteractive
${APT}
${HAS_APT} || { echo 'runbook: only Debian and Ubuntu have the package docker-registry; set registry.image' >&2; exit 3; }
offered() { apt-cache madison ${REGISTRY_UNIT} | awk -F'|' '{ gsub(/ /, "", $2); print $2 }'; }
fitting() { offered | while read -r one; do case $one in "$version"|"$version"[!0-9]*) echo "$one"; break ;; esac; done; }
install() {
  found=$(fitting)
  [ -n "$found" ] || return 3
  apt -q -y -o Dpkg::Options::=--force-confold --no-install-recommends --no-remove install "${REGISTRY_UNIT}=$found" curl
}
if [ "$(dpkg-query -W -f '\${db:Status-Status}' ${REGISTRY_UNIT} 2>/dev/null)" != installed ]; then
  systemctl mask --runtime --quiet ${REGISTRY_UNIT}.service
  trap 'systemctl unmask --runtime --quiet ${REGISTRY_UNIT}.service
    [ -e ${registryPaths.unit} ] || systemctl disable --quiet ${REGISTRY_UNIT}.service 2>/dev/null' EXIT
fi
install && exit
apt -q update && install && exit
code=$?
[ "$code" != 3 ] || echo "runbook: the package sources of this host have no ${REGISTRY_UNIT} $version, but: $(offered | sort -u | tr '\\n' ' ')" >&2
exit "$code"`

/**
 * Script that pulls the registry's IMAGE unless it is present in VERSION, and saves its ID and version in a file for later queries.
 * Arguments: IMAGE VERSION, and 'yes' to also check that the host can compute bcrypt hashes.
 */
export const pullScript = `set -u
image=$1 version=$2
lacks() { echo "runbook: $1" >&2; exit 3; }
command -v curl >/dev/null || lacks 'this host has no curl, by which its registry is checked'
[ "$3" != yes ] || perl -e 'exit(crypt("x", q($2b$05$) . "a" x 22) !~ /^\\$2b/)' 2>/dev/null || lacks "this host has no perl that can hash passwords (bcrypt), as 'users' need it"
found=
look() {
  id=$(docker image inspect --format '{{.Id}}' "$image" 2>/dev/null) || return
  said=$(docker run --rm --network none --log-driver none "$image" --version) || return
  found=\${said##* } found=\${found#v}
  case $found in "$version"|"$version"[!0-9]*) ;; *) return 1 ;; esac
}
if ! look; then
  said=$(docker pull "$image" 2>&1) || { code=$?; printf '%s\\n' "$said" | tail -n 3 >&2; exit "$code"; }
  look || lacks "$image has a registry \${found:-of unknown version}, and the playbook wants $version"
fi
mkdir -p ${folder} && echo "$id $found" >${registryPaths.image}.new && mv -f ${registryPaths.image}.new ${registryPaths.image}`

/** Prints the recorded registry version of IMAGE. Exit 3: the image is missing or its version has not been recorded. */
export const pulledScript = `command -v docker >/dev/null || exit 3
said=$(docker image inspect --format '{{.Id}}' "$1" 2>&1) || { printf %s "$said" | grep -qE '${getMessagePattern('noImage').source}' && exit 3; exit 1; }
[ -e ${registryPaths.image} ] || exit 3
read -r id version <${registryPaths.image} || exit 1
[ "$id" = "$said" ] || exit 3
echo "$version"`

/**
 * Script that prints the registry's version, its HTTP status (0 without an answer), whether its files are loaded and whether it is read-only.
 * Arguments: PORT SCHEME. Exits with 3 if no registry is installed.
 */
export const memberScript = `set -u
run=${registryPaths.running}
if [ -e "$run/image" ]; then version=$(cat "$run/image")
elif command -v docker-registry >/dev/null; then version=$(docker-registry --version)
elif [ -e ${registryPaths.image} ]; then version=$(cat ${registryPaths.image})
else exit 3
fi || exit 1
echo "version=\${version##* }"
loaded=no
if [ -e ${loadedCopyPath(registryPaths.config)} ]; then
  loaded=yes
  for copy in "$run"/*; do
    [ -r "$copy" ] || exit 1
    case \${copy##*/} in ${REGISTRY_UNIT}.service) file=${registryPaths.unit} ;; *) file=${folder}/\${copy##*/} ;; esac
    cmp -s "$copy" "$file" || loaded=no
  done
fi
echo "loaded=$loaded"
if grep -qs 'readonly: { enabled: true }' ${loadedCopyPath(registryPaths.config)}; then echo readonly=yes; else echo readonly=no; fi
command -v curl >/dev/null || exit 1
code=$(curl -sS -k -o /dev/null --max-time 10 -w '%{http_code}' "$2://127.0.0.1:$1/v2/" 2>/dev/null) || code=0
echo "code=$code"`

/** Script that makes the storage folder $1 writable for the registry's user id $2. Fails rather than change the owner of existing images. */
export const folderScript = `set -u
folder=$1 uid=$2
[ -d "$folder" ] || install -d -m 0755 "$folder" || exit
can() { setpriv --reuid="$uid" --regid="$uid" --clear-groups test -w "$1"; }
stored=$folder/docker/registry/v2/repositories
if [ -d "$stored" ]; then
  can "$stored" && exit
  echo "runbook: the images in $folder belong to user $(stat -c %u "$stored"), and the registry runs as $uid: write 'uid: $(stat -c %u "$stored")' under 'registry', or give them to $uid" >&2
  exit 1
fi
can "$folder" && exit
chown "$uid:$uid" "$folder" && can "$folder" && exit
echo "runbook: user $uid cannot write to $folder" >&2
exit 1`

/** Writes a test file to the storage as the registry's user, to detect a full or read-only disk before a restart. Arguments: FOLDER UID. */
export const canStoreScript = `exec setpriv --reuid="$2" --regid="$2" --clear-groups sh -c '
cd "$1/docker/registry/v2/repositories" 2>/dev/null || cd "$1" || exit
file=.runbook-write-test.$(uname -n)
trap "rm -f $file" EXIT
dd if=/dev/zero of="$file" bs=4096 count=16 conv=fsync status=none' sh "$1"`

export const beginRestartScript = `mkdir -p ${folder} && : >${registryPaths.unfinished}`

/**
 * Script that records a successful restart of the registry, or fails if the registry has crashed since.
 * It reads systemd's restart counter (systemd 235 and later), because a crashing service looks active between crashes.
 */
export const finishRestartScript = `restarts=$(systemctl show --property=NRestarts ${REGISTRY_UNIT}.service | sed -n 's/^NRestarts=//p')
if [ "\${restarts:-0}" != 0 ]; then
  echo "runbook: the registry has crashed $restarts times since it was started; journalctl -u ${REGISTRY_UNIT} says why" >&2
  exit 1
fi
rm -f ${registryPaths.unfinished}`

/** Stops the registry and unmounts its storage, since NFS options or exports change only with a new mount. */
export const unmountScript = `if systemctl is-active --quiet ${REGISTRY_UNIT}.service; then systemctl stop ${REGISTRY_UNIT}.service || exit; fi
! grep -q ' ${registryPaths.shared} ' /proc/self/mounts || umount ${registryPaths.shared}`

/** Reloads systemd's unit files and restarts the registry. Running transfers get 60 seconds to finish (`draintimeout`). */
export const startScript = `${START_UNIT}
systemctl daemon-reload && systemctl enable --quiet ${REGISTRY_UNIT}.service && start_unit restart ${REGISTRY_UNIT}.service`

/** Checks that the htpasswd FILE has exactly these users and passwords. Arguments: FILE NAME…; standard input: one password per line. */
export const usersScript = `exec perl -e '
my ($file, @names) = @ARGV;
chomp(my @given = <STDIN>);
exit 3 if @given != @names;
-e $file or print("none\\n"), exit;
open(my $in, "<", $file) or exit 3;
my %known = map { chomp; split /:/, $_, 2 } grep { /:/ } <$in>;
my $same = keys(%known) == @names;
for my $name (@names) {
  my ($hash, $password) = ($known{$name} // "", shift @given);
  $same = 0 if $hash !~ /^\\$2/ || crypt($password, $hash) ne $hash;
}
print $same ? "same\\n" : "other\\n";
' "$@"`

/**
 * Writes the htpasswd FILE with bcrypt hashes. Arguments: FILE NAME…; standard input: one password per line. The cost is htpasswd's low
 * default, since the registry computes a hash for every request.
 */
export const setUsersScript = `exec perl -e '
use strict;
my ($file, @names) = @ARGV;
chomp(my @given = <STDIN>);
@given == @names or die "runbook: a password has a line break in it, or is missing\\n";
my @letters = (".", "/", "A" .. "Z", "a" .. "z", 0 .. 9);
open(my $random, "<:raw", "/dev/urandom") or die "/dev/urandom: $!\\n";
umask 077;
open(my $out, ">", "$file.new") or die "$file.new: $!\\n";
for my $name (@names) {
  read($random, my $bytes, 22) == 22 or die "/dev/urandom: $!\\n";
  my $salt = join "", map { $letters[ord($_) & 63] } split //, $bytes;
  my $hash = crypt(shift @given, "\\$2b\\$05\\$$salt") // "";
  $hash =~ /^\\$2b/ or die "runbook: this system cannot compute bcrypt\\n";
  print $out "$name:$hash\\n";
}
close($out) && rename("$file.new", $file) or die "$file: $!\\n";
' "$@"`

/** Sets `$own` to the file whose first line names the registry's playbook. A registry keeps running after its unit was deleted. */
const FIND_OWN_FILE = `own=${registryPaths.unit}
[ -e "$own" ] || [ ! -e ${registryPaths.running} ] || own=${registryPaths.config}`

/** Script that prints 'yes' if this host's registry was set up by the playbook named $1, otherwise 'no'. */
export const belongsScript = `${FIND_OWN_FILE}
[ -e "$own" ] || { echo no; exit; }
read -r first <"$own" || exit
case $first in "# Written by runbook for $1. "*) echo yes ;; *) echo no ;; esac`

const BASIC_AUTH_PRELUDE = `set -u
own=$2://127.0.0.1:$1 base=/v2/runbook/check
login=$(cat)
call() { printf '%s\\n' "$login" | curl -sS -k --max-time 60 --config - "$@"; }`

/**
 * Returns shell code that logs in at the token server `realm` and gets a bearer token for the registry.
 * If the registry names a different token server, the code runs `onMismatch` and does not send the password.
 * `realm` and `service` are shell expressions.
 */
const tokenAuthPrelude = (
  realm: string,
  service: string,
  onMismatch: string,
): string => `${BASIC_AUTH_PRELUDE}
asked=$(curl -sS -k --max-time 60 -o /dev/null -D - "$own/v2/") || ${onMismatch}
case $asked in *"Bearer realm=\\"${realm}\\""*) ;; *) ${onMismatch} ;; esac
said=$(printf '%s\\n' "$login" | curl -sS --fail --max-time 60 --config - --get --data-urlencode "service=${service}" \\
  --data-urlencode scope=repository:runbook/check:pull,push "${realm}") || { echo "runbook: no token from ${realm}" >&2; exit 1; }
token=$(printf %s "$said" | tr -d '\\n' | sed -n 's/.*"\\(access_\\)\\{0,1\\}token" *: *"\\([^"]*\\)".*/\\2/p')
login="header = \\"Authorization: Bearer $token\\""`

const buildReadScript = (
  prelude: string,
): string => `command -v docker-registry >/dev/null || [ -e ${registryPaths.image} ] || { echo down; exit; }
${prelude}
for part in "manifests/$3" "blobs/$4"; do
  said=$(call -L -H 'Accept: application/vnd.docker.distribution.manifest.v2+json' -w '\\n%{http_code}' "$own$base/$part" 2>/dev/null) || { echo down; exit; }
  case \${said##*
} in
    200) ;;
    404) echo absent; exit ;;
    *) echo down; exit ;;
  esac
  [ "sha256:$(printf %s "\${said%
*}" | sha256sum | cut -d ' ' -f 1)" = "\${part#*/}" ] || { echo broken; exit; }
done
echo whole`

/**
 * Script that pulls the test image and verifies its digests. Prints `whole` (intact), `absent`, `broken` or `down`.
 * Arguments: PORT SCHEME MANIFEST-DIGEST CONFIG-DIGEST. Stdin: curl configuration with the login.
 */
export const readScript = buildReadScript(BASIC_AUTH_PRELUDE)

/** Script that pulls and verifies the test image after logging in through a token server. Last arguments: REALM SERVICE. */
export const readByTokenScript = buildReadScript(tokenAuthPrelude('$5', '$6', '{ echo down; exit; }'))

const buildPushScript = (prelude: string): string => `${prelude}
made() {
  want=$1; shift
  said=$(call -w '\\n%{http_code}' "$@") || exit
  [ "\${said##*
}" = "$want" ] || { printf '%s\\n' "$said" >&2; exit 22; }
}
made 202 -o /dev/null -D - -X POST "$own$base/blobs/uploads/"
at=$(printf '%s\\n' "$said" | tr -d '\\r' | sed -n 's/^[Ll]ocation: *//p')
case $at in http*://*) at=/\${at#*://*/} ;; esac
made 201 -X PUT -H 'Content-Type: application/octet-stream' --data-binary "$4" "$own$at&digest=$5"
made 201 -X PUT -H 'Content-Type: application/vnd.docker.distribution.manifest.v2+json' --data-binary "$6" "$own$base/manifests/$3"`

/** Pushes a test image to the local registry. Arguments: PORT SCHEME TAG CONFIG CONFIG-DIGEST MANIFEST. Stdin: curl login. */
export const pushScript = buildPushScript(BASIC_AUTH_PRELUDE)

/** Script that pushes the test image after logging in through a token server. Last arguments: REALM SERVICE. */
export const pushByTokenScript = buildPushScript(
  tokenAuthPrelude(
    '$7',
    '$8',
    '{ echo "runbook: the registry does not send its clients to $7" >&2; exit 22; }',
  ),
)

/**
 * Script that disables the registry and deletes its files, but only if it was set up by the playbook named $1.
 * The systemd unit is deleted last: as long as it exists, a later run knows that the removal is unfinished.
 */
export const removeScript = `${FIND_OWN_FILE}
[ -e "$own" ] || exit 0
read -r first <"$own"
case $first in
  "# Written by runbook for $1. "*) ;;
  *) echo "runbook: the registry on this host is not that of $1, and stays as it is: see $own" >&2; exit 3 ;;
esac
systemctl stop ${REGISTRY_UNIT} && { [ ! -e ${registryPaths.unit} ] || systemctl disable ${REGISTRY_UNIT}; } &&
  rm -f ${managedFiles.join(' ')} && systemctl daemon-reload`
