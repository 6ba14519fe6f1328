import { parseKeyValueLines, isProgramMissing, requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import type { Check } from '../../plan/step.ts'
import type { ReplicaSpec, StorageSpec } from '../../playbook/topology.ts'
import { imitateNfsOptionsScript } from './shortcuts.ts'

/** Prints the mount options and the export of the NFS volume of DTR replica $1. Tries both names that DTR gives to that volume. */
export const mountScript = `names=$(docker volume ls --quiet --filter "name=$1") || exit
name=$(printf '%s\\n' "$names" | grep -E "^dtr-(registry-nfs|nfs-registry)-$1\\$")
[ -n "$name" ] || { echo none=1; echo end=1; exit 0; }
options=$(docker volume inspect --format '{{index .Options "o"}}' "$name") || exit
device=$(docker volume inspect --format '{{index .Options "device"}}' "$name") || exit
echo "options=$options"
echo "device=$device"
echo end=1`

export const mountFact: Fact<{ readonly options: readonly string[]; readonly url?: string }> = {
  name: 'dtr.mount',
  about:
    'The options with which a replica mounts its NFS export, args {id}: null if none is mounted, else {options, url}. options: sorted, without addr. url: the export, with the address that its server had.',
  scope: 'cluster',
  probe: args => ({
    argv: ['sh', '-c', mountScript, 'runbook-dtr-mount', requireStringArg(args, 'id')],
    shortcut: imitateNfsOptionsScript(requireStringArg(args, 'id')),
  }),
  parse(exit) {
    if (isProgramMissing(exit, 'docker')) return null
    const fields = parseKeyValueLines(exit.stdout)
    if (exit.code !== 0 || fields.get('end') !== '1') return undefined
    if (fields.get('none') === '1') return null
    const options = fields.get('options') ?? ''
    const server = /(?:^|,)addr=([^,]+)/.exec(options)?.[1]
    const path = /:(\/.*)$/.exec(fields.get('device') ?? '')?.[1]
    return { options: parseMountOptions(options), ...(server && path && { url: `nfs://${server}${path}` }) }
  },
}

export function mountQuery({ host, id }: ReplicaSpec) {
  return factQuery(mountFact, host, { id })
}

/** Returns a check that a DTR replica uses the playbook's NFS mount options; undefined if the playbook sets none. */
export function buildMountOptionsCheck(storage: StorageSpec, { host, id }: ReplicaSpec): Check | undefined {
  if (storage.kind !== 'nfs' || storage.options === undefined) return undefined
  return { fact: mountFact.name, host, args: { id }, is: { options: parseMountOptions(storage.options) } }
}

/** Splits and sorts mount options. Drops `addr=`, which Docker adds itself. */
function parseMountOptions(options: string): readonly string[] {
  return options
    .split(',')
    .map(option => option.trim())
    .filter(option => option !== '' && !option.startsWith('addr='))
    .sort()
}
