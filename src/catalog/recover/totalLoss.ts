import { lookUpAnswer } from '../../plan/fact.ts'
import { queryStoredImages } from '../backup/plays/openImages.ts'
import { asDtrTopology } from '../dtr/questions.ts'
import { checkSwarmOutages } from '../swarm/nodeFindings.ts'
import { type getClusterSectionName, getClusterSpec } from '../swarm/clusterSpec.ts'
import { buildRegistryRepairPart } from './majorityLoss.ts'
import { reuseApplySteps } from './applySteps.ts'
import { withoutLostHosts } from './narrow.ts'
import { recoveryFinding } from './pages.ts'
import type { Recipe } from './recipe.ts'
import { rankSurvivorsByLastWrite } from './survivor.ts'
import { buildRecoveryProducts } from './products.ts'
import {
  managersHealthState,
  formatHostList,
  reportRecipeMismatch,
  checkRecipeMatchesSection,
  assessRegistry,
  findSurvivingManagers,
} from './verdicts.ts'

const backupRequiredFindings = (recipe: Recipe['name']) => () => [
  recoveryFinding(
    'RB0866',
    [],
    `${recipe} restores a backup`,
    'list the backups with `runbook backup list FILE`, then restore one with `runbook restore FILE`',
  ),
]

/** Describes the loss of all DTR replicas. The recovery steps come from `runbook restore`. */
export const registryTotalLoss: Recipe = {
  name: 'dtr-total-loss',
  title: 'All DTR replicas are lost, so the registry must be restored from a backup',
  when: 'Swarm and UCP stand, and no host holds the database of a replica. The hosts cannot tell this from a registry that never was.',
  ladder: [
    'look for a disk that still holds volumes dtr-rethink-ID: then it is dtr-majority-loss',
    'restore the registry from the newest complete set: metadata into a new replica of the same id and version, images, then joins (`runbook restore`)',
    'the vulnerability database is downloaded again; new backups',
  ],
  source: 'docker/docs ee/dtr/admin/disaster-recovery/restore-from-backup.md',
  restores: true,
  applies: context => {
    const dtrTopology = asDtrTopology(withoutLostHosts(context.topology, context.lost))
    const assessment = assessRegistry(context)
    if (!dtrTopology || !assessment)
      return [reportRecipeMismatch('dtr-total-loss', 'the playbook has no registry', ['dtr'])]
    const state = managersHealthState(context)
    if (state !== 'healthy' && state !== 'degraded')
      return [
        reportRecipeMismatch(
          'dtr-total-loss',
          'the managers have no leader: the order is swarm, UCP, registry',
          ['ucp'],
        ),
      ]
    const survivorHosts = rankSurvivorsByLastWrite(dtrTopology, context.facts).map(
      ({ replica }) => replica.host,
    )
    return survivorHosts.length === 0 &&
      assessment.diagnosis.verdict !== 'healthy' &&
      assessment.diagnosis.verdict !== 'degraded'
      ? []
      : [
          reportRecipeMismatch(
            'dtr-total-loss',
            `${formatHostList(survivorHosts)} hold the database of a replica`,
            ['dtr'],
          ),
        ]
  },
  products: lostHosts =>
    buildRecoveryProducts(
      [
        ...reuseApplySteps({ os: [], docker: [], ucp: [] }, lostHosts),
        {
          ...buildRegistryRepairPart(lostHosts),
          play: () => [],
          findings: backupRequiredFindings('dtr-total-loss'),
        },
      ],
      registryTotalLoss.applies,
      lostHosts,
    ),
}

/** Describes the loss of all images of the open-source registry. The steps come from `runbook restore`. */
export const openTotalLoss: Recipe = {
  name: 'registry-total-loss',
  title: 'The images of the open registry are lost',
  when: 'The storage can be used and has no image. The hosts cannot tell this from a registry that nobody has pushed to yet.',
  ladder: [
    'look for the images: another export, another folder, a snapshot of the storage; then `runbook apply` is enough',
    'the images come out of the newest complete set, before the members start (`runbook restore`)',
    'what was pushed after that set is pushed again; a new backup',
  ],
  source: 'distribution.github.io/distribution/about/deploying',
  restores: true,
  applies: ({ topology, facts, lost }) => {
    const { name } = openTotalLoss
    const remainingTopology = withoutLostHosts(topology, lost)
    if (!remainingTopology.registry)
      return [reportRecipeMismatch(name, "the playbook has no 'registry'", ['registry'])]
    const question = queryStoredImages(remainingTopology)
    // The content of an object store cannot be checked from here, so this recovery is always allowed for object stores.
    return question === undefined || lookUpAnswer(question, facts) === null
      ? []
      : [
          reportRecipeMismatch(name, `${question.host} sees images in the storage, or could not look`, [
            'storage',
          ]),
        ]
  },
  products: lostHosts =>
    buildRecoveryProducts(
      [
        {
          of: 'backup',
          play: () => [],
          asks: topology => {
            const question = queryStoredImages(withoutLostHosts(topology, lostHosts))
            return question === undefined ? [] : [question]
          },
          findings: backupRequiredFindings('registry-total-loss'),
        },
      ],
      openTotalLoss.applies,
      lostHosts,
    ),
}

/** Builds the recipe for the loss of all swarm managers. */
function totalLossRecipe(section: ReturnType<typeof getClusterSectionName>): Recipe {
  const name = `${section}-total-loss` as const
  const isUcp = section === 'ucp'
  const recipe: Recipe = {
    name,
    title: `All managers are lost, so ${isUcp ? 'swarm and UCP' : 'the swarm (without UCP)'} must be restored from a backup`,
    when: 'No host says that it is a manager. The hosts cannot tell this from a cluster that never was.',
    ladder: isUcp
      ? [
          'start the engine of any manager whose disk is there: then it is ucp-quorum-loss',
          'restore in this order: swarm on a host of the address it was backed up from, UCP of the same version, managers and workers, then the registry (`runbook restore`)',
          'old client bundles do not work on the new swarm, so download new ones; take new backups',
        ]
      : [
          'start the engine of any manager whose disk is there: then it is swarm-quorum-loss',
          'restore the swarm on a host of the address it was backed up from, then managers and workers join (`runbook restore`)',
          'new backups',
        ],
    source: 'docker/docs ee/admin/restore/*',
    restores: true,
    applies: context => {
      const mismatch = checkRecipeMatchesSection(context, section, name)
      if (mismatch.length > 0) return mismatch
      if (!getClusterSpec(context.topology))
        return [reportRecipeMismatch(name, 'the playbook has no managers', [section])]
      const halted = checkSwarmOutages(context.topology, context.facts)
      if (halted.length > 0) return halted
      const standing = findSurvivingManagers(context)
      return standing.length === 0
        ? []
        : [
            reportRecipeMismatch(
              name,
              `${formatHostList(standing)} still ${standing.length === 1 ? 'is a manager' : 'are managers'}`,
              [section, 'managers'],
            ),
          ]
    },
    products: lostHosts =>
      buildRecoveryProducts(
        reuseApplySteps({ os: [], docker: [], [section]: [] }, lostHosts).map(part =>
          part.of === section ? { ...part, findings: backupRequiredFindings(name) } : part,
        ),
        recipe.applies,
        lostHosts,
      ),
  }
  return recipe
}

export const managersTotalLoss = totalLossRecipe('ucp')
export const swarmTotalLoss = totalLossRecipe('swarm')
