import type { KindPage } from '../../plan/kind.ts'

export const acceptanceStepKinds: readonly KindPage[] = [
  {
    kind: 'acceptance.trust',
    title: "Make a client trust the registry's certificate",
    when: "The client's engine does not have the registry's certificate in /etc/docker/certs.d.",
    does: "Writes the CA certificate to /etc/docker/certs.d, taken from the playbook or from the registry's /ca.",
    care: 'Causes no downtime.',
  },
  {
    kind: 'acceptance.push',
    title: 'Push a test image, pull it through every replica',
    when: 'There is a licence, and at least one replica does not serve the test image intact.',
    does: 'Creates the repository, pushes one image under the name that clients use, so through the balancer, then pulls manifest and blobs by digest through every replica, all at the same time, and compares what the tag stands for.',
    care: 'Causes no downtime. Leaves a private repository, ADMIN/runbook-check, in the registry.',
  },
  {
    kind: 'acceptance.pull',
    title: 'Pull the test image through a new or returned replica',
    when: 'Another replica serves the test image intact, and this replica is new or was down.',
    does: 'Pulls manifest and blobs by digest through this replica until they are complete. The storage is shared, so nothing is pushed.',
    care: 'Only reads. If it fails, the replica does not see the storage of the others.',
  },
]
