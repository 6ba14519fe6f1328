import type { Context, StepPlanner } from '../../compile/product.ts'
import { stepDefaults, execOp } from '../../os/steps.ts'
import { checkHolds } from '../../plan/check.ts'
import { lookUpAnswer, type Facts, factQuery } from '../../plan/fact.ts'
import { listAnsweringHosts } from '../../plan/factChanges.ts'
import type { Check, FactRef, HostName, Step, StepId } from '../../plan/step.ts'
import type { ReplicaSpec, Topology } from '../../playbook/topology.ts'
import { curlLoginConfig } from '../curlLogin.ts'
import { dtrPingQuery, chooseContactReplica, type DtrTopology, asDtrTopology } from '../dtr/queries.ts'
import { buildLicenseStoredCheck } from '../ucp/cluster.ts'
import { testImageFact, testTagFact } from './facts.ts'
import { pushScript, repositoryScript } from './scripts.ts'

const section = 'Acceptance'
const TEST_REPOSITORY = 'runbook-check'
const TEST_TAG = 'proof'

/** Tests DTR by pushing a small image through the load balancer and pulling it from every replica. */
export const planAcceptanceTest: StepPlanner = ({ topology, facts, after }) => {
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology || !hasOrWillGetLicense({ topology, facts })) return []
  // Skip the test if the load balancer already sends DTR's traffic to the registry that replaces DTR.
  if (topology.loadBalancer?.dtr?.servedBy) return []
  const { replicas } = dtrTopology.dtr
  const contactReplica = chooseContactReplica(dtrTopology, facts)
  const client = pickClientHost(topology, contactReplica)
  const trustStep = buildTrustRegistryStep(dtrTopology, contactReplica, client, after)
  const isDown = (replica: ReplicaSpec): boolean => isReplicaDown(dtrTopology, replica, facts)
  const isPortClosed = (replica: ReplicaSpec): boolean => lookUpAnswer(dtrPingQuery(replica), facts) === null
  const lacksImage = (replica: ReplicaSpec) =>
    lookUpAnswer(queryTestImage(dtrTopology, replica), facts) === null
  const unproven = replicas.filter(
    replica => lacksImage(replica) || (isDown(replica) && isPortClosed(replica)),
  )
  const newReplicas = unproven.length < replicas.length ? unproven : []
  const mayHaveImage = replicas
    .filter(replica => !newReplicas.includes(replica))
    .some(replica => isDown(replica) || checkHolds(buildImageIntactCheck(dtrTopology, replica), facts))
  // If the test image was pushed earlier, a pull is enough to test a new or restarted replica. All replicas share one storage.
  const pullOnly = mayHaveImage ? newReplicas : []
  const pushStep = buildPushTestImageStep(dtrTopology, contactReplica, client, [trustStep.id], pullOnly)
  const hosts = replicas.map(replica => replica.host)
  // Write a missing CA certificate right away. UCP may install it on the client host too, but waiting for UCP is slower.
  const isCaMissing = trustStep.goal.every(check => lookUpAnswer(check, facts) === null)
  const isRegistryStopped = replicas.every(isPortClosed) && replicas.some(isDown)
  return [
    isCaMissing ? { ...trustStep, mayFollow: { checks: trustStep.goal, hosts, atOnce: true } } : trustStep,
    isRegistryStopped ? { ...pushStep, mayFollow: { checks: pushStep.goal, hosts } } : pushStep,
    ...pullOnly.map(replica => buildPullTestImageStep(dtrTopology, replica, [pushStep.id])),
  ]
}

/** True if a DTR replica seems down: its host answered other queries, but the query for the test image failed. */
function isReplicaDown(dtrTopology: DtrTopology, replica: ReplicaSpec, facts: Facts): boolean {
  const hostAnswered = listAnsweringHosts(facts).has(replica.host)
  return hostAnswered && lookUpAnswer(queryTestImage(dtrTopology, replica), facts) === undefined
}

export function buildImageIntactCheck(dtrTopology: DtrTopology, replica: ReplicaSpec): Check {
  return { ...queryTestImage(dtrTopology, replica), is: { whole: true } }
}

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
export function hasOrWillGetLicense({ topology, facts }: Pick<Context, 'topology' | 'facts'>): boolean {
  const { ucp } = topology
  return (
    ucp?.license !== undefined ||
    (ucp?.managers ?? []).some(host => checkHolds(buildLicenseStoredCheck(host), facts))
  )
}

