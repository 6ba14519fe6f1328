import { requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact, type TypedQuery } from '../../plan/fact.ts'
import type { DtrTopology } from './queries.ts'

/** Prints the image of every swarm service, including the digest if the service has one. Runs on a manager. */
export const serviceImagesScript = `ids=$(docker service ls --quiet) || exit
[ -z "$ids" ] || docker service inspect --format '{{.Spec.TaskTemplate.ContainerSpec.Image}}' $ids || exit
echo end`

/** Lists the images that swarm services refer to by digest. Such images may have no tag, so a list of tags would miss them. */
export const serviceImagesFact: Fact<readonly string[]> = {
  name: 'dtr.used',
  subject: (_, host) => `the services that ${host} manages`,
  about:
    "Images of a registry that services of the swarm name by digest, args {registry}: ['team/app@sha256:…'].",
  scope: 'cluster',
  probe: () => ({ argv: ['sh', '-c', serviceImagesScript, 'runbook-dtr-used'] }),
  parse(exit, args) {
    const lines = exit.stdout.split('\n').filter(line => line !== '')
    if (exit.code !== 0 || lines.pop() !== 'end') return undefined
    const registry = requireStringArg(args, 'registry')
    const registryPrefix = `${registry}/`
    const images = lines
      // An image name may spell out the default port, as in 'dtr.example.com:443/app', but `registry` never includes that port.
      .map(line => line.replace(`${registry}:443/`, registryPrefix))
      .filter(line => line.startsWith(registryPrefix))
      .flatMap(line => {
        const [, name, digest] =
          /^([^@]+?)(?::[^:/@]+)?@(sha256:[0-9a-f]{64})$/.exec(line.slice(registryPrefix.length)) ?? []
        return name === undefined || digest === undefined ? [] : [`${name}@${digest}`]
      })
    return [...new Set(images)].sort()
  },
}

export function queryImagesUsedBySwarmServices(
  { ucp, dtr }: DtrTopology,
  url = dtr.externalUrl,
): TypedQuery<readonly string[]> {
  return factQuery(serviceImagesFact, ucp.managers[0] ?? '', { registry: new URL(url).host })
}
