import { scriptCommand } from '../../os/scriptCall.ts'
import { type Fact, factQuery } from '../../plan/fact.ts'
import type { HostName, Json } from '../../plan/step.ts'
import { compareValues } from './compose/service.ts'
import type { Texts } from './compose/spec.ts'
import { parseApiLines } from './liveStack.ts'
import { nodesScript } from './scripts.ts'

export interface ApiNode {
  readonly ID: string
  readonly Spec: { readonly Role: string; readonly Availability: string; readonly Labels?: Texts }
  readonly Status?: { readonly State?: string }
  readonly Description?: {
    readonly Hostname?: string
    readonly Platform?: { readonly OS?: string; readonly Architecture?: string }
    readonly Engine?: { readonly Labels?: Texts }
  }
}

const describeNode = ({ ID, Spec, Description = {} }: ApiNode) => ({
  id: ID,
  hostname: Description.Hostname ?? '',
  role: Spec.Role,
  availability: Spec.Availability,
  os: Description.Platform?.OS ?? '',
  arch: Description.Platform?.Architecture ?? '',
  labels: Spec.Labels ?? {},
  engineLabels: Description.Engine?.Labels ?? {},
})

/** Returns the nodes that are not down, given the response of `GET /nodes`. Returns undefined if the response is not a list. */
export function listLiveNodes(answer: Json | undefined) {
  if (!Array.isArray(answer)) return undefined
  return (answer as unknown as ApiNode[]).filter(({ Status }) => Status?.State !== 'down').map(describeNode)
}

/** Returns the nodes that can run tasks, which are the nodes that are neither down nor drained. */
export function listUsableNodes(answer: Json | undefined) {
  return listLiveNodes(answer)?.filter(({ availability }) => availability !== 'drain')
}

export const nodesFact: Fact<readonly ReturnType<typeof describeNode>[]> = {
  name: 'stack.nodes',
  about:
    'The node properties that placement constraints can refer to, read on a manager: [{id, hostname, role, availability, os, arch, labels, engineLabels}]; null on a host that is not a manager.',
  scope: 'cluster',
  probe: () => scriptCommand(nodesScript, 'runbook-stack-nodes', []),
  parse(exit) {
    const answers = parseApiLines(exit, 1)
    if (!answers) return answers
    return (answers.flat() as unknown as ApiNode[])
      .map(describeNode)
      .sort((a, b) => compareValues(a.id, b.id))
  },
}

export function nodesQuery(manager: HostName) {
  return factQuery(nodesFact, manager)
}