export function pickClientHost({ ucp, dtr }: Topology, fallbackReplica: ReplicaSpec): HostName {
  const replicaHosts = dtr?.replicas.map(replica => replica.host) ?? []
  const workerWithoutReplica = ucp?.workers.find(host => !replicaHosts.includes(host))
  return workerWithoutReplica ?? fallbackReplica.host
}

/** Returns the registry part of image names: the URL's host, with the port unless it is 443. */
export function registryName(externalUrl: string): string {
  return new URL(externalUrl).host
}

function queryTestImage(dtrTopology: DtrTopology, replica: ReplicaSpec): FactRef {
  return factQuery(testImageFact, replica.host, buildTestImageQueryArgs(dtrTopology, replica))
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

function buildSameDigestCheck(
  dtrTopology: DtrTopology,
  referenceReplica: ReplicaSpec,
  replica: ReplicaSpec,
): Check {
  const tagQuery = (target: ReplicaSpec, extraArgs = {}) =>
    factQuery(testTagFact, target.host, { ...buildTestImageQueryArgs(dtrTopology, target), ...extraArgs })
  const referenceDigest = { fact: tagQuery(referenceReplica), pick: 'digest' }
  return { ...tagQuery(replica, { digest: referenceDigest }), is: { same: true } }
}

/** Installs DTR's CA certificate in Docker's certs.d folder on the client host, in case UCP has not done so. */
function buildTrustRegistryStep(
  dtrTopology: DtrTopology,
  contactReplica: ReplicaSpec,
  client: HostName,
  needs: readonly StepId[],
): Step {
  const folder = `/etc/docker/certs.d/${registryName(dtrTopology.dtr.externalUrl)}`
  const caQuery = { fact: 'dtr.ca', host: contactReplica.host, args: { port: contactReplica.httpsPort } }
  const caCertificate = dtrTopology.dtr.certificates?.ca ?? { fact: caQuery, pick: 'pem' }
  return {
    ...stepDefaults,
    id: `acceptance.trust@${client}`,
    kind: 'acceptance.trust',
    title: `Make ${client} trust the registry's certificate`,
    section,
    host: client,
    needs,
    run: [
      execOp(['install', '-d', '-m', '0755', folder], 30),
      { write: `${folder}/ca.crt`, content: caCertificate, mode: '0644' },
    ],
    goal: [{ fact: 'os.file', host: client, args: { path: `${folder}/ca.crt` }, is: { kind: 'file' } }],
    withinSeconds: 10,
    takes: { p50Seconds: 1, p90Seconds: 5 },
  }
}

function buildPushTestImageStep(
  dtrTopology: DtrTopology,
  contactReplica: ReplicaSpec,
  client: HostName,
  needs: readonly StepId[],
  pullOnly: readonly ReplicaSpec[],
): Step {
  const { adminUsername, adminPassword } = dtrTopology.ucp
  const name = registryName(dtrTopology.dtr.externalUrl)
  const image = `${adminUsername}/${TEST_REPOSITORY}`
  const admin = curlLoginConfig(adminUsername, adminPassword)
  const repositoryArgs = [String(contactReplica.httpsPort), adminUsername, TEST_REPOSITORY]
  const createRepository = ['sh', '-c', repositoryScript, 'runbook-acceptance-repository', ...repositoryArgs]
  const pushImage = ['sh', '-c', pushScript, 'runbook-acceptance-push', name, image, TEST_TAG, adminUsername]
  const replicas = dtrTopology.dtr.replicas.filter(replica => !pullOnly.includes(replica))
  const goal = replicas.map(replica => buildImageIntactCheck(dtrTopology, replica))
  const sameDigestChecks = replicas
    .filter(replica => replica !== contactReplica)
    .map(replica => buildSameDigestCheck(dtrTopology, contactReplica, replica))
  return {
    ...stepDefaults,
    id: `acceptance.push@${client}`,
    kind: 'acceptance.push',
    title: `Push a test image to ${name}, and pull it by digest through every replica`,
    section,
    host: client,
    needs,
    run: [
      { exec: { argv: createRepository, stdin: admin }, on: contactReplica.host, timeoutSeconds: 120 },
      { exec: { argv: pushImage, stdin: adminPassword }, timeoutSeconds: 300 },
      // Poll the DTR replicas instead of checking once, because storage caches can delay a new image.
      { await: [...goal, ...sameDigestChecks], withinSeconds: 90 },
    ],
    goal,
    withinSeconds: 60,
    takes: { p50Seconds: 10, p90Seconds: 90 },
  }
}
