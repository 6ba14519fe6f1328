import type { HostPages, Pages } from './page.ts'

const STACK_DEPLOY = 'https://docs.docker.com/engine/swarm/stack-deploy/'

/** The pages of the rules for stacks. */
export const stackRulesPages = {
  RB1301: {
    severity: 'error',
    title: 'The playbook has stacks, but no swarm',
    why: 'A stack runs on a swarm, and is deployed from one of its managers.',
    fix: 'Add a `swarm` or a `ucp` section.',
  },
  RB1302: {
    severity: 'error',
    title: 'Docker would refuse a Compose file',
    why: "`docker stack deploy` reads version 3 of the Compose format, and takes less than `docker compose`. The file is read as the client of the playbook's `docker.version` reads it.",
    fix: 'Change the line that the message names.',
    sources: [STACK_DEPLOY],
  },
  RB1303: {
    severity: 'error',
    title: 'A secret or a file of a stack cannot be used',
    why: "Each entry of `secrets` gives the content of a secret that the Compose files declare. A secret variable may stand only in a service's environment, because the plan shows other settings. Configs and `env_file`s are sent to a manager as text.",
    fix: 'Do what the message says. A binary config can be created by hand and declared as `external`.',
  },
  RB1304: {
    severity: 'warning',
    acceptable: true,
    title: 'A key of a Compose file does not work in a swarm',
    why: 'A swarm ignores keys such as `build`, `depends_on` and `privileged`. A relative path in `volumes` means a folder on the manager that deploys, which other nodes lack.',
    fix: 'Remove the key, or accept this finding if `docker compose` uses the file too. Give a file to a service as a config.',
    sources: [STACK_DEPLOY],
  },
  RB1305: {
    severity: 'warning',
    acceptable: true,
    title: 'A variable of a stack has no value, or looks like a secret',
    why: 'Docker silently puts nothing in the place of a variable without a value. Values under `variables` are plain texts, also if they look like a reference.',
    fix: 'Give the value under `variables` or `secretVariables`, or a default in the file: `${NAME:-value}`.',
  },
  RB1323: {
    severity: 'error',
    title: 'A service has more replicas than runbook can read',
    why: "runbook reads all tasks of a stack to judge a release. A manager's answer may have 4 MiB, which is enough for about 1,000 tasks and never for 5,000.",
    fix: 'Correct `replicas`.',
  },
  RB1333: {
    severity: 'error',
    title: '`keep` names something that the stack does not have',
    why: "`keep.variables` takes keys of the stack's `variables`, and `keep.replicas` takes services in the mode `replicated`.",
    fix: 'Correct the name.',
  },
} as const satisfies Pages

