import { pickExtraFlags } from '../ucp/commands.ts'
import type { UcpSpec } from '../../playbook/topology.ts'
import type { Release } from './release.ts'

/** The vendor's commands for listing and fetching UCP and DTR images, with their documentation and supported versions. */
export const commands = [
  {
    name: 'ucp images',
    form: 'docker container run --rm --security-opt label=disable --volume /var/run/docker.sock:/var/run/docker.sock IMAGE images --list [--swarm-only]',
    source:
      'docker/docs reference/ucp/3.2/cli/images.md; Mirantis/launchpad, which has no name for the container either',
    versions: '3.0 and later 3.x; --swarm-only as the playbook has it for install',
  },
  {
    name: 'dtr images',
    form: 'docker run --rm IMAGE images',
    source: 'docker/docs reference/dtr/2.7/cli/images.md, Mirantis/launchpad',
    versions: '2.5 to 2.10',
  },
] as const

/** Returns the installer command that lists a release's images. The container gets no name, so that it cannot clash with a running installer. */
export function buildListImagesCommand(
  { product, image }: Release,
  ucp: UcpSpec | undefined,
): readonly string[] {
  if (product === 'dtr') return ['docker', 'run', '--rm', image, 'images']
  const socket = '/var/run/docker.sock:/var/run/docker.sock'
  return [
    ...['docker', 'container', 'run', '--rm', '--security-opt', 'label=disable', '--volume', socket],
    ...[image, 'images', '--list', ...(ucp ? pickExtraFlags(ucp, ['--swarm-only']) : [])],
  ]
}
