import type { Facts } from '../../plan/fact.ts'
import type { Check, Quorum } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import type { Product } from '../product.ts'
import { facts } from './facts.ts'
import { blobLinks } from './blobLinks.ts'
import { copied } from './copied.ts'
import { images } from './images.ts'
import { data, majority, works } from './lossFacts.ts'
import { mount } from './mount.ts'
import { asks, findings } from './findings.ts'
import { kinds } from './kinds.ts'
import { health as healthAsWhole, reports } from './health.ts'
import { model } from './model.ts'
import { pages } from './pages.ts'
import { converge } from './plays/converge.ts'
import { membersOf } from './members.ts'
import {
  askMember,
  askPing,
  askReplica,
  clusterIsWhole,
  donorOf,
  replicaIsUp,
  wantedOf,
} from './questions.ts'
import { pages as rulePages, rules } from './rules.ts'
import { status } from './status.ts'
import { storeKey } from './storeKey.ts'
import { used } from './used.ts'
import { withoutStorage } from './withoutStorage.ts'

/** Product definition of Docker Trusted Registry, later renamed Mirantis Secure Registry 2.x. */
export const dtr: Product = {
  name: 'dtr',
  wanted: topology => wantedOf(topology) !== undefined,
  facts: [...facts, works, majority, data, copied, images, blobLinks, mount, storeKey, used],
  asks,
  plays: { converge },
  quorums,
  healthy: topology => {
    const wanted = wantedOf(topology)
    const [first] = wanted?.dtr.replicas ?? []
    if (!wanted || !first) return []
    const { replicas } = wanted.dtr
    return [
      ...replicas.flatMap(replica => replicaIsUp(wanted, replica)),
      clusterIsWhole(
        wanted,
        first,
        replicas.map(replica => replica.id),
      ),
    ]
  },
  status,
  health: healthAsWhole,
  reports,
  rules,
  findings,
  pages: [...rulePages, ...pages],
  kinds,
  model,
}

/** Lists the voters of DTR's RethinkDB cluster, including members that the playbook does not name. */
function quorums(topology: Topology, facts: Facts): readonly Quorum[] {
  const wanted = wantedOf(topology)
  if (!wanted) return []
  const { members, witness, writes } = membersOf(wanted, facts)
  const ghosts = members.filter(member => member.state === 'ghost').map(member => member.id)
  const others = members.filter(member => !wanted.dtr.replicas.some(replica => replica.id === member.id))
  const through = witness ?? donorOf(wanted, facts)
  // A replica whose port will change does not listen on the new port yet, so another replica is queried.
  const changesPort = (replica: ReplicaSpec): boolean =>
    members.some(
      member => member.id === replica.id && (member.httpsPort ?? replica.httpsPort) !== replica.httpsPort,
    )
  // A replica without storage fails its health check, but its database still votes.
  const cutOff = writes ? withoutStorage(topology, facts) : []
  // A member without table copies responds to requests but does not help the quorum.
  const incompleteIds = members.filter(member => member.state === 'half').map(member => member.id)
  const hasAllTables = (id: string): Check => ({
    ...askMember(wanted, through, id),
    is: { ok: true, fresh: true, present: true, copies: true },
  })
  const votes = (id: string): Check => ({ ...askMember(wanted, through, id), is: { present: true } })
  const isUp = (id: string): Check => ({
    ...askMember(wanted, through, id),
    is: { ok: true, fresh: true, present: true },
  })
  return [
    {
      name: 'DTR database',
      voters: [
        ...wanted.dtr.replicas.map(replica => ({
          name: replica.host,
          // A ghost member has no containers on its host but still counts as a voter.
          member: ghosts.includes(replica.id)
            ? { ...askMember(wanted, through, replica.id), is: {} }
            : { ...askReplica(replica), is: { [replica.id]: {} } },
          up: incompleteIds.includes(replica.id)
            ? hasAllTables(replica.id)
            : cutOff.includes(replica)
              ? votes(replica.id)
              : changesPort(replica)
                ? isUp(replica.id)
                : { ...askPing(replica), is: { database: true } },
        })),
        ...others.map(({ id, host }) => ({
          name: host ?? id,
          member: { ...askMember(wanted, through, id), is: {} },
          up: isUp(id),
        })),
      ],
    },
  ]
}
