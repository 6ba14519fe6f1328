import { answerTo } from '../../plan/fact.ts'
import type { Check, HostName, Step, StepId } from '../../plan/step.ts'
import type { DockerSpec, Topology } from '../../playbook/topology.ts'
import { plain, service, serviceRuns, startAlsoAtBoot } from '../os/steps.ts'
import type { Play } from '../product.ts'
import { outdated, upgradeStep } from './upgrade.ts'
import { askAsleep } from './asleep.ts'
import { engineRuns } from './engine.ts'
import { enginePackages } from './packages.ts'
import { askEngine, haltedAs } from './preflight.ts'
import { leavesUnlocked } from './unlock.ts'
import { climbOf } from '../upgrades/climb.ts'
import { climbSteps } from '../upgrades/steps.ts'

const SECTION = 'Docker Engine'
const UNIT = 'docker'

/**
 * An engine of the playbook's version on every host, one step each. Facts steer the means: it is installed where it is missing, and
 * started where it is there, and upgraded where it is older, one host at a time. A newer one is left alone: the plan stops before it.
 * Where engine, UCP and registry have to take turns, the whole of that upgrade comes first.
 */
export const converge: Play = given => {
  const climb = climbOf(given.topology, given.facts)
  const taken = climb ? climbSteps(given.topology, climb, given.facts, given.after) : []
  const context = climb
    ? { ...given, facts: climb.facts, after: taken.slice(-1).map(step => step.id) }
    : given
  const { topology, facts, after } = context
  const upgrades = new Map<HostName, Step>()
  const due = outdated(topology, facts)
  // An engine that an earlier run has upgraded must run again before the next one is touched.
  const stopped = topology.docker.hosts.filter(host => {
    const engine = answerTo(askEngine(topology, host), facts)
    return engine?.running === false && engine.asWanted
  })
  let last = [...after, ...stopped.map(host => `docker.engine@${host}`)]
  // Its restart would help nobody, and hide from the person who unlocks or mends the swarm there what was wrong.
  const halted = due.filter(host => haltedAs(facts, host))
  for (const host of due.filter(one => !halted.includes(one))) {
    const step = upgradeStep(topology, facts, host, last)
    if (!step) continue
    upgrades.set(host, step)
    last = [step.id]
  }
  const engines = present(context)
    .filter(({ host }) => !halted.includes(host))
    .map(step => upgrades.get(step.host) ?? step)
  return [...taken, ...engines]
}

/** An engine on every host: installed where there is none, else started. Nothing is upgraded. */
export const present: Play = ({ topology, facts, after }) => {
  const { docker } = topology
  return docker.hosts.map(host => {
    const seen = answerTo(askEngine(topology, host), facts)
    // Nothing seen, as in a plan made without the hosts, is taken for a bare host.
    const isMissing = seen === null || facts.size === 0
    return docker.install && isMissing
      ? installStep(host, topology, docker.install, after)
      : startStep(host, docker, after, leavesUnlocked(topology, facts, host), seen?.running === false)
  })
}

/**
 * An engine answers once it has tried to start its containers. Where the managers have struck its node off, it waits 20 s for each one on an
 * overlay network, one after another: 180 s with a registry replica [moby/moby#32607; seen on real hosts].
 */
const startSeconds = 600

function startStep(
  host: HostName,
  docker: DockerSpec,
  needs: readonly StepId[],
  unlocked: ReturnType<typeof leavesUnlocked>,
  isOff: boolean,
): Step {
  const isInstalled: Check = { ...askEngine({ docker }, host), is: { asWanted: true } }
  // Any answer will do. Naming the question here has it asked, in a second round, only of engines that are off.
  const diskIsRead: readonly Check[] = isOff ? [{ ...askAsleep(host), is: {} }] : []
  const title = `Start Docker Engine on ${host}, also at boot`
  const step = service(
    { host, section: SECTION, needs },
    { name: UNIT, title, requires: [isInstalled, ...diskIsRead], also: [engineRuns(docker, host)] },
  )
  const [enable, ...start] = startAlsoAtBoot(UNIT, startSeconds)
  const run = [...(enable ? [enable] : []), ...unlocked(start)]
  return { ...step, id: `docker.engine@${host}`, kind: 'docker.start', run }
}

function installStep(
  host: HostName,
  topology: Topology,
  install: NonNullable<DockerSpec['install']>,
  needs: readonly StepId[],
): Step {
  const { docker } = topology
  const packages = enginePackages(topology, install, docker.version)
  return {
    ...plain,
    id: `docker.engine@${host}`,
    kind: 'docker.install',
    title: `Install Docker Engine ${docker.version} on ${host}`,
    section: SECTION,
    host,
    needs,
    // An engine of another version is somebody's running engine: it is upgraded on purpose or not at all.
    requires: [{ fact: 'docker.otherengine', host, args: { wanted: docker.version }, is: null }],
    goal: [engineRuns(docker, host), serviceRuns(host, UNIT)],
    run: [
      ...packages.send,
      ...packages.source,
      ...packages.install,
      // Debian's packages start what they bring, the others do not.
      ...startAlsoAtBoot(UNIT, 120),
    ],
    withinSeconds: 60,
    takes: { p50Seconds: 40, p90Seconds: 300 },
  }
}
