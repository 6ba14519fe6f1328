import type { KindPage } from '../../plan/kind.ts'

export const registryStepKinds: readonly KindPage[] = [
  {
    kind: 'registry.mount',
    title: 'Mount the NFS export with the images',
    when: 'The storage is NFS; on every host of the registry.',
    does: 'Mounts it on /srv/docker-registry, now and at every start.',
    care: 'Interrupts nobody.',
  },
  {
    kind: 'registry.install',
    title: 'Install the registry on a host',
    when: "Debian's package docker-registry is missing there; or the image, where the playbook names one (`registry.image`).",
    does: "Installs the newest package of the version in the playbook; it does not start before it has its configuration. An image is pulled with the engine's own login, unless it is there, and the registry in it is asked for its version.",
    care: 'Interrupts nobody.',
  },
  {
    kind: 'registry.member',
    title: 'Configure, upgrade or start a member',
    when: 'Its configuration, certificate, users, version or mount are not as in the playbook, it does not run, it does not see what the others store, the balancers send it no clients, or its last restart did not finish.',
    does: "Makes the registry's user and group if their number is unknown there, and tries whether the storage takes a file. Takes the host out of the balancers, writes its files, upgrades the package or mounts the export anew if needed, and restarts it. A registry that was a package comes back in a container where the playbook names an image, and the other way round. Then it pushes a test image without layers through this member (`runbook/check`), and pulls that of the member before it. Only then the balancers learn its new port, if it has one, and send it clients.",
    care: 'One member at a time: first those that serve nobody, and a working one only while another member serves. Open transfers get 120 seconds to end. A configuration that does not work stops the run at the first member, also when it is resumed; the others serve on as before.',
  },
  {
    kind: 'registry.close',
    title: 'Have a member refuse pushes',
    when: 'Before garbage is collected (`runbook collect`).',
    does: 'Restarts the member read-only, out of the balancer meanwhile.',
    care: 'Pulls go on. Pushes get 405 until the collection is over; if it is interrupted, `status` says so (RB1051).',
  },
  {
    kind: 'registry.collect',
    title: 'Delete layers that no image names',
    when: 'All members refuse pushes.',
    does: "Runs the registry's own garbage collector once, on one host.",
    care: 'Takes minutes in a folder and up to hours in an object store. It may be repeated when it was interrupted. Tags and images stay; layers of pushes that had not ended are deleted, and those clients push again.',
    sources: ['https://distribution.github.io/distribution/about/garbage-collection/'],
  },
  {
    kind: 'registry.remove',
    title: 'Stop a member for good',
    when: '`runbook reset`, on every member of an open registry; `runbook apply FILE --prune`, on a host of the playbook that is no member any more.',
    does: 'Stops and disables the registry, and deletes the files that runbook wrote: its configuration, users, certificate, key and unit.',
    care: 'After a reset clients can neither push nor pull. Images stay, on shared storage and on the disks of the hosts; so do packages and mounts. `runbook apply` brings the registry back with them.',
  },
  {
    kind: 'registry.trust',
    title: "Make an engine trust the open registry under DTR's name",
    when: '`runbook migrate FILE --to NEW --cutover`, on every host with an engine, unless one authority signed both certificates.',
    does: 'Writes its authority beside that of DTR, into /etc/docker/certs.d.',
    care: 'Interrupts nobody. Clients that the playbook does not name have to trust it, too.',
  },
  {
    kind: 'registry.copy',
    title: 'Copy the images of a registry into another',
    when: '`runbook migrate`: once while both take pushes, and once more when the first one refuses them.',
    does: 'Lists every repository and tag, sends the manifests and layers that the other one misses through this machine, and compares every digest.',
    care: 'Deletes nothing. It may be repeated: what is there stays. Fails if one image could not be copied.',
    sources: ['https://distribution.github.io/distribution/spec/api/'],
  },
]
