import type { RulePage } from '../../plan/finding.ts'

export const pages: readonly RulePage[] = [
  {
    code: 'RB0520',
    title: 'A backup without images',
    severity: 'error',
    why: "The backup of DTR contains no images, and the images of an open registry in a bucket are on no host's disk. A set without a decision about the images would look complete without being so.",
    fix: 'Write backup.images: `copy: true` includes them, `snapshot` runs your own commands, and `elsewhere` says how else they are kept safe.',
    sources: [
      'https://github.com/docker/docs/commits/main/ee/dtr/admin/disaster-recovery/create-a-backup.md',
    ],
  },
  {
    code: 'RB0521',
    title: 'Images in a bucket cannot be copied',
    severity: 'error',
    why: "The objects of a bucket are on no host's disk. They survive the cluster in the bucket, or in a snapshot that you make.",
    fix: 'Write backup.images with `snapshot` or `elsewhere`.',
  },
  {
    code: 'RB0522',
    title: 'The backup passphrase would be visible to everybody',
    severity: 'error',
    why: 'Before 3.2 the bootstrapper accepts the passphrase only on its command line, where every user of the host can read it.',
    fix: 'Delete backup.passphrase and write backup.encrypt: archives are then encrypted before they leave this machine.',
    sources: ['https://github.com/docker/docs/commits/main/reference/ucp/3.1/cli/backup.md'],
  },
  {
    code: 'RB0523',
    title: 'Backups with private keys are not encrypted',
    severity: 'warning',
    acceptable: true,
    why: 'A set contains private keys of CAs, password hashes and perhaps the unlock key. Its only protection is that the files are readable by their owner alone (0600).',
    fix: 'Write backup.encrypt with the public keys (age) of those who may restore. Or accept the finding, giving what else protects the place as the reason.',
  },
  {
    code: 'RB0524',
    title: 'The cluster has no majority while it is backed up',
    severity: 'warning',
    acceptable: true,
    why: "A manager's engine is stopped while its swarm state is archived. With fewer than three managers there is no majority meanwhile: services go on, but nothing can be changed.",
    fix: 'Run backups when the cluster is idle, or use at least three managers.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/backup/back-up-swarm.md'],
  },
  {
    code: 'RB0525',
    title: 'The host chosen for a backup has the wrong role',
    severity: 'error',
    why: "Swarm state is archived on a manager, and the registry's metadata through the host of a replica.",
    fix: 'Name a manager in backup.swarmHost, and the host of a replica in backup.replica.',
  },
]

/** Help pages for conflicts between a backup set and the hosts. */
export const restorePages: readonly RulePage[] = [
  {
    code: 'RB0531',
    title: 'The backup set has other versions or another cluster than the playbook',
    severity: 'error',
    why: 'A backup can only be restored into its own versions: UCP and DTR refuse or misread others, and the swarm needs the same engine.',
    fix: 'Set the playbook to the versions in the backup, restore, then upgrade. The original playbook is in the backup set, in papers.tar.',
    sources: [
      'https://github.com/docker/docs/commits/main/ee/admin/restore/restore-swarm.md',
      'https://github.com/docker/docs/commits/main/ee/admin/restore/restore-ucp.md',
      'https://github.com/docker/docs/commits/main/ee/dtr/admin/disaster-recovery/restore-from-backup.md',
    ],
  },
  {
    code: 'RB0532',
    title: 'The backup set belongs to another host, address or replica id',
    severity: 'error',
    why: 'Raft logs contain the address of their manager and work for no other. The volumes of a replica are named after its id.',
    fix: 'In the playbook, use the host name, address and replica id from the time of the backup.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/backup/back-up-swarm.md'],
  },
  {
    code: 'RB0533',
    title: 'Restoring this version on NFS would erase all tags',
    severity: 'error',
    why: 'DTR 2.6.0 to 2.6.3 lose all tags when they are restored with --nfs-storage-url.',
    fix: 'Mount the share yourself and restore onto that path: storage: {kind: path}.',
    sources: ['https://github.com/docker/docs/commits/main/ee/dtr/release-notes.md'],
  },
  {
    code: 'RB0534',
    title: 'A running swarm or UCP is in the way of the restore',
    severity: 'error',
    why: 'Restoring beside a running swarm would create a second one that does not know of the first, and UCP cannot be restored over an existing UCP.',
    fix: 'Remove what is there (`runbook reset FILE`), or repair it instead: `runbook status FILE` says what it is.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/restore/restore-ucp.md'],
  },
  {
    code: 'RB0535',
    title: 'The snapshot of the images is not restored',
    severity: 'warning',
    why: 'The set names a snapshot of the images, but the registry still exists. Restoring the snapshot would remove every image pushed since, while their tags stay.',
    fix: 'Nothing, unless you want the registry to go back in time. Then run the command of `backup.images.snapshot.restore` by hand, while nobody pushes or pulls.',
  },
  {
    code: 'RB0536',
    title: 'The storage of the open registry has images already',
    severity: 'error',
    why: 'Images are only restored into empty storage. Mixed with existing images, they would bring back tags that were deleted or moved since.',
    fix: 'If these are all its images, only members are lost, and `runbook apply FILE` brings them back. If clients pushed them into an empty registry after a loss, keep both: (1) `systemctl stop docker-registry` on every member; (2) in the storage folder of one member, as the user who owns it, `mv docker docker.new`; (3) `runbook restore FILE --set NAME`, with a set from before the loss; (4) in that folder, `cp -a docker.new/. docker/ && rm -r docker.new`. A tag that is in both then names the image that was pushed after the loss.',
  },
  {
    code: 'RB0537',
    title: 'There is nothing to back up',
    severity: 'error',
    why: 'No manager in the playbook belongs to a swarm, or the open registry is not installed on any of its hosts. The backup would be empty.',
    fix: 'If the cluster was never made, `runbook apply FILE` makes it. If it was lost, `runbook restore FILE` brings it back.',
  },
]
