import { createScriptProbe } from '../../os/scriptCall.ts'
import { getProperty } from '../../os/text.ts'
import { checkHolds } from '../../plan/check.ts'
import { factQuery, lookUpAnswer, type Fact, type Facts } from '../../plan/fact.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { buildStepThatMountsFileSystem, mountFact } from '../../steps/kinds/mount.ts'
import { parseNfsUrl } from '../storage/target.ts'
import { registryMemberQuery } from './facts.ts'
import { registryPaths } from './paths.ts'

/** Returns the source and the mount operations for the playbook's NFS export, or undefined for other kinds of storage. */
export function planNfsMount({ storage }: Topology, host: HostName) {
  const nfsUrl = storage.kind === 'nfs' ? parseNfsUrl(storage.url) : undefined
  if (storage.kind !== 'nfs' || !nfsUrl) return undefined
  const source = `${nfsUrl.server}:${nfsUrl.export}`
  const options = storage.options ?? 'defaults'
  const mount = { path: registryPaths.shared, source, type: 'nfs', options }
  return { source, change: buildStepThatMountsFileSystem(host, mount) }
}

/** Turns the source of a mount, 'server:/export', into the URL that a playbook has for it. */
export function toNfsUrl(source: string): string {
  return `nfs://${source.replace(':/', '/')}`
}

export function sharedMountQuery(host: HostName): FactRef {
  return { fact: mountFact.name, host, args: { path: registryPaths.shared } }
}

const STALE_SCRIPT = '[ -z "${silent_storage-}" ] && timeout -s KILL 4 stat -f "$1" >/dev/null || exit 1'

export const staleMountFact: Fact<boolean> = {
  name: 'registry.stale',
  about:
    'Whether the NFS mount at args {path} has a stale file handle, for example after its export was restored. Only a remount fixes that.',
  scope: 'host',
  probe: createScriptProbe(STALE_SCRIPT, 'runbook-registry-stale', ['path']),
  parse({ code, stderr }) {
    if (code === 0) return false
    return /Stale (NFS )?file handle/.test(stderr) || undefined
  },
}

export const staleMountQuery = (host: HostName) =>
  factQuery(staleMountFact, host, { path: registryPaths.shared })

/**
 * Returns queries that look for a stale NFS mount on the registry hosts that have stopped serving.
 * The other hosts need no check, because a stale mount stops a registry within half a minute.
 */
export function listStaleMountQueries({ storage, registry }: Topology, facts: Facts): readonly FactRef[] {
  if (storage.kind !== 'nfs' || !registry) return []
  const fails = (host: HostName) => lookUpAnswer(registryMemberQuery(registry, host), facts)?.serves === false
  return registry.hosts.filter(fails).map(staleMountQuery)
}

/** Returns the NFS export that a registry host has mounted, if the export or its mount options differ from the playbook's. */
export function findOutdatedNfsExport(topology: Topology, facts: Facts, host: HostName): string | undefined {
  const [mountCheck] = planNfsMount(topology, host)?.change.goal ?? []
  if (mountCheck === undefined || checkHolds(mountCheck, facts)) return undefined
  const currentMount = getProperty(lookUpAnswer(mountCheck, facts), 'now')
  const mountedSource = getProperty(currentMount, 'source')
  return typeof mountedSource === 'string' ? mountedSource : undefined
}
