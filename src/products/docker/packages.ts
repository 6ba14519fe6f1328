import { embedScript } from '../../embed/script.ts'
import { scriptCommand } from '../../os/scriptCall.ts'
import { buildInstallCommand, buildUpdateIndexOps, execOp } from '../../os/steps.ts'
import type { Op } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { DEBIAN_INSTALL_SCRIPT, DEBIAN_INSTALL_SCRIPT_NAME, isDebianEnginePackage } from './debian.ts'
import { buildAddPackageRepositoryOps } from './source.ts'

type Install = NonNullable<Topology['docker']['install']>

/** Why Docker is being installed: for the first time, as an upgrade, or as an intermediate version in a multi-step upgrade. */
type Purpose = 'install' | 'upgrade' | 'intermediate'

const INSTALL_SCRIPT = embedScript('products/docker/installPackages.sh')

export const INSTALL_SCRIPT_NAME = 'runbook-docker-packages'

/** Names of the packages that contain Docker Engine. The version of such a package is the version of the engine. */
export const ENGINE_PACKAGES = [
  'docker',
  'docker.io',
  'docker-ce',
  'docker-ee',
  'docker-engine',
  'moby-engine',
]
const CLIENT_PACKAGES = [
  'docker-cli',
  'docker-ce-cli',
  'docker-ee-cli',
  'docker-ce-rootless-extras',
  'moby-cli',
]

const VERSION_SCRIPT = embedScript('products/docker/chooseVersion.sh', {
  ENGINES: ENGINE_PACKAGES.join(' '),
  CLIENTS: CLIENT_PACKAGES.join(' '),
})

export const VERSION_SCRIPT_NAME = 'runbook-docker-version'

const INSTALL_TIMEOUT_SECONDS = 1200

export interface EnginePackages {
  /** Operations that bring the Docker packages to the host. They are slow but harmless, so they run before the host is drained. */
  readonly fetch: readonly Op[]
  /** Operations that install the Docker packages, which may start or restart Docker. */
  readonly install: readonly Op[]
}

/** Installs Docker Engine from the offline bundle if the bundle has this version, otherwise from the package repository. */
export function buildEnginePackageOps(
  { bundle }: Pick<Topology, 'bundle'>,
  install: Install,
  version: string,
  purpose: Purpose,
): EnginePackages {
  const bundled = bundle?.packages.filter(({ engine }) => engine === version) ?? []
  if (bundled.length === 0) {
    const download = purpose === 'install' ? [] : [buildInstallOp(install, version, purpose, 'download')]
    return {
      fetch: [...buildAddPackageRepositoryOps(install), ...buildUpdateIndexOps(install.manager), ...download],
      install: [buildInstallOp(install, version, purpose, 'install')],
    }
  }
  const folder = `/var/lib/runbook/packages/engine-${version}`
  const baseName = (file: string): string => file.slice(file.lastIndexOf('/') + 1)
  const scriptArgs = [install.manager, folder, purpose === 'install' ? 'yes' : 'no']
  const checksumLines = bundled.map(({ file, sha256 }) => `${sha256}  ${baseName(file)}`)
  return {
    fetch: bundled.map(({ file, sha256, bytes }) => ({
      ...{ send: file, sha256, bytes, to: `${folder}/${baseName(file)}`, mode: '0644' },
      timeoutSeconds: 60 + Math.ceil(bytes / 500_000),
    })),
    install: [
      execOp(
        ['sh', '-c', INSTALL_SCRIPT, INSTALL_SCRIPT_NAME, ...scriptArgs, ...checksumLines],
        INSTALL_TIMEOUT_SECONDS,
      ),
    ],
  }
}

function buildInstallOp(
  { manager, packages }: Install,
  version: string,
  purpose: Purpose,
  action: 'download' | 'install',
): Op {
  const debianPackage = packages.find(isDebianEnginePackage)
  const command = buildInstallCommand(manager, packages, {
    mayRemoveConflicts: purpose !== 'install',
    onlyDownloads: action === 'download',
    aptInstall:
      debianPackage === undefined
        ? undefined
        : ['sh', '-c', DEBIAN_INSTALL_SCRIPT, DEBIAN_INSTALL_SCRIPT_NAME, debianPackage],
  })
  // There is no version to choose if the playbook pins every Docker package.
  // Playbook validation has already checked those pins against `docker.version`.
  const hasUnpinned = packages.some(name => ENGINE_PACKAGES.includes(name) || CLIENT_PACKAGES.includes(name))
  if (!hasUnpinned) return { exec: command, timeoutSeconds: INSTALL_TIMEOUT_SECONDS }
  // An intermediate version of a multi-step upgrade is just a preference, so a later version may be installed.
  const need = purpose === 'intermediate' ? 'preferred' : 'required'
  // Drop version suffixes such as `m1` and `-ee-25`, because package versions spell those suffixes differently.
  const numbers = version.replace(/[m-].*/, '')
  const withVersions = scriptCommand(VERSION_SCRIPT, VERSION_SCRIPT_NAME, [
    manager,
    numbers,
    need,
    ...command.argv,
  ])
  return { exec: { ...command, ...withVersions }, timeoutSeconds: INSTALL_TIMEOUT_SECONDS }
}
