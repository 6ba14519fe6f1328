import { getHaltReason, isEngineStopped } from '../../../diagnosis/hosts.ts'
import { findOutdatedEngineHosts } from '../../../diagnosis/outdatedEngines.ts'
import { pickPrimaryManager } from '../../../diagnosis/primaryManager.ts'
import { digest } from '../../../plan/canonical.ts'
import { afterLast } from '../../../plan/dependencies.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../../plan/fact.ts'
import type { Step, StepId } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { backupNamesFact } from '../../../products/backupSets/facts.ts'
import { getSwarmField } from '../../../products/docker/engineState.ts'
import { asDtrTopology } from '../../../products/dtr/queries.ts'
import { withDtrVersion } from '../../../products/dtr/upgradePath.ts'
import type { SurroundingHops } from '../../../products/hops.ts'
import { ucpSpecAtVersion } from '../../../products/ucp/upgradePath.ts'
import { buildBackupSteps } from '../../backup/create.ts'
import { type BackupContext, createBackupContext } from '../../backup/plan.ts'
import { addResticSetup } from '../../backup/restic.ts'
import { buildUpgradeEngineStep } from '../../upgrade/engine.ts'
import { forecastFactsAfter, type InterleavedUpgrade } from '../../upgrade/interleaved.ts'
import type { ComponentUpgrade } from '../../upgrade/order.ts'
import { createDtrContext } from '../dtr/context.ts'
import { planDtrUpgrade } from '../dtr/upgrade.ts'
import { withServicesMovedDuringRestart } from '../stacks/serviceCare.ts'
import { buildDisableContentTrustSteps } from '../ucp/settings.ts'
import { buildUpgradeUcpSteps } from '../ucp/upgrade.ts'

export function buildInterleavedUpgradeSteps(
  topology: Topology,
  { upgrades }: InterleavedUpgrade,
  initialFacts: Facts,
  after: readonly StepId[],
): readonly Step[] {
  const steps: Step[] = []
  const needs = () => afterLast(steps, after)
  const { ucp } = topology
  if (ucp)
    steps.push(
      ...buildDisableContentTrustSteps(ucp, pickPrimaryManager(ucp, initialFacts), initialFacts, after),
    )
  let facts = initialFacts
  upgrades.forEach((upgrade, i) => {
    const otherHops = {
      before: upgrades.slice(0, i).filter(other => other.component === upgrade.component).length,
      after: upgrades.slice(i + 1).filter(other => other.component === upgrade.component).length,
    }
    if (upgrade.component === 'engine') {
      steps.push(...buildUpgradeEngineSteps(topology, facts, upgrade, needs()))
    } else {
      steps.push(...buildBackupBeforeUpgradeSteps(topology, facts, upgrades.slice(0, i), upgrade, needs()))
      const buildUpgradeSteps = upgrade.component === 'ucp' ? planUcpUpgradeHop : planDtrUpgradeHop
      steps.push(...buildUpgradeSteps(topology, facts, upgrade, needs(), otherHops))
    }
    facts = forecastFactsAfter(topology, facts, upgrade)
  })
  // Put all steps under one heading, so that the printed plan shows them in execution order.
  return steps.map(step => ({ ...step, section: 'Upgrade in stages' }))
}

/** Upgrades Docker Engine one host at a time, skipping hosts whose swarm is locked, pending or in error. */
function buildUpgradeEngineSteps(
  topology: Topology,
  facts: Facts,
  { to }: ComponentUpgrade,
  after: readonly StepId[],
): readonly Step[] {
  const { version: finalVersion, through } = topology.docker
  const intermediate = to === finalVersion ? undefined : through?.find(({ version }) => version === to)
  let needs = after
  return findOutdatedEngineHosts(topology, facts)
    .filter(host => getHaltReason(facts, host) === undefined)
    .flatMap(host => {
      const step = buildUpgradeEngineStep(topology, facts, host, needs, intermediate)
      if (!step) return []
      needs = [step.id]
      return isEngineStopped(facts, host) ? step : withServicesMovedDuringRestart(step, topology, facts)
    })
}

type UpgradeHopPlanner = (
  topology: Topology,
  facts: Facts,
  upgrade: ComponentUpgrade,
  needs: readonly StepId[],
  otherHops: SurroundingHops,
) => readonly Step[]

const planUcpUpgradeHop: UpgradeHopPlanner = (topology, facts, { to }, needs, otherHops) => {
  if (!topology.ucp) return []
  const ucp = ucpSpecAtVersion(topology.ucp, to)
  const primaryManager = pickPrimaryManager(ucp, facts)
  return buildUpgradeUcpSteps({ ...topology, ucp }, ucp, facts, primaryManager, needs, otherHops)
}

const planDtrUpgradeHop: UpgradeHopPlanner = (topology, facts, { to }, needs, otherHops) => {
  const dtrTopology = topology.dtr && asDtrTopology({ ...topology, dtr: withDtrVersion(topology.dtr, to) })
  if (!dtrTopology) return []
  const context = createDtrContext(dtrTopology, facts)
  const memberIds = new Set(context.changes.membership.members.map(member => member.id))
  return planDtrUpgrade(context, needs, memberIds, otherHops)
}

/**
 * Backs up the cluster (without images) before each UCP or DTR upgrade.
 * One backup at the start is not enough, because a backup can only be restored to the version that made it.
 */
function buildBackupBeforeUpgradeSteps(
  topology: Topology,
  facts: Facts,
  earlierUpgrades: readonly ComponentUpgrade[],
  { component, to }: ComponentUpgrade,
  needs: readonly StepId[],
): readonly Step[] {
  const { playbook, ucp, backup: spec } = topology
  if (!playbook || !ucp || !spec) return []
  const where = "in the registry's storage, which an upgrade does not change"
  const withoutImageCopy =
    (spec.images?.kind ?? 'copy') === 'copy'
      ? { ...spec, images: { kind: 'elsewhere', where } as const }
      : spec
  const existingBackupNames = ucp.managers.flatMap(
    host => lookUpAnswer(factQuery(backupNamesFact, host), facts) ?? [],
  )
  const cluster = getSwarmField(facts, pickPrimaryManager(ucp, facts), 'clusterId') ?? ''
  const uniqueSuffix = digest([cluster, ...new Set(existingBackupNames)].sort()).slice(-8)
  const name = `before-${component}-${to}-${uniqueSuffix}`
  const context = createBackupContext({ ...topology, backup: withoutImageCopy }, facts, name)
  if (!context) return []
  const engineWasUpgraded = earlierUpgrades.some(upgrade => upgrade.component === 'engine')
  const versions = { ...context.set.versions, ...(engineWasUpgraded && { engine: '' }) }
  const backupSet: BackupContext['set'] = { ...context.set, versions }
  const backupSteps = buildBackupSteps({ ...context, set: backupSet }, { playbook }, needs)
  const steps = addResticSetup({ topology, facts, after: needs }, backupSteps, component)
  const uniqueIds = new Map(steps.map(step => [step.id, `${step.id}:${to}`]))
  return steps.map(step => ({
    ...step,
    id: uniqueIds.get(step.id) ?? step.id,
    needs: step.needs.map(id => uniqueIds.get(id) ?? id),
  }))
}
