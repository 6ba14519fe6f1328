import { findNodesToRemove } from '../../diagnosis/nodesToRemove.ts'
import { locateVolumes } from '../../diagnosis/volumes.ts'
import { hostSetupKinds, reuseConvergeSteps } from './applySteps.ts'
import { defineRecoveryRecipe } from './defineRecipe.ts'
import type { Recipe } from './recipe.ts'
import { refuseRecovery } from './refusals.ts'
import { listWanted, listListed, nextMove } from '../../diagnosis/nextMove.ts'
import { readWorkers, readManagers } from '../../diagnosis/nodeGroups.ts'

export const workerLoss: Recipe = defineRecoveryRecipe({
  name: 'worker-loss',
  isPartOfConverge: true,
  title: 'A worker was reinstalled, or its engine is stopped',
  when: "The managers have a leader and list a worker as down, but the worker's host is reachable.",
  outline: [
    'if Docker is stopped: start it',
    "if a new machine has the same name: install Docker Engine, remove the old node from the swarm's node list, and join",
    'if the worker had the data of a volume: use volume-loss',
  ],
  source: 'docker/docs engine/swarm/admin_guide.md',
  applies: context => {
    const { topology, facts } = context
    const refuse = (reason: string) => refuseRecovery('worker-loss', reason)
    // Consider only the workers that are still in the swarm. Removed workers are handled by the `site-rejoin` recovery, because
    // they may still be connected to removed managers. Workers with a DTR replica have their own recovery too.
    const down = listWanted({ members: listListed(readWorkers(context)) }, 'stopped', 'empty')
    const managers = readManagers(context)
    if (
      managers.quorum !== 'held' ||
      nextMove(managers) === 'rejoin' ||
      down.every(host => topology.roles['dtr']?.includes(host))
    )
      return refuse('no reachable worker is stopped or reinstalled')
    if (findNodesToRemove(topology, facts).some(({ manager }) => manager))
      return refuse('a manager has to be removed first')
    const lost = locateVolumes(topology, facts).find(({ is }) => is === 'lost')
    return lost ? refuse(`volume ${lost.volume.name} is lost, and its service would start empty`) : []
  },
  // This recovery removes only the old swarm nodes of reinstalled hosts. It ignores lost hosts and the playbook's `absent:` list.
  recoveryPerProduct: () =>
    reuseConvergeSteps(
      {
        ...hostSetupKinds,
        ucp: ['ucp.strike', 'ucp.joinWorker'],
        swarm: ['swarm.strike', 'swarm.joinWorker', 'swarm.node'],
        volumes: [],
      },
      [],
      ({ absent: _, ...topology }) => topology,
    ),
})
