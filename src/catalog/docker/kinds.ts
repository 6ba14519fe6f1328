import type { KindPage } from '../../plan/kind.ts'

export const dockerStepKinds: readonly KindPage[] = [
  {
    kind: 'docker.install',
    title: 'Install Docker Engine',
    when: 'A host has no engine, or the plan is made without asking the hosts, and the playbook says where packages come from.',
    does: 'Adds the package repository and its signing key, installs exactly the Docker packages that the playbook names, and enables the Docker service. Never removes other packages or replaces another Docker Engine version.',
    care: 'Causes no downtime. A rollback leaves the engine installed, since an idle engine is harmless.',
  },
  {
    kind: 'docker.start',
    title: 'Start Docker Engine and enable it at boot',
    when: 'An engine of the wanted version is already installed.',
    does: 'Enables and starts the Docker service, then waits until the engine responds.',
    care: 'Causes no downtime: a running engine is left alone.',
  },
  {
    kind: 'docker.awake',
    title: 'Wait until restarted managers are healthy',
    when: 'The swarm had no leader because Docker was stopped on too many managers.',
    does: 'Waits until each restarted manager sees a swarm leader and its UCP is healthy.',
    care: 'Changes nothing. To unlock locked managers, run `runbook recover ucp-locked` or `swarm-locked`.',
  },
  {
    kind: 'docker.upgrade',
    title: 'Upgrade Docker Engine on one host',
    when: 'A host has an older engine than the playbook. Managers come first, then workers, then registry hosts.',
    does: "Upgrades one host at a time. Checks that the other hosts are healthy, takes the host out of the load balancer and drains it. Then installs the packages, restarts Docker, waits until the host's services are healthy, and returns the host to the swarm and the load balancer. On a DTR host, all DTR replicas must be healthy before and after.",
    care: 'Containers on the host are down for several minutes. The engine cannot be downgraded afterwards.',
    interrupts: 'the containers on each host, for several minutes',
    permanent: true,
    sources: ['https://github.com/docker/docs/commits/main/ee/upgrade.md'],
  },
  {
    kind: 'docker.unlock',
    title: 'Unlock the swarm on a manager',
    when: '`runbook recover ucp-locked` or `swarm-locked`: autolock is on, and the engine of a manager was restarted.',
    does: 'Passes the unlock key to `docker swarm unlock` on standard input. The key is read from a running manager or, if there is none, from `unlockKey` in the playbook or from a prompt.',
    care: 'Causes no downtime. The manager counts towards the quorum again.',
  },
  {
    kind: 'docker.leave',
    title: 'Make a node leave the swarm permanently',
    when: '`runbook reset`: workers first, then managers one after another.',
    does: 'Runs `docker swarm leave --force`. The flag is needed on managers. The node list is not updated, because no manager remains.',
    care: 'The swarm is gone, with its services, configs and secrets.',
    interrupts: 'all services of the swarm, for good',
  },
  {
    kind: 'docker.refound',
    title: 'Rebuild the swarm from one manager',
    when: '`runbook recover ucp-quorum-loss`, `swarm-quorum-loss` or `dc-loss`, on the manager that is kept, while no manager sees a leader.',
    does: 'If the swarm has had no leader for 15 seconds, runs `docker swarm init --force-new-cluster`. Then creates a temporary network to force a Raft snapshot, which discards the log entries about the old managers.',
    care: 'Irreversible: the other managers are removed, and each must be wiped before it can rejoin. Services, tasks and workers keep running.',
    sources: [
      'https://github.com/docker/docs/commits/main/ee/admin/disaster-recovery.md',
      'https://github.com/dockerpac/dr',
    ],
  },
]
