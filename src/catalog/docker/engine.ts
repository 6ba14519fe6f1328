import type { Check, HostName, Op } from '../../plan/step.ts'
import type { DockerSpec } from '../../playbook/topology.ts'
import { repositoryFolders } from '../os/rpm.ts'
import { askEngine } from './preflight.ts'

/** Checks that Docker Engine is running on the host in the playbook's version. */
export function engineRunningCheck(docker: DockerSpec, host: HostName): Check {
  return { ...askEngine({ docker }, host), is: { running: true, asWanted: true } }
}

/** Returns the operations that add the signing key and package repository, if the playbook names them. */
export function addPackageRepositoryOps({
  manager,
  source,
  key,
}: NonNullable<DockerSpec['install']>): readonly Op[] {
  const ops: Op[] = []
  if (manager === 'apt') {
    // apt reads ASCII-armoured keys only from .asc files and binary keys only from .gpg files.
    const ending = key?.file.endsWith('.gpg') ? 'gpg' : 'asc'
    if (key)
      ops.push({ write: `/etc/apt/trusted.gpg.d/runbook-docker.${ending}`, content: key, mode: '0644' })
    if (source !== undefined)
      ops.push({
        write: '/etc/apt/sources.list.d/runbook-docker.list',
        content: `${source.trimEnd()}\n`,
        mode: '0644',
      })
    return ops
  }
  const path = '/etc/pki/rpm-gpg/RPM-GPG-KEY-runbook-docker'
  if (key)
    ops.push(
      { write: path, content: key, mode: '0644' },
      { exec: { argv: ['rpm', '--import', path] }, timeoutSeconds: 60 },
    )
  if (source !== undefined)
    ops.push({
      write: `${repositoryFolders[manager]}/runbook-docker.repo`,
      content: `${source.trimEnd()}\n`,
      mode: '0644',
    })
  return ops
}
