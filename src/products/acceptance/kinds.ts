import type { KindDoc } from '../../plan/kind.ts'

export const acceptanceStepKinds: readonly KindDoc[] = [
  {
    kind: 'acceptance.trust',
    title: "Make a Docker client trust the registry's TLS certificate",
    when: "The client's engine does not have the registry's certificate in /etc/docker/certs.d.",
    does: "Writes the registry's CA certificate to /etc/docker/certs.d. The certificate comes from the playbook, or is downloaded from the registry's /ca endpoint.",
    care: 'Causes no downtime.',
  },
  {
    kind: 'acceptance.push',
    title: 'Push a test image, then pull it through every registry replica',
    when: 'DTR has a licence, and at least one replica does not serve the test image intact.',
    does: 'Creates a test repository and pushes one image through the load balancer. Then pulls the image by digest from every registry replica, and checks that the image tag has the same digest on all replicas.',
    care: 'Causes no downtime. Leaves a private repository, ADMIN/runbook-check, in the registry.',
  },
  {
    kind: 'acceptance.pull',
    title: 'Pull the test image through a registry replica that was added or restarted',
    when: 'Another replica serves the test image intact, and this replica is new or was down.',
    does: 'Pulls the test image by digest from one registry replica, and retries until the whole image arrives. No push is needed, because all replicas share one storage.',
    care: 'Changes nothing. A failure means that the replica does not see the same storage as the other replicas.',
  },
]
