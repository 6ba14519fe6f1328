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

/** Docker Trusted Registry, later Mirantis Secure Registry 2.x. */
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
      ...replicas.flatMap(one => replicaIsUp(wanted, one)),
      clusterIsWhole(
        wanted,
        first,
        replicas.map(one => one.id),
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

/**
 * RethinkDB's members: a replica of the playbook votes when its host carries it, and counts as up when it answers. Members that the
 * playbook does not name vote too, as long as the database knows them: their hosts may be out of reach, so the donor is asked.
 */
function quorums(topology: Topology, facts: Facts): readonly Quorum[] {
  const wanted = wantedOf(topology)
  if (!wanted) return []
  const { members, witness, writes } = membersOf(wanted, facts)
  const ghosts = members.filter(one => one.state === 'ghost').map(one => one.id)
  const others = members.filter(one => !wanted.dtr.replicas.some(replica => replica.id === one.id))
  const through = witness ?? donorOf(wanted, facts)
  // One that is to move to another port does not answer there yet: the donor is asked for it.
  const moves = (replica: ReplicaSpec): boolean =>
    members.some(one => one.id === replica.id && (one.httpsPort ?? replica.httpsPort) !== replica.httpsPort)
  // One without its storage fails its check, and its database votes all the same.
  const cutOff = writes ? withoutStorage(topology, facts) : []
  // One without copies of tables answers, and the database cannot go on with it.
  const bare = members.filter(one => one.state === 'half').map(one => one.id)
  const holdsAll = (id: string): Check => ({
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
          // Of a ghost nothing is on its host, and still it counts.
          member: ghosts.includes(replica.id)
            ? { ...askMember(wanted, through, replica.id), is: {} }
            : { ...askReplica(replica), is: { [replica.id]: {} } },
          up: bare.includes(replica.id)
            ? holdsAll(replica.id)
            : cutOff.includes(replica)
              ? votes(replica.id)
              : moves(replica)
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
