import { embedScript } from '../../embed/script.ts'
import { nginxPaths } from './nginxConfig.ts'

export const resolveNamesScript = `#!/bin/sh
# Written by runbook. Looks up the names of NGINX's servers. A name that does not resolve keeps its last addresses.
${embedScript('products/balancer/nginxNames.sh', { nginxPaths })}
`

/** Files that NGINX needs if its servers have DNS names: the resolver script, and a systemd drop-in that runs it at each start. */
export const nameFiles = [
  { path: nginxPaths.resolveNames, text: resolveNamesScript, mode: '0755' },
  {
    path: '/etc/systemd/system/nginx.service.d/runbook.conf',
    text: `# Written by runbook.\n[Service]\nExecStartPre=-${nginxPaths.resolveNames} ${nginxPaths.config}\n`,
    mode: '0644',
  },
] as const
