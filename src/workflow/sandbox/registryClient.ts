import { hash } from 'node:crypto'
import { makeUpSecret } from '../../adapters/secrets/madeUp.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { simulateDtrCanary } from '../../simulated/faults/dtrCanary.ts'
import { simulateRegistryCanary } from '../../simulated/faults/registryCanary.ts'
import { getSimulatedBalancer } from '../../simulated/state/balancer.ts'
import { getSimulatedDtr } from '../../simulated/state/dtr.ts'
import { normalizeHostName } from '../../products/dtr/settings.ts'
import type { SandboxHosts } from './state.ts'

const NOT_FOUND_CODE = 3

/**
 * Pushes or pulls an image through the balancers, as the clients of a drill do. Returns its digest.
 * @throws CommandError with the registry's answer
 */
export function requestImage(
  folder: string,
  { simulation, login, isBalanced }: SandboxHosts,
  verb: 'push' | 'pull',
  image: string,
): string {
  const [, repository, tag = 'latest'] =
    /^([a-z\d][a-z\d._-]*\/[a-z\d._/-]+)(?::([\w.-]+))?$/.exec(image) ?? []
  if (repository === undefined)
    throw new CommandError('usage', `'${image}' is not the name of an image`, 'write it like team/app:1.0')
  const fail = (reason: string) =>
    new CommandError('failed', `the ${verb} of ${repository}:${tag} failed: ${reason}`)
  // If the playbook's load balancers are not set up yet, the simulated client would bypass them and succeed. Fail instead.
  if (isBalanced && !Object.keys(simulation.hosts).some(host => getSimulatedBalancer(simulation, host)))
    throw fail('no load balancer is set up')
  const dtr = getSimulatedDtr(simulation)
  const digest = `sha256:${hash('sha256', `${repository}:${tag}`)}`
  const user = `${login?.username ?? ''}:${makeUpSecret(folder, login?.secret ?? '')}`
  const request = (action: string) => {
    const answer = (dtr ? simulateDtrCanary : simulateRegistryCanary)(
      simulation,
      Object.keys(simulation.hosts).find(host => simulation.hosts[host]?.up) ?? '',
      [action, dtr ? normalizeHostName(dtr.externalHost) : 'the registry', repository, tag, digest],
      `user = ${JSON.stringify(user)}`,
    )
    return 'finish' in answer ? answer.finish(simulation) : answer
  }
  if (verb === 'push') request('prepare')
  const { code, stderr } = request(verb === 'push' ? 'push' : 'find')
  if (code === 0) return digest
  throw fail(code === NOT_FOUND_CODE ? 'the registry has no such image' : stderr.trim() || 'no host runs')
}