/** The pages about the state of stacks. */
export const stackPages = {
  RB1311: {
    severity: 'warning',
    acceptable: true,
    title: 'A service or a stack has left the playbook, and still runs',
    why: 'runbook removes a service only when asked to.',
    fix: '`runbook apply FILE --prune` removes it. Its volumes stay.',
  },
  RB1312: {
    severity: 'warning',
    title: "An image's digest could not be looked up",
    why: 'Without an answer from the registry, nobody can tell whether the tag has moved, or whether the nodes can pull it. The step asks again, and fails before it changes the stack if there is still no digest. Only a change that restarts none of its tasks, such as scaling, goes on with the digest that runs.',
    fix: "Correct the image's name, push it, or add the registry to the stack's `logins`. An image with a digest in the Compose file is not looked up. An image that is in no registry must be loaded on the managers too.",
  },
  RB1313: {
    severity: 'error',
    blocks: ['apply'],
    title: 'The swarm would refuse to update a service',
    why: 'A service cannot change between replicated and global.',
    fix: 'Give the service a new name and apply with `--prune`, or remove it first with `docker service rm`.',
  },
  RB1314: {
    severity: 'warning',
    acceptable: true,
    title: 'The swarm lacks an external network, secret or config',
    why: 'Docker refuses to deploy the stack without it. The network of a stack that stands earlier in the playbook is taken as there.',
    fix: "Create it, or give a secret's content under the stack's `secrets`. Accept this finding if a step of the playbook creates it first.",
  },
  RB1320: {
    severity: 'warning',
    acceptable: true,
    title: 'A service is left without a place',
    why: 'After this plan, too few active nodes meet its `constraints`, `max_replicas_per_node` and host ports, so tasks stay pending and its stack does not become ready. A global service just has no task, which fails nothing. Reserved memory and CPUs are not counted.',
    fix: 'Give another node the label, add a worker, or keep the node active until the service has moved.',
  },
  RB1321: {
    severity: 'warning',
    acceptable: true,
    title: 'A service has no place while an engine is upgraded',
    why: 'The node is drained for the upgrade, and no other can take these tasks. They start again afterwards.',
    fix: 'Let a second node meet its placement, or upgrade when the service may be away.',
  },
  RB1322: {
    severity: 'warning',
    acceptable: true,
    title: 'The swarm may not restart a service after a backup',
    why: 'A backup stops the engine on one manager, and with it the containers there. The swarm restarts no task with `condition: none`, none that exits with 0 under `on-failure`, and none that has used up its `max_attempts`. So the backup starts these tasks itself, and fails at its end if they do not run.',
    fix: 'Give a server `restart_policy: { condition: any }`, which also brings it back after a reboot. Or keep it off that manager.',
  },
  RB1324: {
    severity: 'warning',
    acceptable: true,
    title: 'A network differs from its Compose file',
    why: 'Docker creates a network once and never changes it. A network that the file makes `internal` or encrypted stays as it is.',
    fix: 'Give the network a new `name` in the Compose file. The services restart in the new network; remove the old one with `docker network rm`.',
  },
  RB1325: {
    severity: 'warning',
    acceptable: true,
    title: "A volume's new options will not take effect",
    why: 'A node creates a volume when a task first mounts it, and ignores the driver and its options from then on. The tasks restart, and use the old volume wherever it exists.',
    fix: 'Give the volume a new `name` in the Compose file, and copy the data if the new volume lies elsewhere.',
  },
  RB1326: {
    severity: 'warning',
    acceptable: true,
    title: 'An update with start-first has no spare place',
    why: 'A new task must run before an old one stops. If each node that fits has an old task with the host port, or as many as `max_replicas_per_node` allows, the new task stays pending.',
    fix: 'Use `order: stop-first`, or let one more node fit than the replicas need. A global service with a host port needs `stop-first`.',
  },
  RB1327: {
    severity: 'warning',
    acceptable: true,
    title: 'Two services want the same port',
    why: "The swarm refuses a service whose port another has, and the deployment stops half done. Ports with `mode: host` may be shared, but not on one node. Docker updates a stack's services in any order, so it may refuse a port that moves between them.",
    fix: 'Choose another port. To move a port, take it from one service in one release, and give it to the other in the next.',
  },
  RB1328: {
    severity: 'warning',
    acceptable: true,
    title: 'A stack that is removed has a network that others use',
    why: '`docker stack rm` removes the services and then fails, because the network is in use.',
    fix: 'Move the other services to another network, apply, and then apply with `--prune`.',
  },
  RB1329: {
    severity: 'warning',
    acceptable: true,
    title: 'A plan takes back a value that came by `--set`',
    why: "The present release got the variable from a command line, as a pipeline gives a tag. Without that `--set`, the playbook's own value is deployed.",
    fix: 'Repeat the `--set`, write the value into the playbook, or list the variable under `keep.variables`.',
  },
  RB1330: {
    severity: 'warning',
    acceptable: true,
    title: 'A release with the same specs has failed before',
    why: 'A swarm stops old tasks before it knows whether the new ones run, unless the service has `order: start-first` and a health check. It may stop the next ones before it sees the first fail.',
    fix: 'Go on if the cause lay outside the stack and is mended. A `delay` in `update_config` keeps the swarm from stopping a second task.',
  },
  RB1331: {
    severity: 'error',
    blocks: ['apply'],
    title: 'A stack cannot return to that release',
    why: 'The swarm keeps the specs of those among the last ten releases that came up. `--prune` removes their old secrets and configs, and `docker stack rm` the releases too.',
    fix: 'Choose another release, or apply a checkout that has the old values.',
  },
  RB1332: {
    severity: 'error',
    blocks: ['apply'],
    title: 'No manager can deploy the stack',
    why: '`--only` with a stack asks the managers alone. It neither builds nor repairs the swarm.',
    fix: 'Run `runbook status FILE`, or `runbook apply FILE` without `--only`.',
  },
  RB1334: {
    severity: 'note',
    means: 'releasedValue',
    title: "A stack runs with another value than the playbook's",
    why: 'The value came by `--set`, or by a return to an earlier release. `status` does not count it as drift, and advises no `apply` that would take it back.',
    fix: 'Write the value into the playbook, or list the variable under `keep.variables`.',
  },
  RB1335: {
    severity: 'note',
    title: "A stack's secrets were not read",
    why: '`status` judges the services without them. It sees neither new contents nor a moved tag in a registry that needs a login.',
    fix: 'Run `status` or `plan` where the secrets can be read.',
  },
} as const satisfies HostPages
