/** Shell scripts that back up and restore the data of the systemd services in the playbook's `services:` section. */
import { embedScript } from '../../embed/script.ts'
import { CLIENTS_NOT_KEPT_OUT } from '../../findings/customServices.ts'
import { COUNT_FAILED } from '../../findings/volumes.ts'
import { createScriptProbe, scriptCommand } from '../../os/scriptCall.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { Command, HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { RUN_USER_COMMAND, WARN_OF_CHANGES } from '../backupSets/dataScripts.ts'
import { hasCommand, listCustomServices, type CustomService, type ServiceMember } from './declared.ts'

/** Folder with one file for each restored service. The file holds the id of the restore, and how far it got on this host. */
export const RESTORES_DIR = '/var/lib/runbook/restores'

/**
 * Returns the path of a script that reopens a service's ports. The script exists while a restore blocks clients from those ports.
 * A reboot both unblocks the ports and deletes the script.
 */
export const getClosedPortsPath = (service: string): string => `/run/runbook-closed.${service}`
const CLOSED_FILE = getClosedPortsPath('$name')
const OPEN_PORTS = `[ ! -e "${CLOSED_FILE}" ] || { sh "${CLOSED_FILE}" && rm "${CLOSED_FILE}"; } || exit`

export function listBackedUpServices(topology: Topology): readonly CustomService[] {
  return topology.backup
    ? listCustomServices(topology).filter(({ data }) => (data?.copy ?? data?.dump) !== undefined)
    : []
}

export function listServicesWithRestoreTrial(topology: Topology): readonly CustomService[] {
  return listBackedUpServices(topology).filter(service => hasCommand(service, 'data.trial'))
}

export function listHostsWithServiceData(topology: Topology): readonly HostName[] {
  const members = listBackedUpServices(topology).flatMap(service => service.members)
  return [...new Set(members.map(({ host }) => host))]
}

export const nameServiceData = ({ name }: CustomService): string => `service ${name}`

export const getDataFolder = ({ commands }: ServiceMember): string | undefined =>
  commands['data.copy'] ?? commands['data.folder']

export const SHELL_FUNCTIONS = embedScript('products/customServices/functions.sh', {
  RUN_USER_COMMAND,
  RESTORES_DIR,
  COUNT_FAILED,
})

const SCRIPTS = {
  look: `if [ -z "$folder" ] || is_filled; then echo filled; else echo empty; fi
[ ! -e "${RESTORES_DIR}/$name" ] || cat "${RESTORES_DIR}/$name"
[ ! -e "${CLOSED_FILE}" ] || echo closed`,
  /**
   * Writes a tar archive of the data folder to stdout. Argument: 'stop' to stop the service during the copy, or ''.
   * tar's exit code 1 is tolerated, because it just means that a file changed while it was read.
   */
  copy: `${WARN_OF_CHANGES}
[ -d "$folder" ] || fail "there is no folder $folder"
if [ -n "$1" ]; then trap 'systemctl start $units >/dev/null 2>&1' EXIT; trap 'exit 1' HUP INT PIPE TERM; systemctl stop $units || exit; fi
began=$(date +%s.%N)
files=$(find "$folder/" ! -type d -printf . | wc -c)
tar --create --format=posix --sparse --xattrs --xattrs-include='*' --directory "$folder" . || [ $? = 1 ] || exit 2
warn_of_changes "service $name" "$folder" "$began"
echo "count $files" >&2`,
  /** Writes a dump to stdout. Arguments: a temporary folder, the user's `dump` command, and the user's `count` command or ''. */
  dump: `umask 077; mkdir -p "$1" && scratch=$(mktemp -d "$1/dump.XXXXXX") || exit
trap 'rm -rf "$scratch"' EXIT; trap 'exit 1' HUP INT PIPE TERM
[ -z "$3" ] || count "$3"
export DUMP="$scratch/dump"
case $2 in *'$DUMP'* | *'\${DUMP}'*) run "$2" >&2 && cat "$DUMP" ;; *) run "$2" ;; esac </dev/null || fail "the 'dump' command of $name failed"
[ -z "$3" ] || echo "count $rows" >&2`,
  /** Argument: the restore's id. */
  clear: `note "$1" begun || exit
[ -z "$folder" ] || set_aside
note "$1" cleared`,
  empty: 'set_aside',
  close: embedScript('products/customServices/closePorts.sh', { CLOSED_FILE, CLIENTS_NOT_KEPT_OUT }),
  open: OPEN_PORTS,
  /** Argument: `reset`. */
  reset: `run "$1" </dev/null >/dev/null || fail "the 'reset' command of $name failed"`,
  /**
   * Restores the data from a downloaded file. When tar extracts an archive, it sets file owners by name, not by numeric id.
   * Arguments: the id of the restore, the file, the user's `load` command or '' if the file is a tar archive, and 'live' to load
   * into the running service or '' otherwise.
   */
  load: `[ -z "$folder" ] || [ -n "$4" ] || set_aside
export DUMP="$2"
if [ -n "$3" ]; then run "$3" <"$2" >/dev/null || fail "the 'load' command of $name failed"
else mkdir -p "$folder" && tar --extract --file "$2" --directory "$folder" --same-permissions --xattrs --xattrs-include='*' || exit; fi
sync; note "$1" loaded && rm -f "$2"`,
  /**
   * Starts the systemd units without waiting for them to be fully started, since a unit may not finish starting until the other
   * members of the cluster are running.
   */
  start: `systemctl reset-failed $units 2>/dev/null; systemctl start --no-block $units || exit
for _ in $(seq 20); do systemctl is-active $units | grep -qx inactive || break; sleep 0.5; done`,
  /**
   * Compares the restored row count with the backup's. Arguments: the user's `count` command, and the count in the backup.
   * A busy service changes between counting and dumping, so this fails only if more than half of the rows are missing.
   */
  count: `count "$1"
[ $((rows * 2)) -ge "$2" ] || fail "the 'count' command of $name reports $rows after the load, but the backup had $2"
echo "$name: 'count' reports $rows; the backup had $2"`,
  /** Argument: the restore's id. */
  finish: `${OPEN_PORTS}
note "$1" done`,
}

