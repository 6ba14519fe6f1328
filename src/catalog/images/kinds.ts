import type { KindPage } from '../../plan/kind.ts'

export const imageStepKinds: readonly KindPage[] = [
  {
    kind: 'images.pull',
    title: 'Pull the images of a product to a host',
    when: 'A host will run a version of UCP or DTR that it does not run yet: before an installation, before a node or replica joins, and for every version on the way of an upgrade.',
    does: 'Pulls the bootstrapper and then every image that it lists, eight at a time, on all hosts side by side. Where `repository` names a registry of your own, they come from there and get the names that the product uses. Afterwards the product is told to pull nothing itself.',
    care: 'Causes no downtime, and runs before any service is stopped. Existing images are not pulled again.',
    sources: [
      'https://github.com/docker/docs/commits/main/reference/ucp/3.2/cli/images.md',
      'https://github.com/docker/docs/commits/main/reference/dtr/2.7/cli/images.md',
      'https://github.com/Mirantis/launchpad/blob/1ae2ea4057b1280fa00754a228cb539bc165687e/pkg/product/mke/phase/pull_mke_images.go',
    ],
  },
  {
    kind: 'images.load',
    title: 'Load the images of a product on a host',
    when: 'Replaces `images.pull` if the playbook has an offline bundle (`bundle`).',
    does: 'Sends the archive of the bundle to the host, checks its digest there, loads it with `docker load`, and deletes it. Then checks that every image that the installer lists is present. Runs on all hosts in parallel. An interrupted transfer is resumed.',
    care: 'Causes no downtime. Needs space under /var for the archive plus twice its unpacked size (RB0232).',
    sources: [
      'https://github.com/docker/docs/blob/04d6c618a3d22d0a7ee86fea0718711f532d2349/ee/ucp/admin/install/install-offline.md',
      'https://github.com/docker/docs/blob/2f2e541380e4535ba6dd8153af25a8ad5ecb3782/ee/dtr/admin/install/install-offline.md',
    ],
  },
  {
    kind: 'images.ready',
    title: 'All images are there',
    when: 'Engines are upgraded, and several hosts get images before.',
    does: 'Runs no command. It delays the first engine upgrade until all hosts have their images.',
    care: 'Costs nothing.',
  },
]
