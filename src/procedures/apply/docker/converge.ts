import type { StepPlanner } from '../../../compile/product.ts'
import { isEngineStopped, getHaltReason } from '../../../diagnosis/hosts.ts'
import { findOutdatedEngineHosts } from '../../../diagnosis/outdatedEngines.ts'
import { createSwarmUnlockWrapperForOps } from '../../../diagnosis/unlockKey.ts'
import {
  stepDefaults,
  startServiceStep,
  serviceRunningCheck,
  enableAndStartOps,
  execOp,
} from '../../../os/steps.ts'
import { buildStartOp } from '../../../os/unitScripts.ts'
import { lookUpAnswer, isBeforeFirstQuery } from '../../../plan/fact.ts'
import type { Check, HostName, Step, StepId } from '../../../plan/step.ts'
import type { DockerSpec, Topology } from '../../../playbook/topology.ts'
import { engineRunningCheck } from '../../../products/docker/engine.ts'
import { engineQuery } from '../../../products/docker/engineState.ts'
import { buildEnginePackageOps } from '../../../products/docker/packages.ts'
import { stoppedEngineQuery } from '../../../products/docker/stoppedEngine.ts'
import { buildUpgradeEngineStep } from '../../upgrade/engine.ts'
import { planInterleavedUpgrade } from '../../upgrade/interleaved.ts'
import { planLoginsAheadOfJoins } from '../dtr/ucpTrustChange.ts'
import { withServicesMovedDuringRestart } from '../stacks/serviceCare.ts'
import { deleteDroppedReplicasAtStart, mayDeleteDroppedReplicas } from './droppedReplicas.ts'
import { buildInterleavedUpgradeSteps } from './interleavedUpgrade.ts'

const SECTION = 'Docker Engine'
const UNIT = 'docker'

/** Plans the Docker Engine steps. If DTR's logins must be redirected before a new UCP manager joins, that step comes first. */
export const convergeEngines: StepPlanner = context => {
  const logins = planLoginsAheadOfJoins(context)
  const after = logins.length > 0 ? logins.map(({ id }) => id) : context.after
  return [...logins, ...planInterleavedUpgradeThenEngines({ ...context, after })]
}

/** To stay compatible, Docker, UCP and DTR may have to be upgraded alternately. Those upgrades run before all other steps. */
const planInterleavedUpgradeThenEngines: StepPlanner = context => {
  const { topology, facts } = context
  const upgrade = planInterleavedUpgrade(topology, facts)
  if (!upgrade) return planEngines(context)
  const upgradeSteps = buildInterleavedUpgradeSteps(topology, upgrade, facts, context.after)
  const after = upgradeSteps.slice(-1).map(step => step.id)
  return [...upgradeSteps, ...planEngines({ ...context, facts: upgrade.facts, after })]
}

/** Installs, starts or upgrades Docker Engine on every host. Upgrades run one host at a time. */
const planEngines: StepPlanner = context => {
  const { topology, facts, after } = context
  const upgrades = new Map<HostName, Step>()
  const outdatedHosts = findOutdatedEngineHosts(topology, facts)
  // If an earlier run upgraded an engine and left it stopped, start that engine before upgrading the next one.
  const stoppedHosts = topology.docker.hosts.filter(
    host => isEngineStopped(facts, host) && lookUpAnswer(engineQuery(topology, host), facts)?.asWanted,
  )
  let upgradeNeeds = [...after, ...stoppedHosts.map(host => `docker.engine@${host}`)]
  // Do not upgrade a host whose swarm node is locked, failed or pending.
  // The upgrade restarts Docker, which would hide the original error from the operator.
  const haltedHosts = outdatedHosts.filter(host => getHaltReason(facts, host))
  for (const host of outdatedHosts.filter(candidate => !haltedHosts.includes(candidate))) {
    const step = buildUpgradeEngineStep(topology, facts, host, upgradeNeeds)
    if (!step) continue
    const upgradeStep = isEngineStopped(facts, host)
      ? { ...step, requires: [...step.requires, buildCheckThatOnlyReadsDataFolder(host)] }
      : withServicesMovedDuringRestart(step, topology, facts)
    upgrades.set(host, upgradeStep)
    upgradeNeeds = [step.id]
  }
  const engines = ensureEnginesRunning(context)
    .filter(({ host }) => !haltedHosts.includes(host))
    .map(step => upgrades.get(step.host) ?? step)
  const mayDelete = mayDeleteDroppedReplicas(topology, facts)
  return mayDelete ? deleteDroppedReplicasAtStart(engines, topology, facts) : engines
}

