import { embedScript } from '../../embed/script.ts'
import { SPARE_MB } from './scripts.ts'

/** Time for which an NFS client may serve a cached directory listing. */
export const NFS_CACHE_SECONDS = 60

const STORAGE_STATE_FUNCTIONS = embedScript('products/backupSets/storageState.sh')

/** Archives the playbook and the registry's certificate, key and users. Arguments: FOLDER. */
export const ARCHIVE_REGISTRY_CONFIG = `set -u; umask 077
cd "$1/papers" || exit
for one in cert.pem key.pem users; do [ ! -e "/etc/docker/registry/$one" ] || cp "/etc/docker/registry/$one" . || exit; done
tar -cf ../.papers.tar.tmp * || exit
cd .. && mv -f .papers.tar.tmp papers.tar && rm -rf papers`

export const ARCHIVE_REGISTRY_IMAGES = embedScript('products/backupSets/archiveRegistryImages.sh', {
  SPARE_MB,
})

/**
 * Script that prints whether the registry's storage is empty, has images, or is being restored from a backup.
 * Arguments: STORAGE-FOLDER BACKUP-NAME [tests]. If BACKUP-NAME is empty, an interrupted restore of any backup is reported.
 * runbook's own test images are ignored unless the argument `tests` is given.
 */
export const PRINT_STORAGE_STATE = `at=$1 mark=$1/.runbook-restore-$2 tests=\${3:+-}
[ -z "\${silent_storage-}" ] && { timeout -s KILL 10 ls "$at" >/dev/null 2>&1; [ $? -lt 124 ]; } || { echo "$at hangs" >&2; exit 1; }
[ -n "$2" ] || for begun in "$mark"*.begun; do [ ! -e "$begun" ] || { echo begun; exit; }; done
${STORAGE_STATE_FUNCTIONS}
held`

export const RESTORE_OPEN_IMAGES = embedScript('products/backupSets/restoreRegistryImages.sh')
