import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import { parseFactKey } from '../../plan/factChanges.ts'
import type { Check, FactRef, HostName, Step, StepId, Value } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { curlLoginConfig } from '../dtr/facts.ts'
import { askPing, chooseDonorReplica, type DtrTopology, asDtrTopology } from '../dtr/questions.ts'
import { stepDefaults } from '../os/steps.ts'
import { checkHolds } from '../../plan/check.ts'
import type { Context, Play } from '../product.ts'
import { buildLicenseStoredCheck } from '../ucp/cluster.ts'
import { testImageFact, testTagFact } from './facts.ts'
import { pushScript, repositoryScript } from './scripts.ts'

const section = 'Acceptance'
const TEST_REPOSITORY = 'runbook-check'
const TEST_TAG = 'proof'

/** Tests DTR by pushing a small image through the load balancer and pulling it from every replica. */
export const planAcceptanceTest: Play = context => {
  const dtrTopology = asDtrTopology(context.topology)
  if (!dtrTopology || !hasLicenseToPush(context)) return []
  // After a migration, DTR's host name leads to another registry, so a test push would not reach DTR.
  if (context.topology.loadBalancer?.dtr?.servedBy) return []
  const donor = chooseDonorReplica(dtrTopology, context.facts)
  const client = pickClientHost(context.topology, donor)
  const trusted = markAsProvidedByUcp(
    buildTrustRegistryStep(dtrTopology, donor, client, context.after),
    dtrTopology,
    context.facts,
  )
  // If the storage may already hold the test image, new replicas only pull the image, and do so after the
  // existing replicas.
  const { replicas } = dtrTopology.dtr
  // Treat a replica as new also if it is down or is moving to another port.
  const isComing = (replica: ReplicaSpec): boolean =>
    lookUpAnswer(queryTestImage(dtrTopology, replica), context.facts) === null ||
    (isReplicaDown(dtrTopology, replica, context.facts) &&
      lookUpAnswer(askPing(replica), context.facts) === null)
  const coming = replicas.filter(isComing)
  const newcomers = coming.length < replicas.length ? coming : []
  const mayHaveImage = replicas.some(
    replica =>
      !newcomers.includes(replica) &&
      (isReplicaDown(dtrTopology, replica, context.facts) ||
        checkHolds(buildImageIntactCheck(dtrTopology, replica), context.facts)),
  )
  const pullOnly = mayHaveImage ? newcomers : []
  const pushed = buildPushTestImageStep(dtrTopology, donor, client, [trusted.id], pullOnly)
  const isMaybeThere =
    replicas.every(replica => lookUpAnswer(askPing(replica), context.facts) === null) &&
    replicas.some(replica => isReplicaDown(dtrTopology, replica, context.facts))
  const mayFollow = { checks: pushed.goal, hosts: replicas.map(replica => replica.host) }
  return [
    trusted,
    isMaybeThere ? { ...pushed, mayFollow } : pushed,
    ...pullOnly.map(replica => buildPullTestImageStep(dtrTopology, replica, [pushed.id])),
  ]
}

/** True if the replica seems down: its host answered other queries, but not the query for the test image. */
function isReplicaDown(dtrTopology: DtrTopology, replica: ReplicaSpec, facts: Facts): boolean {
  const hostAnswered = [...facts.keys()].some(key => parseFactKey(key).host === replica.host)
  return hostAnswered && lookUpAnswer(queryTestImage(dtrTopology, replica), facts) === undefined
}

function buildImageIntactCheck(dtrTopology: DtrTopology, replica: ReplicaSpec): Check {
  return { ...queryTestImage(dtrTopology, replica), is: { whole: true } }
}

/** Returns the step that pulls the existing test image through a new or restarted replica. */
function buildPullTestImageStep(
  dtrTopology: DtrTopology,
  replica: ReplicaSpec,
  needs: readonly StepId[],
): Step {
  const goal = [buildImageIntactCheck(dtrTopology, replica)]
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
export function hasLicenseToPush({ topology, facts }: Pick<Context, 'topology' | 'facts'>): boolean {
  const { ucp } = topology
  return (
    ucp?.license !== undefined ||
    (ucp?.managers ?? []).some(host => checkHolds(buildLicenseStoredCheck(host), facts))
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

export function queryTestImage(dtrTopology: DtrTopology, replica: ReplicaSpec): FactRef {
  return { fact: testImageFact.name, host: replica.host, args: buildTestImageQueryArgs(dtrTopology, replica) }
}

export function buildTestImageQueryArgs({ dtr, ucp }: DtrTopology, { httpsPort }: ReplicaSpec) {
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
function buildSameDigestCheck(
  dtrTopology: DtrTopology,
  referenceReplica: ReplicaSpec,
  replica: ReplicaSpec,
): Check {
  const digest = {
    fact: {
      fact: testTagFact.name,
      host: referenceReplica.host,
      args: buildTestImageQueryArgs(dtrTopology, referenceReplica),
    },
    pick: 'digest',
  }
  return {
    fact: testTagFact.name,
    host: replica.host,
    args: { ...buildTestImageQueryArgs(dtrTopology, replica), digest },
    is: { same: true },
  }
}

/** Installs DTR's CA certificate in the client's /etc/docker/certs.d, in case UCP has not distributed it. */
function buildTrustRegistryStep(
  dtrTopology: DtrTopology,
  donor: ReplicaSpec,
  client: HostName,
  needs: readonly StepId[],
): Step {
  const folder = `/etc/docker/certs.d/${registryName(dtrTopology.dtr.externalUrl)}`
  const { certificates } = dtrTopology.dtr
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

/** If the CA file is missing, marks the step as possibly unnecessary: UCP may install the file when a replica registers. */
function markAsProvidedByUcp(step: Step, { dtr }: DtrTopology, facts: Facts): Step {
  if (!step.goal.every(check => lookUpAnswer(check, facts) === null)) return step
  return { ...step, mayFollow: { checks: step.goal, hosts: dtr.replicas.map(replica => replica.host) } }
}

/** Returns the step that pushes the test image and verifies it through the replicas. */
function buildPushTestImageStep(
  dtrTopology: DtrTopology,
  donor: ReplicaSpec,
  client: HostName,
  needs: readonly StepId[],
  pullOnly: readonly ReplicaSpec[],
): Step {
  const { adminUsername, adminPassword } = dtrTopology.ucp
  const name = registryName(dtrTopology.dtr.externalUrl)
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
  const replicas = dtrTopology.dtr.replicas.filter(replica => !pullOnly.includes(replica))
  const goal = replicas.map(replica => buildImageIntactCheck(dtrTopology, replica))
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
            .map(replica => buildSameDigestCheck(dtrTopology, donor, replica)),
        ],
        withinSeconds: 90,
      },
    ],
    goal,
    withinSeconds: 60,
    takes: { p50Seconds: 10, p90Seconds: 90 },
  }
}
