import type { KindDoc } from '../../plan/kind.ts'

export const stackStepKinds: readonly KindDoc[] = [
  {
    kind: 'stack.deploy',
    title: 'Deploy a stack',
    when: 'A service differs from the Compose files, an image tag points to a new image, or a secret, config or registry login has changed. The step also runs for a crashed or exited task, unless an earlier release still serves clients.',
    does: "Deploys a new release of the stack, and records it in the swarm. Copies the Compose files to a manager, with image tags replaced by the plan's digests. Then runs the `beforeRelease` commands and `docker stack deploy`, and waits until the new tasks are healthy.",
    care: 'The plan shows which tasks restart, and which services are down meanwhile. Changed secrets and configs get new names, and their old versions are removed once no kept release uses them. A service that is stuck in a broken release first returns to the release that last ran. Tasks that the swarm no longer restarts are started again. A rollback returns each service to the release that last ran, and removes newly added services. It does not undo changes to volumes, or changes made by commands. With `rollback --stack`, this step deploys an earlier release.',
    sources: ['https://docs.docker.com/reference/cli/docker/stack/deploy/'],
  },
  {
    kind: 'stack.wait',
    title: "Wait for a stack's tasks",
    when: "A stack's services match the playbook, but some tasks are not running. This happens after a broken or interrupted release, a drain, or a stop of Docker.",
    does: 'Waits until the tasks run and are healthy, and fails early if they cannot. It deploys nothing.',
    care: 'Stops no task. After a broken release, a rollback of this step returns to the release that last ran.',
  },
  {
    kind: 'stack.answer',
    title: 'Wait until a stack answers clients',
    when: 'At the end of a run, for a stack with `client`.',
    does: "Checks that the stack answers clients. From a swarm manager, requests the URL or runs the command in the stack's `client` setting. Retries for up to a minute.",
    care: 'Changes nothing. If this check fails after a release, `rollback --stack` returns to the previous release.',
  },
  {
    kind: 'stack.pin',
    title: 'Pin services to the node that has their data',
    when: 'A service keeps data on one node, but its placement constraints name no node. This applies to a service whose volume has `copy` or `dump`. It also applies to a single-replica service whose local volume is not `disposable`. The step also unpins a service that no longer has such a volume.',
    does: 'Adds the constraint `NODE.HOSTNAME==HOST` to the service, or removes it. Deployments and rollbacks keep the constraint.',
    care: 'Restarts no task. While its node is down, a pinned service does not move to another node.',
  },
  {
    kind: 'stack.prune',
    title: 'Remove the old secrets and configs of a stack',
    when: '`--prune` is given, and the stack has secrets or configs that a deployment has replaced.',
    does: "Removes the stack's replaced secrets and configs. Without `--prune`, they are kept as long as one of the last ten releases uses them.",
    care: 'Causes no downtime. The stack can no longer be rolled back to a release that used the removed secrets or configs.',
    permanent: true,
  },
  {
    kind: 'stack.remove',
    title: 'Remove the stacks that are no longer in the playbook',
    when: '`--prune` is given, and the playbook has deployed a stack that it no longer lists.',
    does: 'Runs `docker stack rm`, which removes the services, networks, secrets and configs.',
    care: 'Volumes are kept. To get a stack back, add it to the playbook again and run `runbook apply`.',
    interrupts: 'the services of the removed stacks, permanently',
    permanent: true,
  },
]
