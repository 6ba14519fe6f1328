import type { KindPage } from '../../plan/kind.ts'

export const storageStepKinds: readonly KindPage[] = [
  {
    kind: 'storage.client',
    title: 'Install an NFS client on a host',
    when: 'The storage is NFS; on every replica host.',
    does: 'Installs nfs-common or nfs-utils, whichever the system uses.',
    care: 'Interrupts nobody.',
    sources: ['https://github.com/docker/docs/commits/main/ee/dtr/admin/configure/external-storage/nfs.md'],
  },
  {
    kind: 'storage.mark',
    title: "Write a host's marker into the shared storage",
    when: 'Hosts can reach the storage without the registry: NFS, a path, or S3 with a curl that can sign.',
    does: 'Writes a small file that names the cluster and the host.',
    care: 'Interrupts nobody. The markers stay; they take a few bytes.',
  },
  {
    kind: 'storage.prove',
    title: "Check every replica's marker from a host",
    when: 'After all markers are written.',
    does: 'Reads all marker files from each replica host. If the hosts do not all see the same storage, the run stops before the first replica exists.',
    care: 'Interrupts nobody and changes nothing.',
  },
]
