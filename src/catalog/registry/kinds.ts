import type { KindPage } from '../../plan/kind.ts'

export const registryStepKinds: readonly KindPage[] = [
  {
    kind: 'registry.mount',
    title: 'Mount the NFS export that stores the images',
    when: 'The storage is NFS; on every host of the registry.',
    does: 'Mounts the NFS export on /srv/docker-registry, now and at every boot.',
    care: 'Interrupts nobody.',
  },
  {
    kind: 'registry.install',
    title: 'Install the registry on a host',
    when: "Debian's package docker-registry is missing there; or the image, where the playbook names one (`registry.image`).",
    does: "Installs the newest registry package of the version in the playbook, without starting it before it is configured. For a container, pulls the image with Docker's own login unless it is present, and checks which registry version it contains.",
    care: 'Interrupts nobody.',
  },
  {
    kind: 'registry.member',
    title: 'Configure, upgrade or start the registry on one host',
    when: 'Its configuration, certificate, users, version or mount are not as in the playbook, it does not run, it does not see what the others store, the balancers send it no clients, or its last restart did not finish.',
    does: "Creates the registry's user and group if needed, and checks that the storage is writable. Takes the host out of the load balancers, writes the configuration, upgrades the package or remounts the NFS export if needed, and restarts the registry. Switches between package and container if the playbook asks for it. Then pushes a test image (`runbook/check`) through this host, and pulls the test image of the previous host. Only then is the host put back into the load balancers, with its new port if that changed.",
    care: 'One member at a time: first those that serve nobody, and a working one only while another member serves. Open transfers get 120 seconds to end. A configuration that does not work stops the run at the first member, also when it is resumed; the others serve on as before.',
  },
  {
    kind: 'registry.close',
    title: 'Make the registry read-only on one host',
    when: 'Before garbage is collected (`runbook collect`).',
    does: 'Takes the host out of the load balancer, restarts its registry in read-only mode, and puts it back.',
    care: 'Pulls go on. Pushes get 405 until the collection is over; if it is interrupted, `status` says so (RB1051).',
  },
  {
    kind: 'registry.collect',
    title: 'Delete image layers that no image references',
    when: 'All members refuse pushes.',
    does: "Runs the registry's own garbage collector once, on one host.",
    care: 'Takes minutes in a folder and up to hours in an object store. It may be repeated when it was interrupted. Tags and images stay; layers of pushes that had not ended are deleted, and those clients push again.',
    sources: ['https://distribution.github.io/distribution/about/garbage-collection/'],
  },
  {
    kind: 'registry.remove',
    title: 'Remove the registry from a host permanently',
    when: '`runbook reset`, on every member of an open registry; `runbook apply FILE --prune`, on a host of the playbook that is no member any more.',
    does: 'Stops and disables the registry, and deletes the files that runbook wrote: configuration, users, certificate, key and systemd unit.',
    care: 'After a reset clients can neither push nor pull. Images stay, on shared storage and on the disks of the hosts; so do packages and mounts. `runbook apply` brings the registry back with them.',
  },
  {
    kind: 'registry.trust',
    title: "Make Docker Engine trust the open registry's certificate under DTR's host name",
    when: '`runbook migrate FILE --to NEW --cutover`, on every host with an engine, unless one authority signed both certificates.',
    does: "Adds the open registry's CA certificate to /etc/docker/certs.d, next to DTR's CA certificate.",
    care: 'Interrupts nobody. Clients that the playbook does not name have to trust it, too.',
  },
  {
    kind: 'registry.copy',
    title: 'Copy all images from one registry to another',
    when: '`runbook migrate`: once while both take pushes, and once more when the first one refuses them.',
    does: 'Lists every repository and tag in the source registry, and copies the manifests and layers that the target lacks. The data passes through this machine, and every digest is verified.',
    care: 'Deletes nothing. It may be repeated: what is there stays. Fails if one image could not be copied.',
    sources: ['https://distribution.github.io/distribution/spec/api/'],
  },
]
