import { embedScript } from '../embed/script.ts'

export const FREE_MB = embedScript('os/diskSpace.sh')
