import { loadedCopyPath, registryPaths } from './paths.ts'
import { folderScript } from './scripts.ts'

/**
 * Shell code that reads the storage location and the S3 access keys from the configuration of the running registry. If the
 * registry is not running, it falls back to the registry's NFS mount point.
 */
export const FIND_REGISTRY_STORAGE = String.raw`config=${loadedCopyPath(registryPaths.config)}
setting() { sed -n "/^storage:/,/^http:/s/^    $1: //p" "$config" | unquote; }
secret() { setting "$1"; sed -n "s/^REGISTRY_STORAGE_S3_$2=//p" ${loadedCopyPath(registryPaths.secrets)} 2>/dev/null | unquote | unquote; }
if [ ! -e "$config" ]; then old=${registryPaths.shared}
elif grep -qx '  filesystem:' "$config"; then old=$(setting rootdirectory)
else findOldBucket
fi`

export const writeAsUser = (uid: number): string => `prepareFolder() {
  (set -- "$new" ${uid}; ${folderScript}) && writer="setpriv --reuid=${uid} --regid=${uid} --clear-groups"
}`

/**
 * Script that turns read-only mode on or off ($1) by editing the host's existing config.yml. It does not apply any other changes
 * that the playbook may have by now.
 */
export const setModeScript = `sed -i "s/^    readonly: { enabled: [a-z]* }/    readonly: { enabled: $1 }/" ${registryPaths.config}`
