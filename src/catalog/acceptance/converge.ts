import { answerTo, type Facts } from '../../plan/fact.ts'
import { splitKey } from '../../plan/moved.ts'
import type { Check, FactRef, HostName, Step, StepId, Value } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { login } from '../dtr/facts.ts'
import { askPing, donorOf, type Wanted, wantedOf } from '../dtr/questions.ts'
import { plain } from '../os/steps.ts'
import { holds } from '../../plan/check.ts'
import type { Context, Play } from '../product.ts'
import { isLicensed } from '../ucp/cluster.ts'
import { image, tag } from './facts.ts'
import { pushScript, repositoryScript } from './scripts.ts'

const section = 'Acceptance'
const NAME = 'runbook-check'
const TAG = 'proof'

/** Tests DTR by pushing a small image through the load balancer and pulling it from every replica. */
export const converge: Play = context => {
  const wanted = wantedOf(context.topology)
  if (!wanted || !canPush(context)) return []
  // After a migration the public name leads to another registry, so a push would not reach DTR.
  if (context.topology.loadBalancer?.dtr?.servedBy) return []
  const donor = donorOf(wanted, context.facts)
  const client = clientOf(context.topology, donor)
  const trusted = mayBeBrought(trust(wanted, donor, client, context.after), wanted, context.facts)
  // If the storage may already hold the image, new replicas only pull it, after the other replicas.
  const { replicas } = wanted.dtr
  // A replica that is down or is moving to another port counts as new too.
  const isComing = (replica: ReplicaSpec): boolean =>
    answerTo(askImage(wanted, replica), context.facts) === null ||
    (isDown(wanted, replica, context.facts) && answerTo(askPing(replica), context.facts) === null)
  const coming = replicas.filter(isComing)
  const newcomers = coming.length < replicas.length ? coming : []
  const mayHaveImage = replicas.some(
    replica =>
      !newcomers.includes(replica) &&
      (isDown(wanted, replica, context.facts) || holds(isWhole(wanted, replica), context.facts)),
  )
  const pullOnly = mayHaveImage ? newcomers : []
  const pushed = proof(wanted, donor, client, [trusted.id], pullOnly)
  const isMaybeThere =
    replicas.every(replica => answerTo(askPing(replica), context.facts) === null) &&
    replicas.some(replica => isDown(wanted, replica, context.facts))
  const mayFollow = { checks: pushed.goal, hosts: replicas.map(replica => replica.host) }
  return [
    trusted,
    isMaybeThere ? { ...pushed, mayFollow } : pushed,
    ...pullOnly.map(replica => look(wanted, replica, [pushed.id])),
  ]
}

/** True if the replica's host answered other queries but not the query for the test image. */
function isDown(wanted: Wanted, replica: ReplicaSpec, facts: Facts): boolean {
  const hostAnswered = [...facts.keys()].some(key => splitKey(key).host === replica.host)
  return hostAnswered && answerTo(askImage(wanted, replica), facts) === undefined
}

function isWhole(wanted: Wanted, replica: ReplicaSpec): Check {
  return { ...askImage(wanted, replica), is: { whole: true } }
}

/** Returns the step that pulls the existing test image through a new or restarted replica. */
function look(wanted: Wanted, replica: ReplicaSpec, needs: readonly StepId[]): Step {
  const goal = [isWhole(wanted, replica)]
  return {
    ...plain,
    id: `acceptance.pull@${replica.host}`,
    kind: 'acceptance.pull',
    title: `Pull the test image by digest through the replica on ${replica.host}`,
    section,
    host: replica.host,
    needs,
    run: [{ await: goal, withinSeconds: 90 }],
    goal,
    withinSeconds: 60,
    takes: { p50Seconds: 2, p90Seconds: 90 },
  }
}

/** True if the playbook or the cluster has a licence. Without a licence, DTR rejects every push with HTTP 402. */
export function canPush({ topology, facts }: Pick<Context, 'topology' | 'facts'>): boolean {
  const { ucp } = topology
  return ucp?.license !== undefined || (ucp?.managers ?? []).some(host => holds(isLicensed(host), facts))
}

/** Picks the host that pushes the test image: a worker without a replica, or else the given replica's host. */
export function clientOf({ ucp, dtr }: Topology, donor: ReplicaSpec): HostName {
  const holders = dtr?.replicas.map(replica => replica.host) ?? []
  return ucp?.workers.find(host => !holders.includes(host)) ?? donor.host
}

