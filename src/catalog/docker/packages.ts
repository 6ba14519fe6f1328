import type { Op } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { APT } from '../os/apt.ts'
import { installPackagesOps } from '../os/steps.ts'
import { addPackageRepositoryOps } from './engine.ts'

/**
 * Verifies and installs the packages in FOLDER, then deletes FOLDER. KEEP=yes forbids removing other packages.
 * zypper looks for repositories in FOLDER, which has none: `--disable-repositories` would hide these packages too.
 * Arguments: MANAGER FOLDER KEEP, then one sha256sum line per package.
 */
const INSTALL_SCRIPT = `${APT}
manager=$1 folder=$2 keep=$3
shift 3
cd "$folder" || exit
printf '%s\\n' "$@" | sha256sum --check --quiet - || { rm -rf -- "$folder"; exit 1; }
export DEBIAN_FRONTEND=noninteractive
if [ "$manager" = zypper ]; then ZYPP_LOCK_TIMEOUT=120 zypper -q -n --reposd-dir "$folder" --no-gpg-checks install --no-force-resolution ./*.rpm
elif [ "$manager" != apt ]; then "$manager" --assumeyes --quiet '--disablerepo=*' install ./*.rpm
elif [ "$keep" = yes ]; then apt --quiet --yes -o Dpkg::Options::=--force-confold --no-install-recommends --no-remove install ./*.deb
else apt --quiet --yes -o Dpkg::Options::=--force-confold --no-install-recommends install ./*.deb; fi || exit
cd / && rm -rf -- "$folder"`

export const INSTALL_SCRIPT_NAME = 'runbook-docker-packages'

/** Operations that install Docker Engine, grouped by phase. */
export interface EnginePackages {
  /** Uploads the package files. Uploading is slow but harmless, so it runs before the host is drained. */
  readonly send: readonly Op[]
  readonly source: readonly Op[]
  /** Installs the packages, which may start or restart the engine. */
  readonly install: readonly Op[]
}

/**
 * Installs from the offline bundle if it has this version, otherwise from the package repository. `replaces` allows the
 * package manager to remove conflicting packages.
 */
export function buildEnginePackageOps(
  { bundle }: Pick<Topology, 'bundle'>,
  install: NonNullable<Topology['docker']['install']>,
  version: string,
  replaces = false,
): EnginePackages {
  const bundled = bundle?.packages.filter(({ engine }) => engine === version) ?? []
  if (bundled.length === 0)
    return {
      send: [],
      source: addPackageRepositoryOps(install),
      install: installPackagesOps(install.manager, install.packages, replaces),
    }
  const folder = `/var/lib/runbook/packages/engine-${version}`
  const baseName = (file: string): string => file.slice(file.lastIndexOf('/') + 1)
  return {
    source: [],
    send: bundled.map(({ file, sha256, bytes }) => ({
      ...{ send: file, sha256, bytes, to: `${folder}/${baseName(file)}`, mode: '0644' },
      timeoutSeconds: 60 + Math.ceil(bytes / 500_000),
    })),
    install: [
      {
        exec: {
          argv: [
            ...[
              'sh',
              '-c',
              INSTALL_SCRIPT,
              INSTALL_SCRIPT_NAME,
              install.manager,
              folder,
              replaces ? 'no' : 'yes',
            ],
            ...bundled.map(({ file, sha256 }) => `${sha256}  ${baseName(file)}`),
          ],
        },
        timeoutSeconds: 1200,
      },
    ],
  }
}
