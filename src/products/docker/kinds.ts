import type { KindDoc } from '../../plan/kind.ts'

export const dockerStepKinds: readonly KindDoc[] = [
  {
    kind: 'docker.install',
    title: 'Install Docker Engine',
    when: 'A host has no engine, or the plan is made without asking the hosts, and the playbook says where packages come from.',
    does: "Adds Docker's package repository, unless the host has it, installs the Docker packages that the playbook names in the version of `docker.version`, and enables the Docker service. Never removes other packages, and never replaces an installed Docker Engine.",
    care: 'Causes no downtime. A rollback leaves the engine installed, since an idle engine is harmless.',
  },
  {
    kind: 'docker.start',
    title: 'Start Docker Engine and enable it at boot',
    when: 'An engine of the wanted version is already installed.',
    does: 'Enables and starts the Docker service, then waits until the engine responds.',
    care: 'Causes no downtime: a running engine is left alone. On the host of a replica that DTR has dropped, `site-rejoin` and --prune delete that replica in the same step, one host at a time.',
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
    when: 'A host has an older engine than the playbook. Managers come first, then workers, then registry hosts.',
    does: 'Upgrades Docker Engine on one host at a time, and only while the other hosts are healthy. The packages are fetched first. The host is then drained until the new engine runs, and stays out of the load balancer until its services are healthy again. A DTR host is active again before Docker restarts, and all DTR replicas must be healthy before and after.',
    care: 'Containers on the host are down for several minutes. The engine cannot be downgraded afterwards.',
    interrupts: 'the containers on each host, for several minutes',
    permanent: true,
    sources: ['https://github.com/docker/docs/commits/main/ee/upgrade.md'],
  },
  {
    kind: 'docker.unlock',
    title: 'Unlock the swarm on a manager',
    when: '`runbook recover ucp-locked` or `swarm-locked`: autolock is on, and the engine of a manager was restarted.',
    does: 'Unlocks a swarm manager with `docker swarm unlock`. The unlock key is read from another running manager. If none is running, the key comes from `unlockKey` in the playbook, or runbook asks you for it.',
    care: 'Causes no downtime. The manager counts towards the quorum again.',
  },
  {
    kind: 'docker.leave',
    title: 'Make a node leave the swarm permanently',
    when: '`runbook reset`: workers first, then managers one after another.',
    does: "Makes the node leave the swarm with `docker swarm leave --force`. The node is not removed from the swarm's node list, because the whole swarm is being dissolved.",
    care: 'The swarm is gone, with its services, configs and secrets. The engine is restarted if it keeps port 7946 open.',
    interrupts:
      "all services of the swarm, for good, and a host's other containers if its engine must restart",
  },
  {
    kind: 'docker.refound',
    title: 'Rebuild the swarm from one manager',
    when: '`runbook recover ucp-quorum-loss`, `swarm-quorum-loss` or `dc-loss`, on the manager that is kept, while no manager sees a leader.',
    does: 'Re-creates the swarm on one manager with `docker swarm init --force-new-cluster`, if the swarm has no leader. Unless all other managers are unreachable, it first waits 15 seconds for an election. Then creates a temporary network to force a Raft snapshot, so that a restart does not bring the old managers back. If Docker then makes no overlay networks, the engine is restarted under UCP; on a plain swarm, the step asks you to.',
    care: 'Irreversible: the other managers are removed, and each must be wiped before it can rejoin. The swarm may replace the tasks on this manager. Those on workers keep running.',
    sources: [
      'https://github.com/docker/docs/commits/main/ee/admin/disaster-recovery.md',
      'https://github.com/dockerpac/dr',
    ],
  },
]