export const DATA_SCRIPT_PREFIX = 'runbook-service-data-'

/** Returns the first three arguments of every service script: the service's name, its data folder and its systemd units. */
export function listServiceArgs(service: CustomService, member: ServiceMember): readonly string[] {
  return [service.name, getDataFolder(member) ?? '', service.units.join(' ')]
}

export function buildDataCommand(
  script: keyof typeof SCRIPTS,
  service: CustomService,
  member: ServiceMember,
  ...args: readonly string[]
): Command {
  const needsEnv = ['dump', 'reset', 'load', 'count'].includes(script) && Object.keys(member.env).length > 0
  const scriptArgs = [...listServiceArgs(service, member), ...args]
  const text = `${SHELL_FUNCTIONS}\n${SCRIPTS[script]}`
  const command = scriptCommand(text, DATA_SCRIPT_PREFIX + script, scriptArgs)
  return needsEnv ? { ...command, env: member.env } : command
}

const RESTORE_STAGES = ['begun', 'cleared', 'loaded', 'done']

type ServiceData = {
  readonly isFilled: boolean
  readonly isClosed: boolean
  readonly restore?: {
    readonly id: string
    readonly cleared: boolean
    readonly loaded: boolean
    readonly done: boolean
  }
}

export const dataFact: Fact<ServiceData> = {
  name: 'service.data',
  about:
    "The state of a service's data on one member, args {service, folder, units}: {isFilled, isClosed, restore: {id, cleared, loaded, done}}. isFilled: the data folder has files, or no folder is declared. isClosed: a restore is blocking clients. restore: the progress of the last restore on this member.",
  scope: 'cluster',
  probe: createScriptProbe(`${SHELL_FUNCTIONS}\n${SCRIPTS.look}`, `${DATA_SCRIPT_PREFIX}look`, [
    'service',
    'folder',
    'units',
  ]),
  parse({ code, stdout }) {
    const words = stdout.trim().split(/\s+/)
    const [state, id, stage = ''] = words.filter(word => word !== 'closed')
    if (code !== 0 || (state !== 'filled' && state !== 'empty')) return undefined
    const hasReached = (wanted: string): boolean =>
      RESTORE_STAGES.indexOf(stage) >= RESTORE_STAGES.indexOf(wanted)
    const restore = id !== undefined && {
      id,
      cleared: hasReached('cleared'),
      loaded: hasReached('loaded'),
      done: hasReached('done'),
    }
    return { isFilled: state === 'filled', isClosed: words.includes('closed'), ...(restore && { restore }) }
  },
}

export function serviceDataQuery({ name, units }: CustomService, member: ServiceMember) {
  return factQuery(dataFact, member.host, {
    service: name,
    folder: getDataFolder(member) ?? '',
    units: units.join(' '),
  })
}
