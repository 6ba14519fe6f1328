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

/**
 * The main job, tried from outside: log in and push a small image under the name clients use, so through the balancer; then
 * pull manifest and blobs by digest through every single replica. Where the image is there and whole, nothing is done.
 */
export const converge: Play = context => {
  const wanted = wantedOf(context.topology)
  if (!wanted || !canPush(context)) return []
  // What is pushed under the name that clients use arrives elsewhere then.
  if (context.topology.loadBalancer?.dtr?.servedBy) return []
  const donor = donorOf(wanted, context.facts)
  const client = clientOf(context.topology, donor)
  const trusted = mayBeBrought(trust(wanted, donor, client, context.after), wanted, context.facts)
  // Where a replica gives the image, or is down, the storage may have it: one that comes is only looked at, after the others.
  // Where none of them listens and one is only down, whether it has to be pushed shows when they are back.
  const { replicas } = wanted.dtr
  // So is one that does not listen where it shall: it is down, or moves to another port.
  const isComing = (one: ReplicaSpec): boolean =>
    answerTo(askImage(wanted, one), context.facts) === null ||
    (isDown(wanted, one, context.facts) && answerTo(askPing(one), context.facts) === null)
  const coming = replicas.filter(isComing)
  const newcomers = coming.length < replicas.length ? coming : []
  const isThere = replicas.some(
    one =>
      !newcomers.includes(one) &&
      (isDown(wanted, one, context.facts) || holds(isWhole(wanted, one), context.facts)),
  )
  const looked = isThere ? newcomers : []
  const pushed = proof(wanted, donor, client, [trusted.id], looked)
  const isMaybeThere =
    replicas.every(one => answerTo(askPing(one), context.facts) === null) &&
    replicas.some(one => isDown(wanted, one, context.facts))
  const mayFollow = { checks: pushed.goal, hosts: replicas.map(one => one.host) }
  return [
    trusted,
    isMaybeThere ? { ...pushed, mayFollow } : pushed,
    ...looked.map(one => look(wanted, one, [pushed.id])),
  ]
}

/** Nothing could be told of it, on a host of which other things could be. */
function isDown(wanted: Wanted, replica: ReplicaSpec, facts: Facts): boolean {
  const isAsked = [...facts.keys()].some(key => splitKey(key).host === replica.host)
  return isAsked && answerTo(askImage(wanted, replica), facts) === undefined
}

function isWhole(wanted: Wanted, replica: ReplicaSpec): Check {
  return { ...askImage(wanted, replica), is: { whole: true } }
}

/** The image that is there already comes through a replica that is new, or was down: nothing is pushed for that. */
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

/**
 * Without a licence a registry answers every push with 402. The playbook brings one, or the cluster is seen to have one;
 * otherwise the acceptance would only fail at the end of a good run.
 */
export function canPush({ topology, facts }: Pick<Context, 'topology' | 'facts'>): boolean {
  const { ucp } = topology
  return ucp?.license !== undefined || (ucp?.managers ?? []).some(host => holds(isLicensed(host), facts))
}

/** Where the login and push happen: an application worker, as its users would, else the first replica's host. */
export function clientOf({ ucp, dtr }: Topology, donor: ReplicaSpec): HostName {
  const holders = dtr?.replicas.map(one => one.host) ?? []
  return ucp?.workers.find(host => !holders.includes(host)) ?? donor.host
}

/** The name images are called by: host of the external URL, with its port where it is not 443. */
export function registryName(externalUrl: string): string {
  return new URL(externalUrl).host
}

/** The proof image as seen through one replica. */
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

/** The tag stands for the same image here as at the donor: what was pushed, and none of an earlier time. */
function isSame(wanted: Wanted, donor: ReplicaSpec, replica: ReplicaSpec): Check {
  const digest = { fact: { fact: tag.name, host: donor.host, args: imageOf(wanted, donor) }, pick: 'digest' }
  return {
    fact: tag.name,
    host: replica.host,
    args: { ...imageOf(wanted, replica), digest },
    is: { same: true },
  }
}

/**
 * The client's engine trusts the registry. UCP distributes a registry's authority to /etc/docker/certs.d when it registers;
 * where that has not happened, the file is written from what the replica itself says at /ca, or from the playbook.
 */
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

/** Seen to be missing, the file may still come with a replica: UCP brings it to its nodes when a registry registers, if it can. */
function mayBeBrought(step: Step, { dtr }: Wanted, facts: Facts): Step {
  if (!step.goal.every(check => answerTo(check, facts) === null)) return step
  return { ...step, mayFollow: { checks: step.goal, hosts: dtr.replicas.map(one => one.host) } }
}

/**
 * One step: on shared storage the push is what makes the image come whole through every replica, and the pulls by digest show
 * that it does.
 */
function proof(
  wanted: Wanted,
  donor: ReplicaSpec,
  client: HostName,
  needs: readonly StepId[],
  looked: readonly ReplicaSpec[],
): Step {
  const { adminUsername, adminPassword } = wanted.ucp
  const name = registryName(wanted.dtr.externalUrl)
  const image = `${adminUsername}/${NAME}`
  const admin = login(adminUsername, adminPassword)
  const script = (text: string, ...words: readonly Value[]) => ['sh', '-c', text, ...words]
  const made = script(
    repositoryScript,
    'runbook-acceptance-repository',
    String(donor.httpsPort),
    adminUsername,
    NAME,
  )
  const pushed = script(pushScript, 'runbook-acceptance-push', name, image, TAG, adminUsername)
  const replicas = wanted.dtr.replicas.filter(one => !looked.includes(one))
  const goal = replicas.map(one => isWhole(wanted, one))
  return {
    ...plain,
    id: `acceptance.push@${client}`,
    kind: 'acceptance.push',
    title: `Push a test image to ${name}, and pull it by digest through every replica`,
    section,
    host: client,
    needs,
    run: [
      { exec: { argv: made, stdin: admin }, on: donor.host, timeoutSeconds: 120 },
      { exec: { argv: pushed, stdin: adminPassword }, timeoutSeconds: 300 },
      // All at once. A storage with a cache in front shows a new blob to the others a little later.
      {
        await: [...goal, ...replicas.filter(one => one !== donor).map(one => isSame(wanted, donor, one))],
        withinSeconds: 90,
      },
    ],
    goal,
    withinSeconds: 60,
    takes: { p50Seconds: 10, p90Seconds: 90 },
  }
}
