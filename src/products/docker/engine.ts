import { repositoryFolders } from '../../os/rpm.ts'
import { execOp } from '../../os/steps.ts'
import type { Check, HostName, Op } from '../../plan/step.ts'
import type { DockerSpec } from '../../playbook/topology.ts'
import { engineQuery } from './engineState.ts'

export function engineRunningCheck(docker: DockerSpec, host: HostName): Check {
  return { ...engineQuery({ docker }, host), is: { running: true, asWanted: true } }
}

export function buildAddPackageRepositoryOps(install: NonNullable<DockerSpec['install']>): readonly Op[] {
  const { manager, source, key } = install
  const ops: Op[] = []
  if (key && manager === 'apt') {
    // apt reads ASCII-armoured keys only from .asc files and binary keys only from .gpg files.
    const extension = key.file.endsWith('.gpg') ? 'gpg' : 'asc'
    ops.push({ write: `/etc/apt/trusted.gpg.d/runbook-docker.${extension}`, content: key, mode: '0644' })
  } else if (key) {
    const keyPath = '/etc/pki/rpm-gpg/RPM-GPG-KEY-runbook-docker'
    ops.push({ write: keyPath, content: key, mode: '0644' }, execOp(['rpm', '--import', keyPath], 60))
  }
  const sourcePath =
    manager === 'apt'
      ? '/etc/apt/sources.list.d/runbook-docker.list'
      : `${repositoryFolders[manager]}/runbook-docker.repo`
  if (source !== undefined) ops.push({ write: sourcePath, content: `${source.trimEnd()}\n`, mode: '0644' })
  return ops
}
