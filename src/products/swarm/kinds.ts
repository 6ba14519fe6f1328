import type { KindDoc } from '../../plan/kind.ts'

const ADMIN_GUIDE = 'https://docs.docker.com/engine/swarm/admin_guide/'

/** Documentation of the steps that remove a node from the swarm. They are the same with and without UCP. */
export const departurePages = {
  drain: {
    title: 'Drain a swarm node before it is removed',
    when: 'A node was removed from the playbook and its host is reachable.',
    does: 'Drains the node and waits until all of its tasks have stopped.',
    care: 'Tasks move to other nodes. A rollback makes the node active again.',
    mayInterrupt: 'the tasks on each drained node, which move to other nodes',
  },
  leave: {
    title: 'Make a node leave the swarm',
    when: 'A node that is being removed has been drained.',
    does: 'Makes the host leave the swarm with `docker swarm leave`. --force is not needed, because managers are demoted to workers first.',
    care: 'Cannot be undone: joining again creates a new node.',
  },
  strikeLeft: {
    title: "Remove a departed node from the swarm's node list",
    when: 'After the node has left the swarm.',
    does: 'Waits until the managers list the node as down, then runs `docker node rm` without --force.',
    care: 'Cannot be undone.',
  },
}

export const swarmStepKinds: readonly KindDoc[] = [
  {
    kind: 'swarm.init',
    title: 'Start the swarm on the first manager',
    when: 'No manager of the playbook is in a swarm.',
    does: 'Creates a new swarm on the first manager, unless one exists. Uses the Docker API, because `docker swarm init` would print the secret join token.',
    care: 'Causes no downtime. A rollback keeps the swarm; use `runbook reset` to remove it.',
    sources: ['https://docs.docker.com/reference/cli/docker/swarm/init/'],
  },
  {
    kind: 'swarm.joinManager',
    title: 'Join a host to the swarm as a manager',
    when: 'A manager of the playbook is not in the swarm.',
    does: 'Joins a host to the swarm as a manager, and waits until the other managers can reach it. Managers join one at a time. The join token is passed through the Docker API, so it never appears on a command line.',
    care: 'Causes no downtime. A rollback demotes the node, makes it leave the swarm and removes it from the node list.',
    sources: [ADMIN_GUIDE],
  },
  {
    kind: 'swarm.joinWorker',
    title: 'Join a host to the swarm as a worker',
    when: 'A worker of the playbook is not in the swarm.',
    does: 'Joins the host to the swarm with the worker join token. Workers join in parallel.',
    care: 'Causes no downtime. A rollback makes the node leave the swarm and removes it from the node list.',
  },
  {
    kind: 'swarm.promote',
    title: 'Promote a worker to a manager',
    when: 'A worker of the swarm is named under `swarm.managers`.',
    does: 'Promotes a worker to a manager with `docker node promote`, and waits until the other managers can reach it. Nodes are promoted one at a time.',
    care: 'Causes no downtime. A rollback demotes the node again.',
    sources: [ADMIN_GUIDE],
  },
  {
    kind: 'swarm.demote',
    title: 'Demote a manager',
    when: 'A manager is now listed under `swarm.workers`, was removed from the playbook (absent.nodes, --prune), or is permanently lost.',
    does: 'Demotes a manager to a worker with `docker node demote`. A running manager is demoted only after any new managers have joined, and only while the other managers are reachable.',
    care: 'The swarm has one voting manager fewer. A running node can be promoted again.',
    sources: [ADMIN_GUIDE],
  },
  {
    kind: 'swarm.node',
    title: 'Set the labels and availability of a swarm node',
    when: 'The labels or availability of a node differ from `swarm.nodes`.',
    does: "Sets the node's labels and availability with `docker node update`. Labels that are not in the playbook are kept.",
    care: 'With `availability: drain` the tasks on the node move to others.',
    mayInterrupt: 'the tasks on each drained node, which move to other nodes',
    sources: ['https://docs.docker.com/reference/cli/docker/node/update/'],
  },
  {
    kind: 'swarm.network',
    title: 'Create a network that stacks share',
    when: 'A network under `swarm.networks` does not exist in the swarm.',
    does: 'Creates an overlay network with `docker network create`.',
    care: 'Causes no downtime. A rollback keeps the network.',
  },
  {
    kind: 'swarm.autolock',
    title: 'Turn swarm autolock on or off',
    when: 'The autolock setting of the swarm differs from `swarm.autolock`.',
    does: 'Runs `docker swarm update --autolock`, and hides the output, which contains the unlock key. To see the key, run `docker swarm unlock-key` on an unlocked manager. runbook also stores the key in each backup.',
    care: 'With autolock on, a manager is locked whenever its Docker Engine restarts. runbook unlocks the managers that it restarts itself. After any other restart, run `runbook recover swarm-locked`.',
    sources: ['https://docs.docker.com/engine/swarm/swarm_manager_locking/'],
  },
  { kind: 'swarm.drain', ...departurePages.drain },
  { kind: 'swarm.leave', ...departurePages.leave },
  { kind: 'swarm.strikeLeft', ...departurePages.strikeLeft },
  {
    kind: 'swarm.strike',
    title: 'Remove a node from the swarm without contacting its host',
    when: 'A node is permanently down, or a rebuilt host still has its old entry in the node list. This step runs before any node joins.',
    does: "Removes a node from the swarm's node list by force, without contacting its host. A manager is demoted first.",
    care: 'Cannot be undone. The host keeps its old swarm state. If the playbook lists it again, `apply` or `repair` clears that state first.',
    sources: [ADMIN_GUIDE],
  },
  {
    kind: 'swarm.forget',
    title: 'Remove a lost manager from the node list of the swarm',
    when: 'During `runbook recover swarm-quorum-loss`, for each manager that is considered lost.',
    does: "Removes a lost manager from the swarm's node list with `docker node rm --force`. If a working node has the same name, that node is kept.",
    care: 'Irreversible. The host still has the data of the old swarm on disk: wipe the host before it joins again.',
  },
  {
    kind: 'swarm.rejoin',
    title: 'Wipe the old swarm state from a former manager and rejoin it',
    when: 'During `runbook recover swarm-quorum-loss`, for the other managers that are reachable. During `site-rejoin`, for managers that come back later.',
    does: 'Erases the old swarm state on a former manager, then joins it to the recovered swarm as a manager. Only one former manager is started at a time, because two together could revive the old swarm.',
    care: "Irreversible: the old swarm's data is deleted from the host. A host in a swarm that has a leader is not changed.",
    interrupts: 'the containers on each host that joins again',
    sources: [ADMIN_GUIDE],
  },
  {
    kind: 'swarm.nodesBack',
    title: 'Wait until workers are ready again',
    when: 'During `runbook recover swarm-quorum-loss`, for workers that are still swarm members.',
    does: 'Waits until the workers have reconnected to the swarm by themselves, and a manager lists them as ready.',
    care: 'Changes nothing.',
  },
]
