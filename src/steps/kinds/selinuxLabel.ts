import { embedScript } from '../../embed/script.ts'

export const KEEP_LABEL = embedScript('steps/kinds/selinuxLabel.sh')
