import { listSecretReferences } from '../../adapters/secrets/secrets.ts'
import { Quit } from '../../adapters/terminal/exit.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import { readDeclaredStack } from '../../products/stacks/declared.ts'
import type { ValidPlaybook } from '../survey/load.ts'
import type { HostsRead } from '../survey/readHosts.ts'

/**
 * Reads the hosts with the stacks as `status` sees them: a pipeline's values are no drift, and a stack whose secrets are
 * missing on this machine is read without them.
 */
export async function readForStatus(
  loaded: ValidPlaybook,
  read: (playbook: ValidPlaybook) => Promise<HostsRead>,
): Promise<{ readonly playbook: ValidPlaybook; readonly hosts: HostsRead }> {
  const { topology } = loaded
  const readWith = async (isLacking: (stack: StackSpec) => boolean) => {
    const stacks = topology.stacks?.map((stack): StackSpec => ({
      ...stack,
      keepsReleasedValues: true,
      ...(isLacking(stack) && { lacksSecrets: true }),
    }))
    const playbook = stacks ? { ...loaded, topology: { ...topology, stacks } } : loaded
    return { playbook, hosts: await read(playbook) }
  }
  return readWith(() => false).catch((error: unknown) => {
    const missing = error instanceof Quit && error.exit === 'unanswered' ? error.message : ''
    const isLacking = (stack: StackSpec): boolean =>
      listSecretReferences([stack, readDeclaredStack(topology, stack).secrets]).some(reference =>
        missing.includes(`${reference}: `),
      )
    if (!topology.stacks?.some(isLacking)) throw error
    return readWith(isLacking)
  })
}
