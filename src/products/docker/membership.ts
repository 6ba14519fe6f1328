import { getProperty, parseJson, requireStringArg, stringOrEmpty } from '../../os/text.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { HostName, Json } from '../../plan/step.ts'
import { swarmStateFact } from './swarmFacts.ts'

export const nodeMembershipFact: Fact<{
  readonly isOtherNode: boolean
  readonly managerIds: readonly string[]
}> = {
  name: 'docker.membership',
  subject: (_, host) => `the swarm on ${host}`,
  about:
    'Whether this host is in a swarm with a node id other than args {id}, and the node ids of the managers that it knows: {isOtherNode, managerIds}.',
  scope: 'cluster',
  probe: () => swarmStateFact.probe(undefined),
  parse(exit, args) {
    const swarm = swarmStateFact.parse(exit, undefined)
    if (!swarm) return undefined
    const remote = getProperty(parseJson(exit.stdout), 'RemoteManagers')
    const peers = Array.isArray(remote) ? (remote as readonly Json[]) : []
    return {
      isOtherNode: swarm.state !== 'inactive' && swarm.nodeId !== requireStringArg(args, 'id'),
      managerIds: peers
        .map(peer => stringOrEmpty(getProperty(peer, 'NodeID')))
        .filter(id => id !== '')
        .sort(),
    }
  },
}

export function nodeMembershipQuery(host: HostName, id: string) {
  return factQuery(nodeMembershipFact, host, { id })
}
