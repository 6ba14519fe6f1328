import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { parseFactKey } from '../../plan/factChanges.ts'
import type { Check, FactRef, HostName, Step, StepId, Value } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { curlLoginConfig } from '../dtr/facts.ts'
import { askPing, chooseDonorReplica, type DtrTopology, asDtrTopology } from '../dtr/questions.ts'
import { stepDefaults } from '../os/steps.ts'
import { checkHolds } from '../../plan/check.ts'
import type { Context, Play } from '../product.ts'
import { licenseStoredCheck } from '../ucp/cluster.ts'
import { testImageFact, testTagFact } from './facts.ts'
import { pushScript, repositoryScript } from './scripts.ts'

const section = 'Acceptance'
const TEST_REPOSITORY = 'runbook-check'
const TEST_TAG = 'proof'

/** Tests DTR by pushing a small image through the load balancer and pulling it from every replica. */
export const planAcceptanceTest: Play = context => {
  const wanted = asDtrTopology(context.topology)
  if (!wanted || !canPush(context)) return []
  // After a migration the public name leads to another registry, so a push would not reach DTR.
  if (context.topology.loadBalancer?.dtr?.servedBy) return []
  const donor = chooseDonorReplica(wanted, context.facts)
  const client = pickClientHost(context.topology, donor)
  const trusted = markAsProvidedByUcp(
    trustRegistryStep(wanted, donor, client, context.after),
    wanted,
    context.facts,
  )
  // If the storage may already hold the image, new replicas only pull it, after the other replicas.
  const { replicas } = wanted.dtr
  // A replica that is down or is moving to another port counts as new too.
  const isComing = (replica: ReplicaSpec): boolean =>
    lookUpAnswer(queryTestImage(wanted, replica), context.facts) === null ||
    (isReplicaDown(wanted, replica, context.facts) && lookUpAnswer(askPing(replica), context.facts) === null)
  const coming = replicas.filter(isComing)
  const newcomers = coming.length < replicas.length ? coming : []
  const mayHaveImage = replicas.some(
    replica =>
      !newcomers.includes(replica) &&
      (isReplicaDown(wanted, replica, context.facts) ||
        checkHolds(imageIntactCheck(wanted, replica), context.facts)),
  )
  const pullOnly = mayHaveImage ? newcomers : []
  const pushed = pushTestImageStep(wanted, donor, client, [trusted.id], pullOnly)
  const isMaybeThere =
    replicas.every(replica => lookUpAnswer(askPing(replica), context.facts) === null) &&
    replicas.some(replica => isReplicaDown(wanted, replica, context.facts))
  const mayFollow = { checks: pushed.goal, hosts: replicas.map(replica => replica.host) }
  return [
    trusted,
    isMaybeThere ? { ...pushed, mayFollow } : pushed,
    ...pullOnly.map(replica => pullTestImageStep(wanted, replica, [pushed.id])),
  ]
}

/** True if the replica's host answered other queries but not the query for the test image. */
function isReplicaDown(wanted: DtrTopology, replica: ReplicaSpec, facts: Facts): boolean {
  const hostAnswered = [...facts.keys()].some(key => parseFactKey(key).host === replica.host)
  return hostAnswered && lookUpAnswer(queryTestImage(wanted, replica), facts) === undefined
}

function imageIntactCheck(wanted: DtrTopology, replica: ReplicaSpec): Check {
  return { ...queryTestImage(wanted, replica), is: { whole: true } }
}

