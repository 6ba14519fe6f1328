import type { KindDoc } from '../../plan/kind.ts'

export const stackStepKinds: readonly KindDoc[] = [
  {
    kind: 'stack.deploy',
    title: 'Deploy a stack',
    when: 'A service differs from the Compose files, a tag has moved, a secret, config or login has changed, or a task has crashed or ended and no earlier release still serves.',
    does: "Copies the Compose files to a manager, with the plan's digests in place of the tags. Records the release in the swarm, creates new secrets and configs under new names, removes old ones that no kept release uses, runs the commands under `beforeRelease`, and then `docker stack deploy`. Starts the tasks that the swarm has given up, and waits until the new tasks run and are healthy. A service that is stuck in a broken release first returns to the release that last ran. For `rollback --stack`, the step deploys the specs of a kept release instead.",
    care: 'The plan says which tasks restart, and which services are away meanwhile. A rollback gives each service the spec of the release that last ran, and removes the new ones. Volumes stay, and so does whatever a command has changed.',
    sources: ['https://docs.docker.com/reference/cli/docker/stack/deploy/'],
  },
  {
    kind: 'stack.wait',
    title: "Wait for a stack's tasks",
    when: 'The services have the wanted specs, but not all their tasks run: after a broken or interrupted release, a drain, or a stop of an engine.',
    does: 'Waits until the tasks run and are healthy, and fails early if they cannot. It deploys nothing.',
    care: 'Stops no task. After a broken release, a rollback of this step returns to the release that last ran.',
  },
  {
    kind: 'stack.answer',
    title: "Wait until a stack's client is served",
    when: 'At the end of a run, for a stack with `client`.',
    does: 'Tries the URL or command on a manager, for up to a minute.',
    care: 'Changes nothing. If it fails after a release, `rollback --stack` returns to the release before.',
  },
  {
    kind: 'stack.pin',
    title: 'Hold services on the node with their data',
    when: 'A service has a volume with `copy` or `dump`, or has one replica and a local volume that is not `disposable`, and its own constraints name no node. Or it no longer has one.',
    does: 'Adds the constraint `NODE.HOSTNAME==HOST` to the service, or takes it off. Deployments and rollbacks keep it.',
    care: 'Restarts no task. While that node is away, the service waits for it.',
  },
  {
    kind: 'stack.prune',
    title: 'Remove the old secrets and configs of a stack',
    when: '`--prune` is given, and the stack has secrets or configs that a deployment has replaced.',
    does: 'Removes them. Without `--prune` they stay as long as one of the last ten releases has them.',
    care: 'Causes no downtime. The stack can no longer return to a release that had them.',
    permanent: true,
  },
  {
    kind: 'stack.remove',
    title: 'Remove the stacks that have left the playbook',
    when: '`--prune` is given, and the playbook has deployed a stack that it no longer lists.',
    does: 'Runs `docker stack rm`, which removes the services, networks, secrets and configs.',
    care: 'Volumes stay. To get a stack back, list it again and apply.',
    interrupts: 'the services of the removed stacks, for good',
    permanent: true,
  },
]