/** Installs Docker Engine where it is missing and starts it elsewhere. Never upgrades. */
export const ensureEnginesRunning: StepPlanner = ({ topology, facts, after }) => {
  const { docker } = topology
  return docker.hosts.map(host => {
    const engineState = lookUpAnswer(engineQuery(topology, host), facts)
    // A plan made offline knows nothing about the hosts, and assumes that no engine is installed.
    const isMissing = engineState === null || isBeforeFirstQuery(facts)
    if (docker.install && isMissing) return buildInstallEngineStep(host, topology, docker.install, after)
    const withUnlock = createSwarmUnlockWrapperForOps(topology, facts, host)
    return buildStartEngineStep(host, docker, after, withUnlock, isEngineStopped(facts, host))
  })
}

/**
 * Docker can take minutes to start on a node that was removed from its swarm, because it waits 20 s for each container
 * on an overlay network. We measured 180 s with a DTR replica [moby/moby#32607].
 */
const START_TIMEOUT_SECONDS = 600

/**
 * Makes the planner read Docker's data folder while Docker is stopped.
 * The planner runs the query of every check, so we wrap this query in a check that always passes.
 */
function buildCheckThatOnlyReadsDataFolder(host: HostName): Check {
  return { ...stoppedEngineQuery(host), is: {} }
}

function buildStartEngineStep(
  host: HostName,
  docker: DockerSpec,
  needs: readonly StepId[],
  withUnlock: ReturnType<typeof createSwarmUnlockWrapperForOps>,
  isStopped: boolean,
): Step {
  const isInstalled: Check = { ...engineQuery({ docker }, host), is: { asWanted: true } }
  const title = `Start and enable Docker Engine on ${host}`
  const step = startServiceStep(
    { kind: 'docker.start', host, section: SECTION, needs },
    {
      name: UNIT,
      title,
      requires: [isInstalled, ...(isStopped ? [buildCheckThatOnlyReadsDataFolder(host)] : [])],
      also: [engineRunningCheck(docker, host)],
    },
  )
  const run = [
    execOp(['systemctl', 'enable', UNIT], 120),
    ...withUnlock([buildStartOp(UNIT, START_TIMEOUT_SECONDS)]),
  ]
  return { ...step, id: `docker.engine@${host}`, run }
}

function buildInstallEngineStep(
  host: HostName,
  topology: Topology,
  install: NonNullable<DockerSpec['install']>,
  needs: readonly StepId[],
): Step {
  const { docker } = topology
  const packages = buildEnginePackageOps(topology, install, docker.version, 'install')
  return {
    ...stepDefaults,
    id: `docker.engine@${host}`,
    kind: 'docker.install',
    title: `Install Docker Engine ${docker.version} on ${host}`,
    section: SECTION,
    host,
    needs,
    // Installing must never replace an engine of another version; only an upgrade step does that.
    requires: [{ fact: 'docker.otherengine', host, args: { wanted: docker.version }, is: null }],
    goal: [engineRunningCheck(docker, host), serviceRunningCheck(host, UNIT)],
    run: [
      ...packages.fetch,
      ...packages.install,
      // Debian packages start the service on installation; RPM packages do not.
      ...enableAndStartOps(UNIT, 120),
    ],
    withinSeconds: 60,
    takes: { p50Seconds: 40, p90Seconds: 300 },
  }
}
