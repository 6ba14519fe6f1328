import { createHash } from 'node:crypto'
import { loadScript } from '../../../src/products/images/scripts.ts'
import { script, tryWithEachFailure } from './failingPrograms.ts'

const sha256 = createHash('sha256').update('layers\n').digest('hex')

tryWithEachFailure("an installer's images are loaded from their archive, and listed", {
  command: script(loadScript, 'docker/ucp:3', '/host/images.tar', sha256, 'ucp', 'echo', 'docker/agent:3'),
  standIns: { docker: '[ "$1" != load ] || cat "$3" >$HOST/loaded' },
  given: 'put images.tar layers; mkdir -p /var/lib/runbook',
  done: 'has loaded layers; has /var/lib/runbook/images/docker+ucp:3 docker/agent:3',
})
