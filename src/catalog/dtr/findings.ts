import { usedHosts } from '../usedHosts.ts'
import { answerTo, ask, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { FactRef } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { askAsleep, findFormerHosts } from '../docker/asleep.ts'
import { askEngine } from '../docker/preflight.ts'
import { clock } from '../os/facts.ts'
import { compareVersions } from '../../plan/version.ts'
import { settle } from '../accept.ts'
import { registryKept } from '../backup/fresh.ts'
import { engineIsOff, membersOf } from './members.ts'
import { clocksApart } from './clockFindings.ts'
import { type Changes, changesOf, STORAGE_DIFFERS } from './changes.ts'
import { askCopied } from './copied.ts'
import { mountsAs } from './mount.ts'
import { forbidden } from './outlook.ts'
import { helperWords } from './facts.ts'
import { find } from './find.ts'
import { elsewhere, onOtherNodes, onOtherPorts } from './otherPlaces.ts'
import { pages } from './pages.ts'
import { imagesThatGo, storageDiffers } from './storageFindings.ts'
import { askStoreKey } from './storeKey.ts'
import { versions } from './upgradeFindings.ts'
import { converge } from './plays/converge.ts'
import { founder, renewedUntil } from '../ucp/cluster.ts'
import { untoldHosts } from './returning.ts'
import { describeVerdict, recipes, type Verdict } from './verdict.ts'
import {
  askAsked,
  askCluster,
  askHelper,
  askMark,
  askPing,
  askReplica,
  askSettings,
  donorOf,
  stateOf,
  type Wanted,
  wantedOf,
} from './questions.ts'

/** What steers the procedure and the findings beyond the plan's own checks. */
export function asks(topology: Topology): readonly FactRef[] {
  const wanted = wantedOf(topology)
  if (!wanted) return []
  const { replicas } = wanted.dtr
  // Every host, not only those of replicas: what was left behind is found where nobody thinks of it.
  const everywhere = usedHosts(topology)
    .sort()
    .flatMap(host => [askReplica({ host }), askHelper({ host })])
  // Where an engine is off nobody can tell what it carries, and that is not nothing.
  const engines = topology.docker.hosts.map(host => askEngine(topology, host))
  const former = findFormerHosts(topology).flatMap(host => [askEngine(topology, host), askAsleep(host)])
  const own = replicas.flatMap(one => [
    askReplica(one),
    askMark(one),
    askPing(one),
    askCluster(wanted, one),
    askSettings(wanted, one),
  ])
  const asked =
    wanted.ucp.certificates || isToShrink(topology) ? replicas.map(one => askAsked(wanted, one)) : []
  const says = topology.accepts?.some(({ code }) => code === STORAGE_DIFFERS) === true
  const copies = replicas.flatMap(one => (says ? (askCopied(topology.storage, one) ?? []) : []))
  const mounts = replicas.flatMap(one => mountsAs(topology.storage, one) ?? [])
  const keys = replicas.flatMap(one => askStoreKey(wanted, one) ?? [])
  const clocks = replicas.length > 1 ? replicas.map(({ host }) => ask(clock, host)) : []
  return [...everywhere, ...engines, ...former, ...clocks, ...own, ...asked, ...copies, ...mounts, ...keys]
}

/** Members or nodes that left the playbook are to go. */
function isToShrink({ prune, absent }: Topology): boolean {
  return prune === true || absent !== undefined
}

/** What the hosts say about the registry that a person must know before anything is done. */
export function findings(topology: Topology, facts: Facts): readonly Finding[] {
  const wanted = wantedOf(topology)
  if (!wanted) return []
  const intent = changesOf(wanted, facts)
  const apart = clocksApart(wanted, intent.census, facts)
  if (apart.length > 0) return apart
  // Nobody was asked where it listens, so all else that would be said of it is guessed.
  const unheard = onOtherPorts(wanted, intent, facts)
  if (unheard.length > 0) return unheard
  return settle(topology, pages, [
    ...wanted.dtr.replicas.flatMap((one, i) => onHost(intent, one, i, facts)),
    ...usedHosts(topology)
      .sort()
      .flatMap(host => helpers(host, facts)),
    ...refusal(wanted, facts),
    ...membership(wanted, intent, facts),
    ...versions(wanted, intent, facts),
    ...storageDiffers(wanted, intent, facts),
    ...imagesThatGo(wanted, intent, facts),
    ...disallowed(wanted, intent, facts),
    ...otherAuthority(wanted, intent),
    ...ownLicense(wanted, intent, facts),
    ...ownAuthority(wanted, intent, facts),
    ...wantedAndGone(wanted, intent),
    ...elsewhere(wanted, intent, facts),
    ...lostAndKept(wanted, intent, facts),
    ...onOtherNodes(wanted, intent, facts),
  ])
}

/** Nothing is left of a registry that a set of backups holds: an empty one in its place would be backed up from then on, and no restore touches what stands. */
function lostAndKept({ topology, dtr }: Wanted, { census }: Changes, facts: Facts): readonly Finding[] {
  const isGone = dtr.replicas.every(one => answerTo(askReplica(one), facts) !== undefined)
  if (!isGone || census.database !== 'silent' || census.carried.length > 0) return []
  const set = topology.backup && registryKept(topology, facts)
  if (set === undefined) return []
  return [
    find(
      'RB0806',
      ['dtr'],
      `nothing is left of the registry that set ${set} holds: an empty one would be installed`,
      '`runbook restore FILE` brings it back; where an empty one is wanted, accept RB0806',
    ),
  ]
}

/** The certificate is the playbook's, and the authority that came with it is not: it goes along only with a new certificate. */
function ownAuthority(wanted: Wanted, { census, recertifies }: Changes, facts: Facts): readonly Finding[] {
  const { certificates } = wanted.dtr
  const now = census.witness && answerTo(askSettings(wanted, census.witness), facts)?.authority
  if (!certificates || recertifies || !now || now === certificates.ca.sha256) return []
  return [
    find(
      'RB0879',
      ['dtr', 'certificates', 'ca'],
      `the registry gives clients another authority for its certificate than ${certificates.ca.file}`,
      'reconfigure it by hand with --dtr-ca, --dtr-cert and --dtr-key: runbook explain RB0879',
    ),
  ]
}

/** A member that is well, wanted by `dtr.replicas` and named by `absent.replicas`: so it is after one that was not well has gone and joined anew. */
function wantedAndGone({ topology, dtr }: Wanted, { census }: Changes): readonly Finding[] {
  return (topology.absent?.replicas ?? []).flatMap((id, i) => {
    const replica = dtr.replicas.find(one => one.id === id)
    const isWell = census.members.some(one => one.id === id && one.state === 'healthy')
    if (!replica || !isWell) return []
    const message = `replica ${id} shall be gone, and stays: it is well, and 'dtr.replicas' wants it on ${replica.host}`
    return [find('RB0878', ['absent', 'replicas', i], message, 'delete it in one of the two places')]
  })
}

/** The registry copies UCP's licence when it is installed, and nothing that is documented tells or renews its copy. */
function ownLicense({ ucp }: Wanted, { census }: Changes, facts: Facts): readonly Finding[] {
  const until = renewedUntil(ucp, facts, founder(ucp, facts))
  if (until === undefined || census.version === undefined) return []
  return [
    find(
      'RB0898',
      ['ucp', 'license'],
      `UCP gets the licence that ends ${until.slice(0, 10)}; the registry keeps the one of its installation`,
      'apply the same file on the settings page of its web interface',
    ),
  ]
}

/** UCP is to get a certificate of another authority, and the registry cannot be led over to it. */
function otherAuthority({ ucp }: Wanted, { renewal }: Changes): readonly Finding[] {
  if (!renewal || !('why' in renewal)) return []
  return [
    find(
      'RB0833',
      ['ucp', 'certificates'],
      `UCP has a certificate of another authority than ${ucp.certificates?.ca.file ?? 'the playbook'}, DTR trusts that one, and ${renewal.why}`,
      "replace it and DTR's trust in it by hand: runbook explain RB0833",
    ),
  ]
}

function onHost(intent: Changes, replica: ReplicaSpec, index: number, facts: Facts): readonly Finding[] {
  const { host, id } = replica
  const path = ['dtr', 'replicas', index]
  const seen = answerTo(askReplica(replica), facts)
  const going = [...intent.broken, ...intent.inTheWay, ...intent.strays].map(one => one.id)
  const found: Finding[] = []
  for (const other of Object.keys(seen ?? {}).filter(one => one !== id)) {
    if (going.includes(other)) continue
    found.push(
      find(
        'RB0850',
        path,
        `${host} carries parts of replica ${other}; the playbook means ${id} there`,
        `when ${other} is the replica to keep, write 'id: "${other}"'; when it is not, name it under 'absent: {replicas: […]}' or use --prune`,
        host,
      ),
    )
  }
  if (seen === null && answerTo(askPing(replica), facts)) {
    found.push(
      find(
        'RB0853',
        path,
        `something that is no replica listens on port ${replica.httpsPort} of ${host}`,
        'stop it, or give the replica other ports',
        host,
      ),
    )
  }
  return found
}

/** The second phase of a bootstrapper on any host: at work, or left behind. */
function helpers(host: string, facts: Facts): readonly Finding[] {
  const seen = answerTo(askHelper({ host }), facts)
  if (seen?.running)
    return [
      find(
        'RB0892',
        ['dtr'],
        `a bootstrapper is at work on ${host}`,
        `wait until it has ended. ${helperWords(seen, host) ?? ''}`,
        host,
      ),
    ]
  if (!seen?.left) return []
  return [
    find(
      'RB0852',
      ['dtr'],
      `a container dtr-phase2 of an interrupted run stands on ${host}`,
      'apply shows the end of its log and clears it',
      host,
    ),
  ]
}

/** Somebody answers, and not with what was asked. */
function refusal(wanted: Wanted, facts: Facts): readonly Finding[] {
  if (membersOf(wanted, facts).database !== 'refused') return []
  const donor = donorOf(wanted, facts)
  const seen = [donor, ...wanted.dtr.replicas].map(one => ({
    host: one.host,
    code: answerTo(askCluster(wanted, one), facts)?.code,
  }))
  const refused = seen.find(({ code }) => code === 401 || code === 403)
  if (!refused) return []
  return [
    find(
      'RB0854',
      ['ucp', 'adminPassword'],
      `the registry on ${refused.host} answers ${String(refused.code)} to its administrator`,
      'check adminUsername and adminPassword',
      refused.host,
    ),
  ]
}

function membership(wanted: Wanted, intent: Changes, facts: Facts): readonly Finding[] {
  const { census, diagnosis } = intent
  const { replicas } = wanted.dtr
  const path = ['dtr', 'replicas']
  const found: Finding[] = []
  const stopped = replicas.filter(
    one => stateOf(one, facts) === 'stopped' || engineIsOff(wanted.topology, facts, one.host),
  )
  if (diagnosis.verdict === 'lost') {
    const first = stopped.length > 0
    found.push(
      find(
        first ? 'RB0884' : 'RB0891',
        path,
        first
          ? `the registry has lost its majority; ${stopped.map(one => one.host).join(', ')} can be started, which apply tries first`
          : census.kept.length > 0
            ? `the containers of the registry are gone, and its data is still in volumes on ${census.kept.map(({ host }) => host).join(', ')}`
            : 'the registry has lost its majority, and nothing that could be started is on the hosts that answer',
        census.kept.length > 0
          ? '`runbook recover dtr-majority-loss` makes it anew from them; only where nobody needs them, or a backup shall take their place, remove the volumes dtr-*'
          : recipes.lost,
      ),
    )
  }
  const known = census.members.some(one => replicas.some(replica => replica.id === one.id))
  const elsewhere = census.carried.filter(
    one => one.containers > 0 && !replicas.some(replica => replica.id === one.id),
  )
  const anyHere = census.carried.some(one => replicas.some(replica => replica.id === one.id))
  if (!known && !anyHere && elsewhere.length > 0) {
    found.push(
      find(
        'RB0888',
        path,
        `a registry is there already (${elsewhere.map(one => `${one.id} on ${one.host}`).join(', ')}) and none of the playbook's replicas belongs to it`,
        'keep at least one of its replicas in the playbook, with its id: others join through it. Where `name:` was changed put it back: ids are made from it',
      ),
    )
  }
  if (census.database !== 'told' && (known || anyHere) && elsewhere.length > 0)
    found.push(
      find(
        'RB0893',
        path,
        `the registry does not say who its members are, and ${elsewhere.map(one => `${one.id} on ${one.host}`).join(', ')} may be among them`,
        '`runbook apply FILE` first starts every replica that is stopped, then plans again; if all run, `runbook status FILE` says why the registry does not answer',
      ),
    )
  const untold = census.database === 'told' ? [] : untoldHosts(wanted, facts)
  if (isToShrink(wanted.topology) && untold.length > 0)
    found.push(
      find(
        'RB0893',
        path,
        `the registry does not say who its members are, and any of them may be on ${untold.join(', ')}, where the engine is off`,
        '`runbook apply FILE` first starts the engines, then plans again',
      ),
    )
  // Their new ports are set first, since all that follows asks there; members come and go when the upgrade has ended.
  if (census.mixed && intent.moved.length > 0)
    found.push(
      find(
        'RB0894',
        path,
        'an upgrade stopped halfway, and replicas are to listen on other ports',
        'write the ports as they are, apply, then the new ones',
      ),
    )
  for (const one of intent.unasked) {
    const isMember = census.members.some(seen => seen.id === one.id)
    const where = one.host === undefined ? '' : ` on ${one.host}`
    if (isMember)
      found.push(
        find(
          'RB0855',
          path,
          `the registry has a member ${one.id}${where} that is not in the playbook`,
          `to keep it, add it with its id and host; to take it out, name it under 'absent: {replicas: ["${one.id}"]}' or use --prune`,
        ),
      )
    else if (!replicas.some(replica => replica.host === one.host))
      found.push(
        find(
          'RB0883',
          path,
          `parts of replica ${one.id}${where}, which the registry does not know`,
          `name it under 'absent: {replicas: ["${one.id}"]}' or use --prune: it is destroyed there`,
        ),
      )
  }
  replicas.forEach((replica, index) => {
    if (diagnosis.ghosts.includes(replica.id))
      found.push(
        find(
          'RB0856',
          [...path, index],
          `replica ${replica.id} is a member of the registry and nothing of it is on ${replica.host}: a ghost`,
          'apply removes the id through a healthy replica, then joins it again',
          replica.host,
        ),
      )
    const goes = intent.strays.some(one => one.id === replica.id)
    if (
      diagnosis.strays.includes(replica.id) &&
      !goes &&
      stateOf(replica, facts) !== 'absent' &&
      !answerTo(askMark(replica), facts)?.ours
    )
      found.push(
        find(
          'RB0857',
          [...path, index],
          `replica ${replica.id} is on ${replica.host} and the registry does not know it: a stray`,
          'no interrupted run of ours explains it; --prune destroys it on its host and joins a new one',
          replica.host,
        ),
      )
  })
  const leaving = [...intent.inTheWay, ...intent.leavers]
  if (leaving.length > 0 && replicas.length === 1 && census.version !== undefined) {
    if (compareVersions(census.version, '2.6.1') < 0)
      found.push(
        find(
          'RB0890',
          path,
          `DTR ${census.version} cannot shrink from two replicas to one`,
          'upgrade to 2.6.1 or later first, or keep three',
        ),
      )
  }
  return found
}

/** What the plan would do that the registry's state does not allow at that point. */
function disallowed(wanted: Wanted, intent: Changes, facts: Facts): readonly Finding[] {
  // Nothing is begun on a host that told nothing: it is left out, or its silence ends the command.
  const isTold = (question: FactRef): boolean => answerTo(question, facts) !== undefined
  const steps = converge({ topology: wanted.topology, facts, after: [] }).filter(
    ({ host }) => isTold(askEngine(wanted.topology, host)) || isTold(askReplica({ host })),
  )
  // One word is enough: what follows a step that is not allowed is not going to be.
  return forbidden(steps, intent, facts)
    .slice(0, 1)
    .map(({ step, operation, verdict: then }) => {
      // That a start would make it well is hoped, not seen.
      const { verdict: now } = intent.diagnosis
      const verdict = ['lost', 'unknown', 'unwell', 'no-login'].includes(now) ? now : then
      return find(
        'RB0885',
        ['dtr'],
        `${step.id} (${operation}) is not allowed while the registry is ${describeVerdict(verdict)}`,
        adviseOnVerdict(verdict, intent),
      )
    })
}

/** Stopped replicas come first: they are the usual reason for the verdict, and a start needs no decision. */
function adviseOnVerdict(verdict: Verdict, { census, unasked }: Changes): string {
  const stopped = census.carried.filter(one => one.containers > 0 && !one.running && !one.half)
  if (stopped.length > 0 && ['lost', 'unknown', 'unwell'].includes(verdict))
    return `containers are stopped on ${stopped.map(({ host }) => host).join(', ')}: \`runbook apply FILE\` first starts them, then plans again`
  const unwell = census.members.find(
    one => one.state !== 'healthy' && unasked.some(({ id }) => id === one.id),
  )
  return unwell
    ? `member ${unwell.id} is not healthy and has left the playbook: name it under 'absent: {replicas: ["${unwell.id}"]}' or use --prune`
    : recipes[verdict]
}
