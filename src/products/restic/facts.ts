import { embedScript } from '../../embed/script.ts'
import { createScriptProbe, scriptCommand } from '../../os/scriptCall.ts'
import { parseKeyValueLines } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import { isVersionAtLeast } from '../../plan/version.ts'
import type { ResticSpec } from '../../playbook/restic.ts'
import { REPOSITORY_ON_SAME_DISK } from '../../findings/restore.ts'

/** The oldest restic that runbook's scripts work with. They need `--stdin-from-command` (0.17) and `--exclude-xattr` (0.18). */
export const MIN_VERSION = '0.18.0'

/** Folder for a restic binary that does not come from the Linux distribution's package. The scripts look there first. */
export const PROGRAM_FOLDER = '/usr/local/lib/runbook'

/**
 * An offline bundle labels each package with the Docker Engine version that it belongs to. The restic binary
 * gets this label instead.
 */
export const BUNDLED_RESTIC = 'restic'

const FIND_PROGRAM = embedScript('products/restic/findProgram.sh', { PROGRAM_FOLDER, MIN_VERSION })

export const resticProgramFact: Fact<{ readonly isUsable: boolean; readonly offered?: string }> = {
  name: 'restic.program',
  subject: (_, host) => `restic ${MIN_VERSION} or later on ${host}`,
  about: `Whether the host has restic ${MIN_VERSION} or later: {isUsable, offered}. offered is the version that apt would install instead.`,
  scope: 'host',
  probe: () => scriptCommand(FIND_PROGRAM, 'runbook-restic-program', []),
  parse({ code, stdout }) {
    const fields = parseKeyValueLines(stdout)
    if (code !== 0 || fields.get('end') !== '1') return undefined
    const [version, offered] = [fields.get('version'), fields.get('offered')]
    return {
      isUsable: Boolean(version) && isVersionAtLeast(version ?? '', MIN_VERSION),
      ...(offered && { offered }),
    }
  },
}

/**
 * Returns the path of a restic repository that is a local folder. Returns undefined if the repository is remote, or if the
 * playbook gives its location as a secret.
 */
export function findRepositoryFolder({ repository }: ResticSpec): string | undefined {
  return typeof repository === 'string' ? /^(?:local:)?(\/.*)$/.exec(repository)?.[1] : undefined
}

export const resticFolderFact: Fact<boolean> = {
  name: 'restic.folder',
  about: 'Whether the host sees a restic repository in a folder, args {folder}.',
  scope: 'host',
  probe: createScriptProbe('LC_ALL=C ls "$1/config"', 'runbook-restic-folder', ['folder']),
  parse({ code, stderr }) {
    if (code === 0) return true
    return stderr.includes('No such file') ? false : undefined
  },
}

const COMPARE_DISKS = embedScript('products/restic/compareDisks.sh', { REPOSITORY_ON_SAME_DISK })

export const resticDiskFact: Fact<boolean> = {
  name: 'restic.disk',
  subject: (_, host) => `the disk of the restic repository on ${host}`,
  about:
    "Whether a restic repository in a local folder shares a file system with the operating system, the Docker volumes or the registry's images, args {folder, images}.",
  scope: 'host',
  probe: createScriptProbe(COMPARE_DISKS, 'runbook-restic-disk', ['folder', 'images']),
  parse({ code, stdout }) {
    const answer = stdout.trim()
    return code === 0 && ['shared', 'apart'].includes(answer) ? answer === 'shared' : undefined
  },
}
