import { loadedCopyPath, registryPaths } from './paths.ts'
import { folderScript } from './scripts.ts'

/** Shell code that finds the storage and the keys of the running registry, or else the export that is mounted for it. */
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

/** Script that sets the read-only mode to $1 in the configuration that a member has, whatever the playbook says by now. */
export const setModeScript = `sed -i "s/^    readonly: { enabled: [a-z]* }/    readonly: { enabled: $1 }/" ${registryPaths.config}`
