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
    why: 'A cluster member is already down, so upgrading Docker Engine could make the swarm or the registry lose its quorum. The upgrade stops all containers on a host for minutes. All members must be healthy before an upgrade.',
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
    why: 'Docker Engine is not installed on the host, but `registry.image` makes the registry run in a container.',
    fix: 'Add `docker` with a package source, and runbook installs the engine. Or delete `registry.image`: Debian and Ubuntu have the registry as a package.',
  },
  RB1062: {
    severity: 'error',
    blocks: ['migrate'],
    title: 'The migration would copy images from a registry that clients no longer push to',
    why: "The migration would copy images from a registry that clients no longer push to. That would overwrite newer images with older images. runbook reads the load balancer's configuration to see which registry is in use.",
    fix: 'If clients already use the open-source registry, there is nothing left to copy; `migrate back` returns them to DTR. If a switch of the load balancers was interrupted, `runbook resume` finishes it.',
  },
  RB1063: {
    severity: 'note',
    title: 'The plan lists the blobs that garbage collection will delete',
    why: 'The plan lists the blobs that garbage collection is expected to delete: layers of deleted images and of unfinished pushes. The list comes from a dry run. Clients can still push and delete images until the real run, so that run may delete different blobs.',
    fix: 'Nothing needs fixing. Only a backup brings a deleted blob back.',
  },
  RB1064: {
    severity: 'warning',
    title: 'runbook cannot tell what garbage collection will delete',
    why: 'runbook cannot tell in advance what garbage collection will delete, because its dry run failed or took longer than 25 seconds. A slow dry run is normal for a large storage. The real garbage collection may take hours, and reports what it has deleted.',
    fix: 'To list the blobs that would be deleted, run the registry binary on the first registry host with `garbage-collect --dry-run /run/docker-registry/config.yml`.\n\nYou also get this warning if the registry is not installed on one of its hosts. Garbage collection then fails before it deletes anything, so run `runbook apply FILE` first. If the registry is not installed on any host, this is an error.',
  },
  RB1065: {
    severity: 'note',
    title: 'Garbage collection does not free the layers of untagged manifests',
    why: 'Garbage collection keeps the layers of manifests that have no tag, so their space is not freed. These manifests can still be pulled by digest, as stack releases and rollbacks do. They are left behind when a tag is deleted or moved, or when a multi-platform image is deleted.',
    fix: 'If nothing pulls them any more, add `--untagged` to `runbook collect`.',
    sources: ['https://distribution.github.io/distribution/about/garbage-collection/'],
  },
  RB1066: {
    severity: 'error',
    blocks: ['apply', 'restore', 'recover'],
    title: 'This version of the registry cannot delete untagged manifests safely',
    why: 'Before registry version 3, garbage collection with `--untagged` breaks multi-platform images. The parts of these images have no tags of their own, so they are deleted even if the image has a tag. The image can then no longer be pulled.',
    fix: 'Run `runbook collect` without `--untagged`, or upgrade the registry to version 3 with `runbook apply` first.',
  },
  RB1067: {
    severity: 'warning',
    title: 'Garbage collection deletes the manifests that have no tag',
    why: "Garbage collection with `--untagged` deletes every manifest that has no tag, even if a swarm service still needs it. A swarm pulls the image of a service by digest. If the image's tag was moved or deleted, a new task or a rollback can no longer get that image. Untagged signatures and other artifacts attached to an image are deleted too.",
    fix: 'Give a tag to every image that is still needed, or collect without `--untagged`. Only a backup brings a deleted manifest back.',
  },
  RB1101: {
    title: 'Docker is stopped on the hosts, and the data on their disks does not match the playbook',
    severity: 'error',
    blocks: ['apply', 'restore'],
    why: 'Docker is stopped on the hosts, and the data on their disks does not match the playbook. Without Docker, runbook cannot list the members of the swarm or of DTR. A plan made now could install a second cluster beside the stopped cluster.',
    fix: startEnginesAdvice,
  },
  RB1102: {
    title: 'Docker is stopped on the hosts, so the plan cannot inspect the cluster',
    severity: 'warning',
    blocks: ['apply', 'restore'],
    why: "Docker is stopped on the hosts, so runbook cannot compare the cluster's settings with the playbook yet. The data on the disks matches the playbook, so starting Docker should bring the cluster back.",
    fix: startEnginesAdvice,
  },
  RB1250: {
    severity: 'error',
    blocks: ['migrate'],
    title: 'Clients were already switched to another registry, so this migration is refused',
    why: 'The migration is refused, because clients were already switched from DTR to another registry. Copying from DTR again would overwrite newer images with older images. The switch is recorded in /etc/runbook-dtr-moved on the DTR hosts.',
    fix: 'Return to DTR with `migrate back` and the same `--to`, `--map` and `--keep-name` as in the cutover. If DTR was installed again since, delete /etc/runbook-dtr-moved on its hosts.',
  },
} satisfies HostFindingDocs
