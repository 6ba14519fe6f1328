import { embedScript } from '../../embed/script.ts'
import { installPackagesOps, execOp } from '../../os/steps.ts'
import type { Op } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { DEBIAN_INSTALL_SCRIPT, DEBIAN_INSTALL_SCRIPT_NAME, isDebianEnginePackage } from './debian.ts'
import { buildAddPackageRepositoryOps } from './engine.ts'

const INSTALL_SCRIPT = embedScript('products/docker/installPackages.sh')

export const INSTALL_SCRIPT_NAME = 'runbook-docker-packages'

export interface EnginePackages {
  /** Operations that upload the Docker packages. They are slow but harmless, so they run before the host is drained. */
  readonly send: readonly Op[]
  readonly source: readonly Op[]
  /** Operations that install the Docker packages, which may start or restart Docker. */
  readonly install: readonly Op[]
}

/** Installs Docker Engine from the offline bundle if the bundle has this version, otherwise from the package repository. */
export function buildEnginePackageOps(
  { bundle }: Pick<Topology, 'bundle'>,
  install: NonNullable<Topology['docker']['install']>,
  version: string,
  mayRemoveConflicts = false,
): EnginePackages {
  const bundled = bundle?.packages.filter(({ engine }) => engine === version) ?? []
  if (bundled.length === 0) {
    const debianPackage = install.packages.find(isDebianEnginePackage)
    // An upgrade may go beyond its version, and a pinned package is checked with the playbook.
    const required = debianPackage === 'docker.io' && !mayRemoveConflicts ? version : ''
    const aptInstall =
      debianPackage === undefined
        ? undefined
        : ['sh', '-c', DEBIAN_INSTALL_SCRIPT, DEBIAN_INSTALL_SCRIPT_NAME, required, debianPackage]
    return {
      send: [],
      source: buildAddPackageRepositoryOps(install),
      install: installPackagesOps(install.manager, install.packages, mayRemoveConflicts, aptInstall),
    }
  }
  const folder = `/var/lib/runbook/packages/engine-${version}`
  const baseName = (file: string): string => file.slice(file.lastIndexOf('/') + 1)
  const scriptArgs = [install.manager, folder, mayRemoveConflicts ? 'no' : 'yes']
  const checksumLines = bundled.map(({ file, sha256 }) => `${sha256}  ${baseName(file)}`)
  return {
    source: [],
    send: bundled.map(({ file, sha256, bytes }) => ({
      ...{ send: file, sha256, bytes, to: `${folder}/${baseName(file)}`, mode: '0644' },
      timeoutSeconds: 60 + Math.ceil(bytes / 500_000),
    })),
    install: [
      execOp(['sh', '-c', INSTALL_SCRIPT, INSTALL_SCRIPT_NAME, ...scriptArgs, ...checksumLines], 1200),
    ],
  }
}
