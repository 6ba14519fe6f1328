import { listSecretReferences } from '../../adapters/secrets/secrets.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import { readDeclaredStack } from '../../products/stacks/declared.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { HostsRead } from '../observe/readHosts.ts'

/**
 * Reads the hosts for `runbook status`, with two special rules for stacks. Variable values that a CI pipeline has deployed do not
 * count as drift. A stack whose secrets are unavailable on this machine is checked without its secrets.
 */
export async function readForStatus(
  loadedPlaybook: ValidPlaybook,
  readHosts: (playbook: ValidPlaybook) => Promise<HostsRead>,
): Promise<{ readonly playbook: ValidPlaybook; readonly hosts: HostsRead }> {
  const { topology } = loadedPlaybook
  const readStacks = async (lacksSecrets: (stack: StackSpec) => boolean) => {
    const stacks = topology.stacks?.map((stack): StackSpec => ({
      ...stack,
      keepsReleasedValues: true,
      ...(lacksSecrets(stack) && { lacksSecrets: true }),
    }))
    const playbook = stacks ? { ...loadedPlaybook, topology: { ...topology, stacks } } : loadedPlaybook
    const hosts = await readHosts(playbook)
    return { playbook: hosts.plannedFrom, hosts }
  }
  return readStacks(() => false).catch((error: unknown) => {
    const missingSecretsMessage =
      error instanceof CommandError && error.exit === 'unanswered' ? error.message : ''
    const lacksSecrets = (stack: StackSpec): boolean =>
      listSecretReferences([stack, readDeclaredStack(topology, stack).secrets]).some(reference =>
        missingSecretsMessage.includes(`${reference}: `),
      )
    if (!topology.stacks?.some(lacksSecrets)) throw error
    return readStacks(lacksSecrets)
  })
}
