import type { RulePage } from '../../plan/finding.ts'

export const backupPages: readonly RulePage[] = [
  {
    code: 'RB0520',
    title: 'A backup without images',
    severity: 'error',
    why: 'A backup does not include the images of DTR, or images that are stored in a bucket. Set `backup.images` in the playbook to say how they are backed up. Otherwise the backup would look complete without them.',
    fix: 'Write backup.images: `copy: true` includes them, `snapshot` runs your own commands, and `elsewhere` says how else they are kept safe.',
    sources: [
      'https://github.com/docker/docs/commits/main/ee/dtr/admin/disaster-recovery/create-a-backup.md',
    ],
  },
  {
    code: 'RB0521',
    title: 'Images stored in an object storage bucket cannot be copied into a backup',
    severity: 'error',
    why: "runbook backs up images by copying them from a host's disk, which is impossible for images in a bucket. They are protected only by the bucket itself, or by a snapshot that you make.",
    fix: 'Write backup.images with `snapshot` or `elsewhere`.',
  },
  {
    code: 'RB0522',
    title: 'The backup passphrase would be visible to all users of the host',
    severity: 'error',
    why: 'Before UCP 3.2, the installer accepts the backup passphrase only on its command line, where every user of the host can read it.',
    fix: 'Delete backup.passphrase and write backup.encrypt: archives are then encrypted before they leave this machine.',
    sources: ['https://github.com/docker/docs/commits/main/reference/ucp/3.1/cli/backup.md'],
  },
  {
    code: 'RB0523',
    title: 'Backups with private keys are not encrypted',
    severity: 'warning',
    acceptable: true,
    why: 'A backup contains the private keys of the CAs, password hashes and possibly the swarm unlock key. Without encryption, only the file permissions (0600) protect them.',
    fix: 'Write backup.encrypt with the public keys (age) of those who may restore. Or accept the finding, giving what else protects the place as the reason.',
  },
  {
    code: 'RB0524',
    title: 'The swarm loses its quorum during the backup',
    severity: 'warning',
    acceptable: true,
    why: 'Backing up the swarm state stops Docker on one manager. With fewer than three managers, the swarm has no quorum during that time: services keep running, but nothing can be changed.',
    fix: 'Run backups when the cluster is idle, or use at least three managers.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/backup/back-up-swarm.md'],
  },
  {
    code: 'RB0525',
    title: 'The host chosen for a backup has the wrong role',
    severity: 'error',
    why: 'The swarm state can only be backed up on a manager, and the DTR metadata only on a host that runs a DTR replica.',
    fix: 'Name a manager in backup.swarmHost, and the host of a replica in backup.replica.',
  },
]

/** Help pages for conflicts between a backup set and the hosts. */
export const restorePages: readonly RulePage[] = [
  {
    code: 'RB0531',
    title: "The backup's cluster name or versions do not match the playbook",
    severity: 'error',
    why: 'A backup can only be restored with the same UCP, DTR and Docker Engine versions that created it. Other versions reject or misread the backup.',
    fix: 'Set the playbook to the versions in the backup, restore, then upgrade. The original playbook is in the backup set, in papers.tar.',
    sources: [
      'https://github.com/docker/docs/commits/main/ee/admin/restore/restore-swarm.md',
      'https://github.com/docker/docs/commits/main/ee/admin/restore/restore-ucp.md',
      'https://github.com/docker/docs/commits/main/ee/dtr/admin/disaster-recovery/restore-from-backup.md',
    ],
  },
  {
    code: 'RB0532',
    title: 'The backup was made for a different host, IP address or DTR replica id than the playbook names',
    severity: 'error',
    why: 'A swarm backup can only be restored on a manager with the same IP address. A DTR backup can only be restored with the same replica id, because the id is part of the volume names.',
    fix: 'In the playbook, use the host name, address and replica id from the time of the backup.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/backup/back-up-swarm.md'],
  },
  {
    code: 'RB0533',
    title: 'Restoring this DTR version on NFS would erase all image tags',
    severity: 'error',
    why: 'DTR 2.6.0 to 2.6.3 lose all tags when they are restored with --nfs-storage-url.',
    fix: 'Mount the share yourself and restore onto that path: storage: {kind: path}.',
    sources: ['https://github.com/docker/docs/commits/main/ee/dtr/release-notes.md'],
  },
  {
    code: 'RB0534',
    title: 'The backup cannot be restored while a swarm or UCP is running',
    severity: 'error',
    why: 'Restoring a backup while a swarm is running would create a second, separate swarm. UCP also cannot be restored over an existing UCP installation.',
    fix: 'Remove what is there (`runbook reset FILE`), or repair it instead: `runbook status FILE` says what it is.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/restore/restore-ucp.md'],
  },
  {
    code: 'RB0535',
    title: 'The image snapshot is not restored, because the registry still exists',
    severity: 'warning',
    why: 'The backup includes a snapshot of the image storage, but the registry still exists. Restoring the snapshot would delete every image pushed since the backup, and leave its tags broken.',
    fix: 'Nothing, unless you want the registry to go back in time. Then run the command of `backup.images.snapshot.restore` by hand, while nobody pushes or pulls.',
  },
  {
    code: 'RB0536',
    title: "Images cannot be restored because the registry's storage is not empty",
    severity: 'error',
    why: 'Images are only restored into empty storage. Restoring over existing images would bring back tags that were deleted or changed after the backup.',
    fix: 'If these are all its images, only members are lost, and `runbook apply FILE` brings them back. If clients pushed them into an empty registry after a loss, keep both: (1) `systemctl stop docker-registry` on every member; (2) in the storage folder of one member, as the user who owns it, `mv docker docker.new`; (3) `runbook restore FILE --set NAME`, with a set from before the loss; (4) in that folder, `cp -a docker.new/. docker/ && rm -r docker.new`. A tag that is in both then names the image that was pushed after the loss.',
  },
  {
    code: 'RB0537',
    title: 'There is nothing to back up',
    severity: 'error',
    why: "The backup would be empty: none of the playbook's managers is in a swarm, or the open registry is not installed on any host.",
    fix: 'If the cluster was never made, `runbook apply FILE` makes it. If it was lost, `runbook restore FILE` brings it back.',
  },
  {
    code: 'RB0538',
    title: 'The DTR replica for the backup does not work',
    severity: 'error',
    why: "DTR's metadata is read through one replica: the one in `backup.replica`, or else a healthy one. That replica is stopped or has no working database, so the backup could not complete.",
    fix: 'Repair DTR as `runbook status FILE` advises, then make a new backup.',
  },
]
