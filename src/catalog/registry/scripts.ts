import { dirname } from 'node:path'
import type { Op, Value } from '../../plan/step.ts'
import { APT } from '../os/apt.ts'
import { copyOf, ownFiles, paths, UNIT } from './paths.ts'

/** Shell texts for the registry, each named by the word that follows it in argv. */

const folder = dirname(paths.config)

/** The op that runs one of these scripts under the name `runbook-registry-NAME`. */
export function scriptOp(
  script: string,
  name: string,
  args: readonly string[] = [],
  { timeoutSeconds = 60, stdin }: { readonly timeoutSeconds?: number; readonly stdin?: Value } = {},
): Extract<Op, { exec: unknown }> {
  const argv = ['sh', '-c', script, `runbook-registry-${name}`, ...args]
  return { exec: { argv, ...(stdin !== undefined && { stdin }) }, timeoutSeconds }
}

/**
 * Words: VERSION. Installs or upgrades to the newest package whose version begins with these components. The package would start the registry
 * at once, with a configuration of its own: a new one is kept from that.
 */
export const installScript = `set -u
version=$1
export DEBIAN_FRONTEND=noninteractive
${APT}
command -v apt-get >/dev/null || { echo 'runbook: only Debian and Ubuntu have the package docker-registry' >&2; exit 3; }
offered() { apt-cache madison ${UNIT} | awk -F'|' '{ gsub(/ /, "", $2); print $2 }'; }
fitting() { offered | while read -r one; do case $one in "$version"|"$version"[!0-9]*) echo "$one"; break ;; esac; done; }
install() {
  found=$(fitting)
  [ -n "$found" ] || return 3
  apt -q -y -o Dpkg::Options::=--force-confold --no-install-recommends --no-remove install "${UNIT}=$found" curl
}
if [ "$(dpkg-query -W -f '\${db:Status-Status}' ${UNIT} 2>/dev/null)" != installed ]; then
  systemctl mask --runtime --quiet ${UNIT}.service
  trap 'systemctl unmask --runtime --quiet ${UNIT}.service' EXIT
fi
install && exit
apt -q update && install && exit
code=$?
[ "$code" != 3 ] || echo "runbook: the package sources of this host have no ${UNIT} $version, but: $(offered | sort -u | tr '\\n' ' ')" >&2
exit "$code"`

/**
 * Words: IMAGE VERSION HASHES. Has the image here, with a registry of this version; one that was loaded by hand will do. Its version is kept with
 * its id, so that asking for it starts no container. HASHES 'yes': passwords of users are hashed on this host.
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
mkdir -p ${folder} && echo "$id $found" >${paths.image}.new && mv -f ${paths.image}.new ${paths.image}`

/** Read-only. Words: IMAGE. The version of the registry in it. Exit 3: it is not here, or nobody has looked into it yet. */
export const pulledScript = `command -v docker >/dev/null || exit 3
said=$(docker image inspect --format '{{.Id}}' "$1" 2>&1) || { case $said in *'No such image'*) exit 3 ;; *) exit 1 ;; esac; }
[ -e ${paths.image} ] || exit 3
read -r id version <${paths.image} || exit 1
[ "$id" = "$said" ] || exit 3
echo "$version"`

/**
 * Read-only. Words: PORT SCHEME. Exit 3: there is no registry, neither as a program nor in a container. \`loaded\`: the running registry has read
 * the files as they are now. \`code\` is 0 where nothing answers.
 */
export const memberScript = `set -u
run=${paths.running}
if [ -e "$run/image" ]; then version=$(cat "$run/image")
elif command -v docker-registry >/dev/null; then version=$(docker-registry --version)
elif [ -e ${paths.image} ]; then version=$(cat ${paths.image})
else exit 3
fi || exit 1
echo "version=\${version##* }"
loaded=no
if [ -e ${copyOf(paths.config)} ]; then
  loaded=yes
  for copy in "$run"/*; do
    [ -r "$copy" ] || exit 1
    case \${copy##*/} in ${UNIT}.service) file=${paths.unit} ;; *) file=${folder}/\${copy##*/} ;; esac
    cmp -s "$copy" "$file" || loaded=no
  done
fi
echo "loaded=$loaded"
if grep -qs 'readonly: { enabled: true }' ${copyOf(paths.config)}; then echo readonly=yes; else echo readonly=no; fi
command -v curl >/dev/null || exit 1
code=$(curl -sS -k -o /dev/null --max-time 10 -w '%{http_code}' "$2://127.0.0.1:$1/v2/" 2>/dev/null) || code=0
echo "code=$code"`

/** Words: FOLDER UID. The registry, which runs as that user, can write there; what others have stored is not given away. */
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

/** Arguments: FOLDER UID. Fails on a full or read-only storage, before the member leaves the balancer for a restart that could not be proved. */
export const canStoreScript = `exec setpriv --reuid="$2" --regid="$2" --clear-groups sh -c '
cd "$1/docker/registry/v2/repositories" 2>/dev/null || cd "$1" || exit
file=.runbook-write-test.$(uname -n)
trap "rm -f $file" EXIT
dd if=/dev/zero of="$file" bs=4096 count=16 conv=fsync status=none' sh "$1"`

export const beginRestartScript = `mkdir -p ${folder} && : >${paths.unfinished}`

