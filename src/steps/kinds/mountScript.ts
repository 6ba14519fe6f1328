import { embedScript } from '../../embed/script.ts'

export const MOUNT_SCRIPT = embedScript('steps/kinds/mount.sh')
