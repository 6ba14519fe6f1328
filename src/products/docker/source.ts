// Adds the package repository from the playbook's `docker.install` section to a host.
// If the repository cannot be read, it is not left on the host, where it could break the package manager.
import { embedScript } from '../../embed/script.ts'
import { repositoryFolders } from '../../os/rpm.ts'
import { scriptOp } from '../../os/scriptCall.ts'
import { execOp } from '../../os/steps.ts'
import type { Op } from '../../plan/step.ts'
import type { DockerSpec } from '../../playbook/topology.ts'

type Install = NonNullable<DockerSpec['install']>

export const APT_SOURCE_SCRIPT_NAME = 'runbook-docker-apt-source'
export const DNF_SOURCE_SCRIPT_NAME = 'runbook-docker-dnf-source'

const APT_SOURCE_SCRIPT = embedScript('products/docker/addAptSource.sh')

/**
 * Script that removes the newly added repository file $2 again if the package manager $1 cannot read its repositories.
 * A single unreadable repository makes every dnf or yum command fail. zypper just skips such a repository, so it needs no test.
 */
const DNF_SOURCE_SCRIPT = `"$1" -q -y makecache && exit
rm -f -- "$2"
echo "docker.install.source was removed from this host again, because $1 could not read all repositories" >&2
exit 1`

/**
 * Path of the repository's signing key, without extension. apt trusts a key in this folder only for sources that name the key in
 * `signed-by`.
 */
export const OWN_APT_KEY = '/etc/apt/keyrings/runbook-docker'

export function buildAddPackageRepositoryOps(install: Install): readonly Op[] {
  return install.manager === 'apt' ? buildAptOps(install) : buildRpmOps(install, install.manager)
}

function buildAptOps({ source, key }: Install): readonly Op[] {
  const keyOps = key ? [{ write: chooseAptKeyPath(key.file, source), content: key, mode: '0644' }] : []
  if (source === undefined) return keyOps
  const [draft, file] = ['/etc/apt/runbook-docker.list.new', '/etc/apt/sources.list.d/runbook-docker.list']
  return [
    ...keyOps,
    { write: draft, content: `${source.trimEnd()}\n`, mode: '0644', replaces: file },
    scriptOp(APT_SOURCE_SCRIPT, APT_SOURCE_SCRIPT_NAME, [draft, file], 600),
  ]
}

/** apt reads ASCII-armoured keys only from .asc files and binary keys only from .gpg files. */
function chooseAptKeyPath(keyFile: string, source = ''): string {
  const namedPath = [`${OWN_APT_KEY}.asc`, `${OWN_APT_KEY}.gpg`].find(path => source.includes(path))
  return namedPath ?? `/etc/apt/trusted.gpg.d/runbook-docker.${keyFile.endsWith('.gpg') ? 'gpg' : 'asc'}`
}

function buildRpmOps({ source, key }: Install, manager: keyof typeof repositoryFolders): readonly Op[] {
  const keyPath = '/etc/pki/rpm-gpg/RPM-GPG-KEY-runbook-docker'
  const keyOps = key
    ? [{ write: keyPath, content: key, mode: '0644' }, execOp(['rpm', '--import', keyPath], 60)]
    : []
  if (source === undefined) return keyOps
  const file = `${repositoryFolders[manager]}/runbook-docker.repo`
  return [
    ...keyOps,
    { write: file, content: `${source.trimEnd()}\n`, mode: '0644' },
    ...(manager === 'zypper'
      ? []
      : [scriptOp(DNF_SOURCE_SCRIPT, DNF_SOURCE_SCRIPT_NAME, [manager, file], 600)]),
  ]
}
