import { embedScript } from '../../embed/script.ts'

export const canaryScript = embedScript('procedures/faults/dtrCanary.sh')
export const openCanaryScript = embedScript('procedures/faults/openCanary.sh')
