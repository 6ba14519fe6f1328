import type { HostFindingDocs } from './doc.ts'

const startEnginesAdvice =
  '`runbook apply FILE` starts Docker and the existing replicas, inspects the hosts again, and shows a second plan for any remaining changes. If you work with saved plans, run `runbook recover power-cut FILE` first, then make the plan.'

/** Help texts for errors of specific operations: cold start, engine upgrade, test push, garbage collection and migration. */
export const operationsDocs = {
  RB0824: {
    followsFrom: 'RB1210',
    title: 'An engine upgrade would make the swarm or the registry lose quorum',
    severity: 'error',
    blocks: ['apply', 'restore'],
    why: 'Upgrading Docker Engine stops all containers on the host for minutes. Another cluster member is already down, so the cluster could lose its quorum. All members must be healthy before an upgrade.',
    fix: 'Set docker.version to the installed version and apply until all members are healthy. Then set the new version.',
    sources: ['https://github.com/docker/docs/commits/main/ee/upgrade.md'],
  },
  RB0877: {
    title: 'Images cannot be pushed because DTR has no licence',
    severity: 'warning',
    why: 'DTR has no licence, so it rejects every push with HTTP 402 ("DTR doesn\'t have a license"). DTR copies its licence from UCP when it is installed.',
    fix: 'Set `ucp.license` to the licence file.',
  },
  RB1053: {
    severity: 'error',
    blocks: ['apply', 'restore', 'recover'],
    title: 'The registry should run in a container, but Docker is not installed',
    why: '`registry.image` makes the registry run in a container, which needs Docker Engine on the host.',
    fix: 'Add `docker` with a package source, and runbook installs the engine. Or delete `registry.image`: Debian and Ubuntu have the registry as a package.',
  },
  RB1062: {
    severity: 'error',
    blocks: ['migrate'],
    title: 'The migration would copy images from a registry that clients no longer push to',
    why: 'Images must be copied from the registry that clients currently push to. Copying in the other direction would overwrite newer images with older ones. runbook sees which registry is in use from the load balancer configuration.',
    fix: 'If clients already use the open-source registry, there is nothing left to copy; `migrate back` returns them to DTR. If a switch of the load balancers was interrupted, `runbook resume` finishes it.',
  },
  RB1063: {
    severity: 'note',
    title: 'The plan lists the blobs that garbage collection will delete',
    why: "A dry run of the registry's garbage collector has listed the blobs that no image uses: layers of deleted images and of unfinished pushes. Clients can still push and delete images until the real run, so that run may delete different blobs.",
    fix: 'Nothing needs fixing. Only a backup brings a deleted blob back.',
  },
  RB1064: {
    severity: 'warning',
    title: 'runbook cannot tell what garbage collection will delete',
    why: "The dry run of the registry's garbage collector failed, or took longer than 25 seconds, which is normal for a large storage. The real garbage collection may take hours, and reports what it has deleted. Nothing is collected while the registry is not installed on one of its hosts. If it is installed on none of them, this is an error.",
    fix: 'To list the blobs that would be deleted, run the registry binary on the first registry host with `garbage-collect --dry-run /run/docker-registry/config.yml`.',
  },
  RB1065: {
    severity: 'note',
    title: 'Manifests without a tag keep their layers',
    why: 'Deleting or moving a tag leaves its manifest in the registry, and deleting a multi-platform image leaves the manifests of its parts. They can still be pulled by digest, as the releases and rollbacks of stacks do, so a garbage collection keeps their layers.',
    fix: 'If nothing pulls them any more, add `--untagged` to `runbook collect`.',
    sources: ['https://distribution.github.io/distribution/about/garbage-collection/'],
  },
  RB1066: {
    severity: 'error',
    blocks: ['apply', 'restore', 'recover'],
    title: 'This version of the registry cannot delete untagged manifests safely',
    why: 'The parts of a multi-platform image have no tags of their own. Before registry version 3, garbage collection with `--untagged` deletes these parts even if the image has a tag, and the image can no longer be pulled.',
    fix: 'Run `runbook collect` without `--untagged`, or upgrade the registry to version 3 with `runbook apply` first.',
  },
  RB1067: {
    severity: 'warning',
    title: 'Garbage collection deletes the manifests that have no tag',
    why: 'A swarm pulls the image of a service by digest. If its tag has moved or was deleted since, a new task or a rollback can no longer get that image. Signatures and other artifacts that are attached to an image without a tag of their own are deleted too.',
    fix: 'Give a tag to every image that is still needed, or collect without `--untagged`. Only a backup brings a deleted manifest back.',
  },
  RB1101: {
    title: 'Docker is stopped on the hosts, and the data on their disks does not match the playbook',
    severity: 'error',
    blocks: ['apply', 'restore'],
    why: 'Docker is stopped, so runbook cannot list the members of the swarm or of DTR. The data on the disks also differs from the playbook. A plan made now could install a second cluster beside the stopped one.',
    fix: startEnginesAdvice,
  },
  RB1102: {
    title: 'Docker is stopped on the hosts, so the plan cannot inspect the cluster',
    severity: 'warning',
    blocks: ['apply', 'restore'],
    why: "Docker is stopped, but the data on the hosts' disks matches the playbook, so starting Docker should bring the cluster back. runbook can compare the cluster's settings only after that.",
    fix: startEnginesAdvice,
  },
  RB1250: {
    severity: 'error',
    blocks: ['migrate'],
    title: 'Clients were already switched to another registry, so this migration is refused',
    why: 'Clients were already switched from DTR to another registry, as recorded in the file /etc/runbook-dtr-moved on the DTR hosts. Copying from DTR again would overwrite newer images with older ones. To switch back, use the same registry names as in that earlier migration.',
    fix: 'Return to DTR with `migrate back` and the same `--to`, `--map` and `--keep-name` as in the cutover. If DTR was installed again since, delete /etc/runbook-dtr-moved on its hosts.',
  },
} satisfies HostFindingDocs
