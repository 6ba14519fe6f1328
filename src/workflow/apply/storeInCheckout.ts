import { existsSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import type { Io } from '../../adapters/terminal/io.ts'
import { isAccepted } from '../../compile/accept.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { ONLY_ON_CONTROLLER } from '../../findings/restore.ts'
import type { ValidPlaybook } from '../observe/load.ts'

/** Environment variables with the path of a CI job's checkout: the first on GitHub and Gitea, the second on GitLab. */
const CHECKOUT_VARIABLES = ['GITHUB_WORKSPACE', 'CI_PROJECT_DIR']

/**
 * Refuses a backup into a CI job's checkout.
 * The end of the job would delete it, while the hosts would still record it as verified.
 */
export function checkStoreOutlastsJob({ topology, folder }: ValidPlaybook, { env }: Io): readonly Finding[] {
  const { store, restic } = topology.backup ?? {}
  const isInCi = !['', 'false', '0', undefined].includes(env['CI'])
  if (!isInCi || !store || !('directory' in store) || restic || topology.isInSandbox) return []
  if (isAccepted(topology, ONLY_ON_CONTROLLER)) return []
  const path = resolve(folder, store.directory)
  const checkouts = [...CHECKOUT_VARIABLES.map(name => env[name]), findCheckout(folder)]
  if (!checkouts.some(checkout => checkout && !/^\.\.(\/|$)/.test(relative(checkout, path)))) return []
  const message = `the backup would be lost with this CI job, since ${store.directory} is inside the checkout`
  const help = 'name a bucket, a host or a folder outside the checkout under backup.to'
  return [{ ...createFinding(ONLY_ON_CONTROLLER, ['backup', 'to'], message, help), severity: 'error' }]
}

function findCheckout(folder: string): string | undefined {
  if (existsSync(join(folder, '.git'))) return folder
  return dirname(folder) === folder ? undefined : findCheckout(dirname(folder))
}
