import type { HostPages } from './page.ts'

/** The pages about the state of the open registry and of the image storage. */
export const openRegistryPages = {
  RB0870: {
    title: 'The shared storage cannot be tested until the registry is running',
    severity: 'note',
    why: 'runbook normally checks in advance that all DTR hosts see the same storage. Azure, GCS and Swift storage can only be checked once DTR is running. The same applies to S3 with an instance role, with version 2 signatures, or with curl older than 7.87.',
    fix: 'Nothing. The last steps of apply push one image and pull it by digest through every replica.',
    sources: [
      'https://github.com/docker/docs/commits/main/ee/dtr/admin/configure/set-up-high-availability.md',
    ],
  },
  RB0871: {
    title: 'A host cannot read the shared storage',
    severity: 'warning',
    why: 'If a host cannot reach the storage, its DTR replica fails the health check (503 on /_ping) and cannot serve pulls.',
    fix: 'Test it on the host: showmount -e SERVER and a trial mount for NFS; curl to the endpoint for S3; ls for a path. Then run apply again.',
  },
  RB0872: {
    title: 'Another registry uses the same storage',
    severity: 'error',
    blocks: ['apply', 'restore'],
    acceptable: true,
    why: "Two registries that share a storage delete each other's images, because garbage collection removes every image that its own registry does not know. This usually happens when a playbook is copied without changing its `storage:`.",
    fix: 'Give each cluster its own storage. If the other cluster no longer exists, delete its markers.',
  },
  RB1051: {
    severity: 'warning',
    title: 'A registry is read-only',
    why: 'The registry is read-only: pulls work, but every push fails with HTTP 405. Garbage collection turns this mode on, and leaves it on if it is interrupted.',
    fix: 'If a collection is running, let it end. Otherwise `runbook resume` finishes it, or apply has the members take pushes again.',
  },
  RB1052: {
    severity: 'error',
    blocks: ['apply', 'restore', 'recover'],
    title: 'A former registry host may still accept pushes',
    why: 'A host was removed from the playbook, but its registry may still be running and writing to the shared storage. Garbage collection cannot make that host read-only, so it could delete layers that are being pushed there. runbook finds such hosts by their marker files in the shared folder, and also refuses garbage collection if those files are unreadable.',
    fix: 'Keep the host under `hosts`, and let `runbook apply FILE --prune` stop its registry. If the machine is gone, delete its marker, as the message names it.',
    acceptable: true,
  },
  RB1054: {
    severity: 'warning',
    blocks: ['apply', 'restore'],
    title: 'The registry may still be running on a host that was removed from the playbook',
    why: 'Removing a host from `registry.hosts` does not stop its registry, which keeps its old users and can still write to the shared storage. runbook can only stop that registry while the host is still listed under `hosts`.',
    fix: 'Keep the host under `hosts` for one `runbook apply FILE --prune`, which stops its registry. If the machine is gone, delete its marker, as the message names it.',
    acceptable: true,
  },
  RB1055: {
    severity: 'error',
    blocks: ['apply', 'restore', 'recover'],
    title: "Another program already listens on the registry's port",
    why: 'The registry cannot start while another program uses its port, and clients would reach that program instead. If that program is an older registry, it serves different images and users.',
    fix: 'Stop the other program for good, or give the registry another `port`.',
  },
  RB1056: {
    severity: 'warning',
    title: "The registry's user id (uid) belongs to a person's login account",
    why: "The registry runs under the user id in `registry.uid`, which belongs to a login account on the host. That user could read the registry's private key and secrets, and change its images.",
    fix: 'Choose a `uid` that no member uses. Images that are stored already have to be given to the new number.',
    acceptable: true,
  },
  RB1057: {
    severity: 'error',
    blocks: ['apply', 'restore', 'recover'],
    means: 'dataElsewhere',
    title: 'The registry would switch to new storage that does not contain its images',
    why: 'The playbook names a different storage than the registry uses now, and `apply` copies images only if `registry.moveImages` says so. A member compares the two, file by file, for the plan and again before the switch: the new one lacks files, has other images under some tags, or could not be compared. If all members are new machines, runbook looks in the storage for the markers of the members that the balancers remember.',
    fix: 'Write `moveImages: true` under `registry`: `apply` then copies the images, holds pushes for the last copy, compares and switches. Between two buckets, or with Swift or S3 without access keys, set up a second registry and use `runbook migrate NEW.yml --from URL --cutover`. Or keep all clients from pushing, and copy the old storage yourself, with its owners. Accept this finding if hosts cannot read your copy, or if the registry shall begin empty.',
    acceptable: true,
  },
  RB1058: {
    severity: 'warning',
    title: 'Applying this plan can make requests to the registry fail for a short time',
    why: 'Requests to the registry can fail briefly while the plan is applied. runbook normally avoids that by restarting one host at a time behind the load balancer. This is impossible with a single host, without a load balancer, when all members are replaced at once, or when the secret, URL scheme, storage or its mount options change.',
    fix: 'Choose a quiet time. A push that failed can be repeated. If the storage changes without `registry.moveImages`, images that are pushed after it was copied stay in the old storage; otherwise no acknowledged push is lost.',
    acceptable: true,
  },
  RB1146: {
    severity: 'error',
    blocks: ['apply', 'restore', 'recover'],
    title: "The mirror's upstream registry requires basic authentication",
    why: 'A mirror running registry version 2 can only log in to its upstream through a token server, not with basic authentication. The mirror would start, but answer every pull with 404.',
    fix: "Use version 3 (`version: '3'`, `image: registry:3`), or give the upstream a `tokenServer`.",
  },
  RB1147: {
    severity: 'warning',
    title: "The mirror's upstream registry is unreachable",
    why: 'A registry mirror cannot start while its upstream registry is down, although a running mirror keeps serving cached images. `runbook apply` therefore stops instead of restarting the mirror.',
    fix: 'Wait until the upstream is back, or correct `mirrorOf.url`, DNS or the firewall. Do not reboot members meanwhile.',
    acceptable: true,
  },
} satisfies HostPages