/** Returns the step that pulls the existing test image through a new or restarted replica. */
function pullTestImageStep(wanted: DtrTopology, replica: ReplicaSpec, needs: readonly StepId[]): Step {
  const goal = [imageIntactCheck(wanted, replica)]
  return {
    ...stepDefaults,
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
  return (
    ucp?.license !== undefined ||
    (ucp?.managers ?? []).some(host => checkHolds(licenseStoredCheck(host), facts))
  )
}

/** Picks the host that pushes the test image: a worker without a replica, or else the given replica's host. */
export function pickClientHost({ ucp, dtr }: Topology, donor: ReplicaSpec): HostName {
  const holders = dtr?.replicas.map(replica => replica.host) ?? []
  return ucp?.workers.find(host => !holders.includes(host)) ?? donor.host
}

/** Returns the registry part of image names: the URL's host, with the port unless it is 443. */
export function registryName(externalUrl: string): string {
  return new URL(externalUrl).host
}

export function queryTestImage(wanted: DtrTopology, replica: ReplicaSpec): FactRef {
  return { fact: testImageFact.name, host: replica.host, args: testImageArgs(wanted, replica) }
}

export function testImageArgs({ dtr, ucp }: DtrTopology, { httpsPort }: ReplicaSpec) {
  return {
    registry: registryName(dtr.externalUrl),
    port: httpsPort,
    repository: `${ucp.adminUsername}/${TEST_REPOSITORY}`,
    ref: TEST_TAG,
    username: ucp.adminUsername,
    password: { ...ucp.adminPassword },
  }
}

/** Returns the check that the tag has the same digest on both replicas. */
function sameDigestCheck(wanted: DtrTopology, donor: ReplicaSpec, replica: ReplicaSpec): Check {
  const digest = {
    fact: { fact: testTagFact.name, host: donor.host, args: testImageArgs(wanted, donor) },
    pick: 'digest',
  }
  return {
    fact: testTagFact.name,
    host: replica.host,
    args: { ...testImageArgs(wanted, replica), digest },
    is: { same: true },
  }
}

/** Installs DTR's CA certificate in the client's /etc/docker/certs.d, in case UCP has not distributed it. */
function trustRegistryStep(
  wanted: DtrTopology,
  donor: ReplicaSpec,
  client: HostName,
  needs: readonly StepId[],
): Step {
  const folder = `/etc/docker/certs.d/${registryName(wanted.dtr.externalUrl)}`
  const { certificates } = wanted.dtr
  return {
    ...stepDefaults,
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
function markAsProvidedByUcp(step: Step, { dtr }: DtrTopology, facts: Facts): Step {
  if (!step.goal.every(check => lookUpAnswer(check, facts) === null)) return step
  return { ...step, mayFollow: { checks: step.goal, hosts: dtr.replicas.map(replica => replica.host) } }
}

/** Returns the step that pushes the test image and verifies it through the replicas. */
function pushTestImageStep(
  wanted: DtrTopology,
  donor: ReplicaSpec,
  client: HostName,
  needs: readonly StepId[],
  pullOnly: readonly ReplicaSpec[],
): Step {
  const { adminUsername, adminPassword } = wanted.ucp
  const name = registryName(wanted.dtr.externalUrl)
  const image = `${adminUsername}/${TEST_REPOSITORY}`
  const admin = curlLoginConfig(adminUsername, adminPassword)
  const script = (text: string, ...args: readonly Value[]) => ['sh', '-c', text, ...args]
  const createRepository = script(
    repositoryScript,
    'runbook-acceptance-repository',
    String(donor.httpsPort),
    adminUsername,
    TEST_REPOSITORY,
  )
  const pushed = script(pushScript, 'runbook-acceptance-push', name, image, TEST_TAG, adminUsername)
  const replicas = wanted.dtr.replicas.filter(replica => !pullOnly.includes(replica))
  const goal = replicas.map(replica => imageIntactCheck(wanted, replica))
  return {
    ...stepDefaults,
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
          ...replicas
            .filter(replica => replica !== donor)
            .map(replica => sameDigestCheck(wanted, donor, replica)),
        ],
        withinSeconds: 90,
      },
    ],
    goal,
    withinSeconds: 60,
    takes: { p50Seconds: 10, p90Seconds: 90 },
  }
}
