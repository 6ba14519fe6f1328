import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { getSwarmHealth, assessDtr } from '../../diagnosis/lostMembers.ts'
import { withoutLostHosts } from '../../diagnosis/remainingTopology.ts'
import { findSurvivingManagers } from '../../diagnosis/survivingManager.ts'
import { lookUpAnswer } from '../../plan/fact.ts'
import { storedImagesQuery } from '../../products/backupSets/facts.ts'
import { asDtrTopology } from '../../products/dtr/queries.ts'
import { checkSwarmOutages } from '../apply/swarm/nodeFindings.ts'
import { reuseApplySteps } from './applySteps.ts'
import { defineRecoveryRecipe } from './defineRecipe.ts'
import { buildDtrRecovery } from './majorityLoss.ts'
import type { Recipe, ClusterSection } from './recipe.ts'
import { formatHostList, refuseRecovery, onlyForClusterKind } from './refusals.ts'
import { rankSurvivorsByLastWrite } from './survivor.ts'

export const dtrTotalLoss: Recipe = defineRecoveryRecipe({
  name: 'dtr-total-loss',
  title: 'All DTR replicas are lost, so the registry must be restored from a backup',
  when: 'Swarm and UCP stand, and no host has the database of a replica. The hosts cannot tell this from a registry that never was.',
  outline: [
    'look for a disk that still has volumes dtr-rethink-ID: then it is dtr-majority-loss',
    'restore the registry from the newest complete backup: metadata into a new replica of the same version, images, then joins (`runbook restore`)',
    'the vulnerability database is downloaded again; new backups',
  ],
  source: 'docker/docs ee/dtr/admin/disaster-recovery/restore-from-backup.md',
  restores: true,
  applies: context => {
    const dtrTopology = asDtrTopology(withoutLostHosts(context.topology, context.lost))
    const assessment = assessDtr(context)
    if (!dtrTopology || !assessment)
      return refuseRecovery('dtr-total-loss', 'the playbook has no registry', ['dtr'])
    const state = getSwarmHealth(context)
    if (state !== 'healthy' && state !== 'degraded') {
      const reason = 'the managers have no leader: the order is swarm, UCP, registry'
      return refuseRecovery('dtr-total-loss', reason, ['ucp'])
    }
    const survivorHosts = rankSurvivorsByLastWrite(dtrTopology, context.facts).map(
      ({ replica }) => replica.host,
    )
    const isDtrWorking = ['healthy', 'degraded'].includes(assessment.diagnosis.verdict)
    if (survivorHosts.length === 0 && !isDtrWorking) return []
    const reason = `${formatHostList(survivorHosts)} have the database of a replica`
    return refuseRecovery('dtr-total-loss', reason, ['dtr'])
  },
  recoveryPerProduct: lostHosts => [
    ...reuseApplySteps({ os: [], docker: [], ucp: [] }, lostHosts),
    {
      ...buildDtrRecovery(lostHosts),
      planner: () => [],
      findings: () => [],
    },
  ],
})

export const openRegistryTotalLoss: Recipe = defineRecoveryRecipe({
  name: 'registry-total-loss',
  title: 'The images of the open-source registry are lost',
  when: 'The storage can be used and has no image. The hosts cannot tell this from a registry that nobody has pushed to yet.',
  outline: [
    'look for the images: another export, another folder, a snapshot of the storage; then `runbook apply` is enough',
    'the images come out of the newest complete backup, before the members start (`runbook restore`)',
    'what was pushed after that backup is pushed again; a new backup',
  ],
  source: 'distribution.github.io/distribution/about/deploying',
  restores: true,
  applies: ({ topology, facts, lost }) => {
    const { name } = openRegistryTotalLoss
    const remainingTopology = withoutLostHosts(topology, lost)
    if (!remainingTopology.registry)
      return refuseRecovery(name, "the playbook has no 'registry'", ['registry'])
    const imagesQuery = storedImagesQuery(remainingTopology)
    // Allow this recovery if the storage has no images, or if it is an object store, whose content runbook cannot check.
    if (imagesQuery === undefined || lookUpAnswer(imagesQuery, facts) === null) return []
    const reason = `${imagesQuery.host} found images in the storage, or could not read it`
    return refuseRecovery(name, reason, ['storage'])
  },
  recoveryPerProduct: lostHosts => [
    {
      productName: 'backup',
      listQueries: topology => {
        const imagesQuery = storedImagesQuery(withoutLostHosts(topology, lostHosts))
        return imagesQuery === undefined ? [] : [imagesQuery]
      },
    },
  ],
})

function totalLossRecipe(section: ClusterSection): Recipe {
  const name = `${section}-total-loss` as const
  const isUcp = section === 'ucp'
  return defineRecoveryRecipe({
    name,
    title: `All managers are lost, so ${isUcp ? 'swarm and UCP' : 'the swarm (without UCP)'} must be restored from a backup`,
    when: 'No host says that it is a manager. The hosts cannot tell this from a cluster that never was.',
    outline: isUcp
      ? [
          'start the engine of any manager whose disk is there: then it is ucp-quorum-loss',
          'restore in this order: swarm, UCP of the same version, managers and workers, then the registry (`runbook restore`)',
          'old client bundles do not work on the new swarm, so download new ones; take new backups',
        ]
      : [
          'start the engine of any manager whose disk is there: then it is swarm-quorum-loss',
          'restore the swarm, or make it anew at other addresses; then managers and workers join (`runbook restore`)',
          'new backups',
        ],
    source: 'docker/docs ee/admin/restore/*',
    restores: true,
    applies: onlyForClusterKind(section, name, context => {
      if (!getClusterSpec(context.topology))
        return refuseRecovery(name, 'the playbook has no managers', [section])
      const outages = checkSwarmOutages(context.topology, context.facts)
      if (outages.length > 0) return outages
      const survivors = findSurvivingManagers(context)
      if (survivors.length === 0) return []
      const reason = `${formatHostList(survivors)} still ${survivors.length === 1 ? 'is a manager' : 'are managers'}`
      return refuseRecovery(name, reason, [section, 'managers'])
    }),
    recoveryPerProduct: lostHosts =>
      reuseApplySteps({ os: [], docker: [], [section]: [] }, lostHosts).map(recovery =>
        recovery.productName === section ? { ...recovery, findings: () => [] } : recovery,
      ),
  })
}

export const managersTotalLoss = totalLossRecipe('ucp')
export const swarmTotalLoss = totalLossRecipe('swarm')
