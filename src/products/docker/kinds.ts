import type { KindDoc } from '../../plan/kind.ts'

export const dockerStepKinds: readonly KindDoc[] = [
  {
    kind: 'docker.install',
    title: 'Install Docker Engine',
    when: "The playbook names a source for Docker's packages, and a host has no Docker Engine. A plan made without querying the hosts also has this step.",
    does: "Adds Docker's package repository if the host does not have it. Installs the Docker packages that the playbook names, in the version set by `docker.version`. Then enables the Docker service. Never removes other packages, and never replaces an installed Docker Engine.",
    care: 'Causes no downtime. A rollback leaves the engine installed, since an idle engine is harmless.',
  },
  {
    kind: 'docker.start',
    title: 'Start Docker Engine and enable it at boot',
    when: 'An engine of the wanted version is already installed.',
    does: 'Enables and starts the Docker service, then waits until the engine responds.',
    care: 'Causes no downtime: a running engine is left alone. With `site-rejoin` or --prune, this step also deletes any replica on the host that DTR no longer lists. Such hosts are handled one at a time.',
  },
  {
    kind: 'docker.awake',
    title: 'Wait until restarted managers are healthy',
    when: 'The swarm had no leader because Docker was stopped on too many managers, or managers were locked.',
    does: 'Waits until each restarted manager sees a swarm leader and its UCP is healthy.',
    care: 'Changes nothing. To unlock locked managers, run `runbook recover ucp-locked` or `swarm-locked`.',
  },
  {
    kind: 'docker.upgrade',
    title: 'Upgrade Docker Engine on one host',
    when: 'A host runs an older Docker Engine than the playbook specifies. Managers are upgraded first, then workers, then registry hosts.',
    does: 'Upgrades Docker Engine on one host at a time, and only while the other hosts are healthy. Downloads the packages, drains the host, and installs the new engine. The host stays out of the load balancer until its services are healthy again.',
    care: 'Containers on the host are down for several minutes. The engine cannot be downgraded afterwards. On a DTR host, the drain ends before Docker restarts. All DTR replicas must be healthy before and after the upgrade of such a host.',
    interrupts: 'the containers on each host, for several minutes',
    permanent: true,
    sources: ['https://github.com/docker/docs/commits/main/ee/upgrade.md'],
  },
  {
    kind: 'docker.unlock',
    title: 'Unlock the swarm on a manager',
    when: 'During `runbook recover ucp-locked` or `swarm-locked`, if autolock is on and Docker was restarted on a manager.',
    does: 'Unlocks a swarm manager with `docker swarm unlock`. The unlock key is read from another running manager. If no other manager is running, the key comes from `unlockKey` in the playbook. Without that setting, runbook prompts you for the key.',
    care: 'Causes no downtime. The manager counts towards the quorum again.',
  },
  {
    kind: 'docker.leave',
    title: 'Make a node leave the swarm permanently',
    when: 'During `runbook reset`. Workers leave first, then the managers one at a time.',
    does: "Makes the node leave the swarm with `docker swarm leave --force`. The node is not removed from the swarm's node list, because the whole swarm is being dissolved.",
    care: 'Destroys the swarm with its services, configs and secrets. If Docker keeps port 7946 open afterwards, it is restarted.',
    interrupts: 'all swarm services permanently, and other containers if Docker must restart',
  },
  {
    kind: 'docker.refound',
    title: 'Rebuild the swarm from one manager',
    when: 'During `runbook recover ucp-quorum-loss`, `swarm-quorum-loss` or `dc-loss`, if the swarm has no leader. Runs on the one manager that is kept.',
    does: 'Makes this manager the only manager of the swarm, with `docker swarm init --force-new-cluster`. Then forces a Raft snapshot by creating a temporary network, so that a restart cannot bring the old managers back.',
    care: 'Irreversible: the other managers are removed, and each must be wiped before it can rejoin. The swarm may replace the tasks on this manager. Tasks on workers keep running. If another manager may still be reachable, the step first waits 15 seconds for an election. Afterwards, Docker may need a restart before it can create overlay networks. With UCP, the step restarts Docker itself. Without UCP, it tells you to do so.',
    sources: [
      'https://github.com/docker/docs/commits/main/ee/admin/disaster-recovery.md',
      'https://github.com/dockerpac/dr',
    ],
  },
]