/** Returns the registry part of image names: the URL's host, with the port unless it is 443. */
export function registryName(externalUrl: string): string {
  return new URL(externalUrl).host
}

export function askImage(wanted: Wanted, replica: ReplicaSpec): FactRef {
  return { fact: image.name, host: replica.host, args: imageOf(wanted, replica) }
}

export function imageOf({ dtr, ucp }: Wanted, { httpsPort }: ReplicaSpec) {
  return {
    registry: registryName(dtr.externalUrl),
    port: httpsPort,
    repository: `${ucp.adminUsername}/${NAME}`,
    ref: TAG,
    username: ucp.adminUsername,
    password: { ...ucp.adminPassword },
  }
}

/** Returns the check that the tag has the same digest on both replicas. */
function isSame(wanted: Wanted, donor: ReplicaSpec, replica: ReplicaSpec): Check {
  const digest = { fact: { fact: tag.name, host: donor.host, args: imageOf(wanted, donor) }, pick: 'digest' }
  return {
    fact: tag.name,
    host: replica.host,
    args: { ...imageOf(wanted, replica), digest },
    is: { same: true },
  }
}

/** Installs DTR's CA certificate in the client's /etc/docker/certs.d, in case UCP has not distributed it. */
function trust(wanted: Wanted, donor: ReplicaSpec, client: HostName, needs: readonly StepId[]): Step {
  const folder = `/etc/docker/certs.d/${registryName(wanted.dtr.externalUrl)}`
  const { certificates } = wanted.dtr
  return {
    ...plain,
    id: `acceptance.trust@${client}`,
    kind: 'acceptance.trust',
    title: `Make ${client} trust the registry's certificate`,
    section,
    host: client,
    needs,
    run: [
      { exec: { argv: ['install', '-d', '-m', '0755', folder] }, timeoutSeconds: 30 },
      {
        write: `${folder}/ca.crt`,
        content: certificates?.ca ?? {
          fact: { fact: 'dtr.ca', host: donor.host, args: { port: donor.httpsPort } },
          pick: 'pem',
        },
        mode: '0644',
      },
    ],
    goal: [{ fact: 'os.file', host: client, args: { path: `${folder}/ca.crt` }, is: { kind: 'file' } }],
    withinSeconds: 10,
    takes: { p50Seconds: 1, p90Seconds: 5 },
  }
}

/** Marks a missing CA file as possibly installed by UCP when a replica registers. */
function mayBeBrought(step: Step, { dtr }: Wanted, facts: Facts): Step {
  if (!step.goal.every(check => answerTo(check, facts) === null)) return step
  return { ...step, mayFollow: { checks: step.goal, hosts: dtr.replicas.map(replica => replica.host) } }
}

/** Returns the step that pushes the test image and verifies it through the replicas. */
function proof(
  wanted: Wanted,
  donor: ReplicaSpec,
  client: HostName,
  needs: readonly StepId[],
  pullOnly: readonly ReplicaSpec[],
): Step {
  const { adminUsername, adminPassword } = wanted.ucp
  const name = registryName(wanted.dtr.externalUrl)
  const image = `${adminUsername}/${NAME}`
  const admin = login(adminUsername, adminPassword)
  const script = (text: string, ...args: readonly Value[]) => ['sh', '-c', text, ...args]
  const createRepository = script(
    repositoryScript,
    'runbook-acceptance-repository',
    String(donor.httpsPort),
    adminUsername,
    NAME,
  )
  const pushed = script(pushScript, 'runbook-acceptance-push', name, image, TAG, adminUsername)
  const replicas = wanted.dtr.replicas.filter(replica => !pullOnly.includes(replica))
  const goal = replicas.map(replica => isWhole(wanted, replica))
  return {
    ...plain,
    id: `acceptance.push@${client}`,
    kind: 'acceptance.push',
    title: `Push a test image to ${name}, and pull it by digest through every replica`,
    section,
    host: client,
    needs,
    run: [
      { exec: { argv: createRepository, stdin: admin }, on: donor.host, timeoutSeconds: 120 },
      { exec: { argv: pushed, stdin: adminPassword }, timeoutSeconds: 300 },
      // Poll all replicas together; cached storage may show a new blob with a delay.
      {
        await: [
          ...goal,
          ...replicas.filter(replica => replica !== donor).map(replica => isSame(wanted, donor, replica)),
        ],
        withinSeconds: 90,
      },
    ],
    goal,
    withinSeconds: 60,
    takes: { p50Seconds: 10, p90Seconds: 90 },
  }
}
