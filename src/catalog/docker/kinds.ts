import type { KindPage } from '../../plan/kind.ts'

export const dockerStepKinds: readonly KindPage[] = [
  {
    kind: 'docker.install',
    title: 'Install Docker Engine',
    when: 'A host has no engine, or the plan is made without asking the hosts, and the playbook says where packages come from.',
    does: 'Sets up the signing key and the package source, installs exactly the packages in the playbook without removing others, and enables the Docker service. Never replaces an engine of another version.',
    care: 'Causes no downtime. A rollback leaves the engine installed, since an idle engine is harmless.',
  },
  {
    kind: 'docker.start',
    title: 'Start Docker Engine, also at boot',
    when: 'An engine of the wanted version is already installed.',
    does: 'Enables and starts the Docker service, then waits until the engine responds.',
    care: 'Causes no downtime: a running engine is left alone.',
  },
  {
    kind: 'docker.awake',
    title: 'Wait for managers whose engines were started',
    when: 'The swarm had no leader because Docker was stopped on too many managers.',
    does: 'Waits until each restarted manager sees a swarm leader and its UCP is healthy.',
    care: 'Changes nothing. To unlock locked managers, run `runbook recover ucp-locked` or `swarm-locked`.',
  },
  {
    kind: 'docker.upgrade',
    title: 'Upgrade Docker Engine on one host',
    when: 'A host has an older engine than the playbook. Managers come first, then workers, then registry hosts.',
    does: "One host at a time. Checks that the other cluster members are still healthy, takes the host out of the balancer and drains its node. Then installs the packages, restarts the engine, waits until the services on the host are healthy, makes the node active again and puts the host back in the balancer. For a replica's host, the database must report every member healthy before and after.",
    care: 'Containers on the host are down for several minutes. The engine cannot be downgraded afterwards.',
    sources: ['https://github.com/docker/docs/commits/main/ee/upgrade.md'],
  },
  {
    kind: 'docker.unlock',
    title: 'Unlock the swarm on a manager',
    when: '`runbook recover ucp-locked` or `swarm-locked`: autolock is on, and the engine of a manager was restarted.',
    does: 'Gives the key to `docker swarm unlock` on standard input. The key comes from a manager at work; if there is none, from `unlockKey` in the playbook or from a prompt.',
    care: 'Causes no downtime. The manager counts towards the quorum again.',
  },
  {
    kind: 'docker.leave',
    title: 'Leave the swarm for good',
    when: '`runbook reset`: workers first, then managers one after another.',
    does: 'Runs `docker swarm leave --force`. Managers can only leave by force, and no manager remains to update the node list.',
    care: 'The swarm is gone, with its services, configs and secrets.',
  },
  {
    kind: 'docker.refound',
    title: 'Rebuild the swarm from one manager',
    when: '`runbook recover ucp-quorum-loss`, `swarm-quorum-loss` or `dc-loss`, on the manager that is kept, while no manager sees a leader.',
    does: 'If no leader was seen for 15 seconds, runs `docker swarm init --force-new-cluster`. Then forces a snapshot, by creating a temporary network, so that the log that names the old managers is left behind.',
    care: 'Irreversible: the other managers are removed, and each must be wiped before it can rejoin. Services, tasks and workers keep running.',
    sources: [
      'https://github.com/docker/docs/commits/main/ee/admin/disaster-recovery.md',
      'https://github.com/dockerpac/dr',
    ],
  },
]