/** A unit that crashes and is restarted again and again looks active now and then. `restart` resets the counter [systemd 235, NRestarts]. */
export const finishRestartScript = `restarts=$(systemctl show --property=NRestarts ${UNIT}.service | sed -n 's/^NRestarts=//p')
if [ "\${restarts:-0}" != 0 ]; then
  echo "runbook: the registry has crashed $restarts times since it was started; journalctl -u ${UNIT} says why" >&2
  exit 1
fi
rm -f ${paths.unfinished}`

/** NFS takes other options, or another export, only by a new mount. */
export const unmountScript = `if systemctl is-active --quiet ${UNIT}.service; then systemctl stop ${UNIT}.service || exit; fi
! grep -q ' ${paths.shared} ' /proc/self/mounts || umount ${paths.shared}`

/** Reads unit files anew, and the registry its configuration. Open transfers get their time to end (\`draintimeout\`). */
export const startScript = `systemctl daemon-reload && systemctl enable --quiet ${UNIT}.service && systemctl restart ${UNIT}.service`

/** Words: FILE NAME…; standard input: their passwords, a line each. Read-only: do exactly these users have these passwords? */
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
 * Words: FILE NAME…; standard input: their passwords, a line each. Writes them as the registry reads them: bcrypt, and nothing else. With
 * as few rounds as htpasswd takes, since the registry computes one for every request.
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

/** Read-only. Arguments: NAME. Whether this host has a registry that runbook has set up for NAME: 'yes' or 'no'. */
export const belongsScript = `[ -e ${paths.unit} ] || { echo no; exit; }
read -r first <${paths.unit} || exit
case $first in "# Written by runbook for $1. "*) echo yes ;; *) echo no ;; esac`

const request = `set -u
own=$2://127.0.0.1:$1 base=/v2/runbook/check
login=$(cat)
call() { printf '%s\\n' "$login" | curl -sS -k --max-time 60 --config - "$@"; }`

/**
 * The same with a token in place of the login. The password goes where the playbook says, and only if the registry sends its clients there.
 * @param realm as a word of the script, as is `service`
 * @param lost what is done where it sends them elsewhere, or does not answer
 */
const tokenRequest = (realm: string, service: string, lost: string): string => `${request}
asked=$(curl -sS -k --max-time 60 -o /dev/null -D - "$own/v2/") || ${lost}
case $asked in *"Bearer realm=\\"${realm}\\""*) ;; *) ${lost} ;; esac
said=$(printf '%s\\n' "$login" | curl -sS --fail --max-time 60 --config - --get --data-urlencode "service=${service}" \\
  --data-urlencode scope=repository:runbook/check:pull,push "${realm}") || { echo "runbook: no token from ${realm}" >&2; exit 1; }
token=$(printf %s "$said" | tr -d '\\n' | sed -n 's/.*"\\(access_\\)\\{0,1\\}token" *: *"\\([^"]*\\)".*/\\2/p')
login="header = \\"Authorization: Bearer $token\\""`

const readWith = (
  asking: string,
): string => `command -v docker-registry >/dev/null || [ -e ${paths.image} ] || { echo down; exit; }
${asking}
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
 * Read-only. Words: PORT SCHEME MANIFEST CONFIG (digests); standard input: curl configuration with the login. Says \`whole\` where this member
 * gives both, else \`absent\`, \`broken\` or \`down\`.
 */
export const readScript = readWith(request)

/** The same where a token server gives access. Words besides: REALM SERVICE. */
export const readByTokenScript = readWith(tokenRequest('$5', '$6', '{ echo down; exit; }'))

const pushWith = (asking: string): string => `${asking}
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

/** Words: PORT SCHEME TAG CONFIG CONFIG-DIGEST MANIFEST; standard input: curl configuration with the login. Pushes through this member. */
export const pushScript = pushWith(request)

/** The same where a token server gives access. Words besides: REALM SERVICE. */
export const pushByTokenScript = pushWith(
  tokenRequest('$7', '$8', '{ echo "runbook: the registry does not send its clients to $7" >&2; exit 22; }'),
)

const collectBy = (command: string): string => `set -u
said=$(mktemp) || exit
trap 'rm -f "$said"' EXIT
${command} >"$said" 2>&1
code=$?
if [ "$code" = 0 ]; then grep 'eligible for deletion$' "$said"; else tail -n 20 "$said" >&2; fi
exit "$code"`

/**
 * Words: UID. Deletes what no manifest names, as the registry's own user and with its secrets. Untagged manifests stay: the collector of 2.x would
 * take those that a list for several platforms names.
 */
export const collectScript =
  collectBy(`systemd-run --quiet --wait --pipe --uid="$1" --gid="$1" --property=EnvironmentFile=${paths.secrets} \\
  docker-registry garbage-collect ${copyOf(paths.config)}`)

/** The same in a container. Words: the command. */
export const collectInContainerScript = collectBy('"$@"')

/**
 * Word: NAME. Stops the registry for good. One that is not NAME's stays as it is. The unit goes last, so a run that was cut off is seen to be
 * unfinished; the one of Debian's package then counts again.
 */
export const removeScript = `[ -e ${paths.unit} ] || exit 0
read -r first <${paths.unit}
case $first in
  "# Written by runbook for $1. "*) ;;
  *) echo "runbook: the registry on this host is not that of $1, and stays as it is: see ${paths.unit}" >&2; exit 3 ;;
esac
systemctl stop ${UNIT} && systemctl disable ${UNIT} && rm -f ${ownFiles.join(' ')} && systemctl daemon-reload`
