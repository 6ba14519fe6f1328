import { embedScript } from '../../embed/script.ts'
import { haproxyPaths } from './haproxyConfig.ts'
import { nginxPaths } from './nginxConfig.ts'

export const haproxyActivate = embedScript('products/balancer/haproxyActivate.sh', { haproxyPaths })
export const nginxActivate = embedScript('products/balancer/nginxActivate.sh', { nginxPaths })
