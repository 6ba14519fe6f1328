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
  when: 'The swarm and UCP work, but no host has the database of a replica. On the hosts, this looks the same as if DTR had never been installed.',
  outline: [
    'look for a disk that still has the volumes dtr-rethink-ID; if you find one, use dtr-majority-loss',
    'restore DTR from the newest complete backup: first the metadata into a new replica of the same version, then the images, then add the other replicas (`runbook restore`)',
    'download the vulnerability database again, and take new backups',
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
      const reason = 'the managers have no leader: recover the swarm first, then UCP, then the registry'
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
  when: 'The storage works, but contains no image. On the hosts, this looks the same as a registry that nobody has pushed to yet.',
  outline: [
    'look for the images in another export, folder or storage snapshot; if you find them, `runbook apply` is enough',
    'restore the images from the newest complete backup, before the registry starts (`runbook restore`)',
    'push the images that are newer than that backup again, and take a new backup',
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
    when: 'No host reports that it is a manager. On the hosts, this looks the same as if the cluster had never been installed.',
    outline: isUcp
      ? [
          'if any manager still has its disk: start its Docker Engine, and use ucp-quorum-loss',
          'restore in this order: swarm, UCP of the same version, managers and workers, then the registry (`runbook restore`)',
          'old client bundles do not work on the new swarm, so download new ones; take new backups',
        ]
      : [
          'if any manager still has its disk: start its Docker Engine, and use swarm-quorum-loss',
          'restore the swarm, or create a new swarm if the addresses have changed; then join the managers and workers (`runbook restore`)',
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
