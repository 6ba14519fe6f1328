import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import type { Site } from './shipped.ts'

/** Leaves the hosts of a library's example without a firewall, since the tests' clients and splits need every port. */
export function leaveOutFirewall(site: Site): void {
  const text = readFileSync(join(site.directory, site.file), 'utf8')
  const { steps, accept = [] } = parse(text) as { steps: { name?: string }[]; accept?: object[] }
  site.set(
    'steps',
    steps.filter(({ name = '' }) => !name.startsWith('Firewall')),
  )
  site.set('accept', [...accept, { code: 'RB1602', reason: 'the lab has a network of its own' }])
}
