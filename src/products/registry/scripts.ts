import { dirname } from 'node:path'
import { embedScript } from '../../embed/script.ts'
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

const LOADED_CONFIG = loadedCopyPath(registryPaths.config)
const MANAGED_FILES = managedFiles.join(' ')

export const installScript = embedScript('products/registry/install.sh', {
  HAS_APT,
  REGISTRY_UNIT,
  registryPaths,
})
export const pullScript = embedScript('products/registry/pull.sh', { folder, registryPaths })

/** Prints the recorded registry version of IMAGE. Exit 3: the image is missing or its version has not been recorded. */
export const pulledScript = `command -v docker >/dev/null || exit 3
said=$(docker image inspect --format '{{.Id}}' "$1" 2>&1) || { printf %s "$said" | grep -qE '${getMessagePattern('noImage').source}' && exit 3; exit 1; }
[ -e ${registryPaths.image} ] || exit 3
read -r id version <${registryPaths.image} || exit 1
[ "$id" = "$said" ] || exit 3
echo "$version"`

export const memberScript = embedScript('products/registry/member.sh', {
  registryPaths,
  LOADED_CONFIG,
  REGISTRY_UNIT,
  folder,
})
export const folderScript = embedScript('products/registry/prepareFolder.sh')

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
  echo "runbook: the registry has crashed $restarts times since it was started; see journalctl -u ${REGISTRY_UNIT}" >&2
  exit 1
fi
rm -f ${registryPaths.unfinished}`

/** Stops the registry and unmounts its storage, since NFS options or exports change only with a new mount. */
export const unmountScript = `if systemctl is-active --quiet ${REGISTRY_UNIT}.service; then systemctl stop ${REGISTRY_UNIT}.service || exit; fi
! grep -q ' ${registryPaths.shared} ' /proc/self/mounts || umount ${registryPaths.shared}`

/**
 * Like `unmountScript`, but for an NFS server that is down: it unmounts without contacting the server. It also kills the
 * registry, which would otherwise wait for that server forever.
 */
export const detachScript = `systemctl stop --no-block ${REGISTRY_UNIT}.service; systemctl kill --signal=KILL ${REGISTRY_UNIT}.service 2>/dev/null
! grep -q ' ${registryPaths.shared} ' /proc/self/mounts || umount --internal-only --no-canonicalize --force --lazy ${registryPaths.shared} || exit
[ ! -e ${registryPaths.unit} ] || systemctl stop ${REGISTRY_UNIT}.service`

/** Reloads systemd's unit files and restarts the registry. Running transfers get 60 seconds to finish (`draintimeout`). */
export const startScript = `${START_UNIT}
systemctl daemon-reload && systemctl enable --quiet ${REGISTRY_UNIT}.service && start_unit restart ${REGISTRY_UNIT}.service`

export const usersScript = embedScript('products/registry/checkUsers.sh')
export const setUsersScript = embedScript('products/registry/setUsers.sh')
const FIND_OWN_FILE = embedScript('products/registry/findOwnFile.sh', { registryPaths })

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

const PULL_TEST_IMAGE = embedScript('products/registry/pullTestImage.sh')

const buildReadScript = (
  prelude: string,
): string => `command -v docker-registry >/dev/null || [ -e ${registryPaths.image} ] || { echo down; exit; }
${prelude}
${PULL_TEST_IMAGE}`

/**
 * Script that pulls the test image and verifies its digests. Prints `whole` (intact), `absent`, `broken` or `down`.
 * Arguments: PORT SCHEME MANIFEST-DIGEST CONFIG-DIGEST. Stdin: curl configuration with the login.
 */
export const readScript = buildReadScript(BASIC_AUTH_PRELUDE)

/** Script that pulls and verifies the test image after logging in through a token server. Last arguments: REALM SERVICE. */
export const readByTokenScript = buildReadScript(tokenAuthPrelude('$5', '$6', '{ echo down; exit; }'))

const PUSH_TEST_IMAGE = embedScript('products/registry/pushTestImage.sh')

const buildPushScript = (prelude: string): string => `${prelude}\n${PUSH_TEST_IMAGE}`

/** Pushes a test image to the local registry. Arguments: PORT SCHEME TAG CONFIG CONFIG-DIGEST MANIFEST. Stdin: curl login. */
export const pushScript = buildPushScript(BASIC_AUTH_PRELUDE)

/** Script that pushes the test image after logging in through a token server. Last arguments: REALM SERVICE. */
export const pushByTokenScript = buildPushScript(
  tokenAuthPrelude(
    '$7',
    '$8',
    '{ echo "runbook: the registry does not refer clients to the token server $7" >&2; exit 22; }',
  ),
)

export const removeScript = embedScript('products/registry/remove.sh', {
  registryPaths,
  REGISTRY_UNIT,
  MANAGED_FILES,
})
