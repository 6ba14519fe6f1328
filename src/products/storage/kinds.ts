import type { KindDoc } from '../../plan/kind.ts'

export const storageStepKinds: readonly KindDoc[] = [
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
    title: 'Test the shared storage by writing a marker file from each host',
    when: 'Hosts can reach the storage without the registry: NFS, a path, or S3 with a curl that can sign.',
    does: 'Writes a small marker file with the names of the cluster and the host to the shared storage.',
    care: 'Interrupts nobody. The markers stay; they take a few bytes.',
  },
  {
    kind: 'storage.prove',
    title: "Check that each host sees the other hosts' marker files in the shared storage",
    when: 'After all markers are written.',
    does: 'Checks that all DTR hosts share one storage: each host must see the marker files that the others wrote. If one does not, the run stops before DTR is installed.',
    care: 'Interrupts nobody and changes nothing.',
  },
  {
    kind: 'storage.leave',
    title: 'Give a lost storage up',
    when: "The registry's storage fails, and the playbook names another.",
    does: 'Stops a member of the open-source registry, and detaches its mount. DTR is made read-only, switched to the new storage with its tags, and opened again.',
    care: 'Images that only the old storage has can no longer be pulled. Nothing in it is deleted.',
  },
]
