import { embedScript } from '../../embed/script.ts'
import { createScriptProbe } from '../../os/scriptCall.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { getStorageFolder } from './config.ts'
import { registryPaths } from './paths.ts'
import { LOCATION_KEYS, parseStorageLocation } from './running.ts'

type UsedStorage = {
  /** The folder, bucket or container that the host's registry configuration names, as formatted by `parseStorageLocation`. */
  readonly location: string
  /**
   * True if a start or restart of the registry on this host has not finished.
   * After an unfinished first start, the storage has nothing from this host but its marker file.
   */
  readonly isUnfinished?: true
  /** Whether the storage contains the repository of runbook's test images. Absent if the storage is not a readable folder. */
  readonly hasTestRepository?: boolean
}

export const usedStorageScript = embedScript('products/registry/usedStorage.sh', {
  registryPaths,
  LOCATION_KEYS,
})

export const usedStorageFact: Fact<UsedStorage> = {
  name: 'registry.used',
  subject: (_, host) => `the storage of the registry on ${host}`,
  about:
    'The storage that the registry on this host uses, args {name, folder}: null if runbook has not set the registry up, or {location, isUnfinished, hasTestRepository}. The registry need not be running.',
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
