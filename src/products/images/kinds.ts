import type { KindDoc } from '../../plan/kind.ts'

export const imageStepKinds: readonly KindDoc[] = [
  {
    kind: 'images.pull',
    title: 'Pull the UCP or DTR images onto a host',
    when: 'A host needs a version of UCP or DTR that it does not run yet: before an installation, before a node or replica joins, and for every version on an upgrade path.',
    does: "Pulls the UCP or DTR installer image, and all images that it needs, on all hosts in parallel. If the playbook's `repository` names your own registry, the images are pulled from there and given the vendor's tags.",
    care: 'Causes no downtime, and runs before any service is stopped. Existing images are not pulled again.',
    sources: [
      'https://github.com/docker/docs/commits/main/reference/ucp/3.2/cli/images.md',
      'https://github.com/docker/docs/commits/main/reference/dtr/2.7/cli/images.md',
      'https://github.com/Mirantis/launchpad/blob/1ae2ea4057b1280fa00754a228cb539bc165687e/pkg/product/mke/phase/pull_mke_images.go',
    ],
  },
  {
    kind: 'images.load',
    title: 'Load the UCP or DTR images onto a host from the offline bundle',
    when: 'Replaces `images.pull` if the playbook has an offline bundle (`bundle`).',
    does: 'Uploads the image archive from the offline bundle to the host, verifies its checksum and loads it with `docker load`. Then checks that no required image is missing. An interrupted upload is resumed.',
    care: 'Causes no downtime. Needs space under /var for the archive plus twice its unpacked size (RB0232).',
    sources: [
      'https://github.com/docker/docs/blob/04d6c618a3d22d0a7ee86fea0718711f532d2349/ee/ucp/admin/install/install-offline.md',
      'https://github.com/docker/docs/blob/2f2e541380e4535ba6dd8153af25a8ad5ecb3782/ee/dtr/admin/install/install-offline.md',
    ],
  },
  {
    kind: 'images.ready',
    title: 'Wait until all hosts have their images',
    when: 'Before Docker Engine upgrades, if several hosts must get images first.',
    does: 'Delays the first Docker Engine upgrade until all hosts have the container images that they need. This step only waits and runs no command.',
    care: 'Costs nothing.',
  },
]
