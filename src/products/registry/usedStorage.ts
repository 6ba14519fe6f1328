import { createScriptProbe } from '../../os/scriptCall.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getStorageFolder } from './config.ts'
import { registryPaths } from './paths.ts'
import { LOCATION_KEYS, parseStorageLocation } from './running.ts'

type UsedStorage = {
  /** The folder, bucket or container in the member's configuration, as formatted by `parseStorageLocation`. */
  readonly location: string
  /** Set while a restart is unfinished. If that is the member's first, it has written only its marker to the storage. */
  readonly isUnfinished?: true
  /** Absent if the storage is no folder, or cannot be read. */
  readonly hasTestRepository?: boolean
}

/**
 * Script that prints the storage of a member, from its configuration or else from its unit, and whether the test images are there.
 * It looks for the repository's folder, which stays if its tags are deleted. Arguments: CLUSTER FOLDER. Exit 3: no such member.
 */
export const usedStorageScript = `own=${registryPaths.unit} settings=${registryPaths.config}
[ -e "$own" ] || own=$settings
[ -e "$settings" ] || settings=$own
[ -e "$own" ] || exit 3
read -r first <"$own" || exit
case $first in "# Written by runbook for $1. "*) ;; *) exit 3 ;; esac
sed 's/^RequiresMountsFor=\\(.*\\)/    rootdirectory: "\\1"/' "$settings" | grep -E '^    (${LOCATION_KEYS}): ' || exit 1
[ ! -e ${registryPaths.unfinished} ] || echo unfinished=yes
[ -n "$2" ] || exit 0
if said=$(LC_ALL=C ls -d "$2/docker/registry/v2/repositories/runbook/check/_manifests" 2>&1); then echo tests=yes
else case $said in *'No such file'*) echo tests=no ;; esac; fi`

export const usedStorageFact: Fact<UsedStorage> = {
  name: 'registry.used',
  subject: (_, host) => `the storage of the registry on ${host}`,
  about:
    'The storage of this member, args {name, folder}: null if runbook has not set the member up, or {location, isUnfinished, hasTestRepository}. The registry need not run.',
  scope: 'cluster',
  probe: createScriptProbe(usedStorageScript, 'runbook-registry-used', ['name', 'folder']),
  parse({ code, stdout }) {
    if (code === 3) return null
    if (code !== 0) return undefined
    const tests = /^tests=(yes|no)$/m.exec(stdout)?.[1]
    return {
      location: parseStorageLocation(stdout),
      ...(/^unfinished=yes$/m.test(stdout) && { isUnfinished: true }),
      ...(tests && { hasTestRepository: tests === 'yes' }),
    }
  },
}

export function usedStorageQuery({ name, storage }: Topology, host: HostName) {
  return factQuery(usedStorageFact, host, { name, folder: getStorageFolder(storage) ?? '' })
}
