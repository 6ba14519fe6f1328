import { scriptCommand } from '../../os/scriptCall.ts'
import { getProperty, isProgramMissing, parseJson, stringOrEmpty } from '../../os/text.ts'
import { type Fact, factQuery, type TypedQuery } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import { buildJsonBody } from '../docker/api.ts'
import type { Texts } from './compose/spec.ts'
import type { DeclaredStack } from './declared.ts'
import { imagesScript } from './scripts.ts'

type Lookups = {
  /** True if there are no `problems`. */
  readonly found: boolean
  readonly digests: Texts
  /** For each image whose digest could not be looked up, the error message. */
  readonly problems: Texts
}

type ImagesArgs = { readonly images: readonly string[]; readonly logins: StackSpec['logins'] }

/**
 * Maximum number of parallel `curl` processes for each registry login. Each process looks up a batch of images one after another.
 */
const MAX_BATCHES = 8
/**
 * Maximum number of images per query. Each lookup may take 20 seconds, so five lookups per `curl` process still fit into the
 * query's timeout when the registry does not respond.
 */
const MAX_SHARED_IMAGES = 5 * MAX_BATCHES

export function getRegistryName(image: string): string {
  return /^([^/]*[.:][^/]*|localhost)\//.exec(image)?.[1] ?? 'docker.io'
}

export const imagesFact: Fact<Lookups> = {
  name: 'stack.images',
  subject: () => "the registries that serve the stack's images",
  about:
    "Resolves image tags to their current digests through a manager's Docker Engine, args {images, logins}: null without Docker, or {found, digests, problems}. An image that exists only on the manager, because it was built or loaded there, has neither a digest nor a problem.",
  scope: 'cluster',
  volatile: true,
  timeoutSeconds: 120,
  probe(args) {
    const { images, logins } = args as ImagesArgs
    const byLogin = Map.groupBy(images, image => String(Object.keys(logins).indexOf(getRegistryName(image))))
    const pairs = [...byLogin].flatMap(([login, own]) =>
      [...Map.groupBy(own, image => String(own.indexOf(image) % MAX_BATCHES)).values()].flatMap(batch => [
        login,
        batch.join(' '),
      ]),
    )
    const env = Object.values(logins).map((login, i) => [`LOGIN_${i}`, buildJsonBody(login)] as const)
    return { ...scriptCommand(imagesScript, 'runbook-stack-images', pairs), env: Object.fromEntries(env) }
  },
  combineQueryArgs: allArgs => assignLookupsToSharedBatches(allArgs as readonly ImagesArgs[]),
  parse(exit, args, masked = text => text) {
    if (isProgramMissing(exit, 'docker')) return null
    const [digests, problems]: [Record<string, string>, Record<string, string>] = [{}, {}]
    const lines = exit.stdout.split('\n')
    for (const image of (args as ImagesArgs).images) {
      const answer = lines.find(line => line.startsWith(`${image} `))?.slice(image.length + 1)
      if (exit.code !== 0 || answer === undefined) return undefined
      const digest = /^\{"Descriptor":\{.*?"digest":"(\w+:[0-9a-f]+)"/.exec(answer)?.[1]
      const message = stringOrEmpty(getProperty(parseJson(answer), 'message')) || answer
      if (digest !== undefined) digests[image] = digest
      else if (answer !== 'local') problems[image] = masked(message).replace(/\s+/g, ' ').trim()
    }
    return { found: Object.keys(problems).length === 0, digests, problems }
  },
  reason: answer =>
    Object.entries(answer?.problems ?? {}).map(([image, why]) => `${image} cannot be looked up: ${why}`)[0],
}

/**
 * Combines the digest lookups of several stacks into shared queries. Stacks share a query only if they use the same registries
 * and logins, so that an unresponsive registry does not delay stacks that do not use it.
 */
function assignLookupsToSharedBatches(queries: readonly ImagesArgs[]): readonly ImagesArgs[] {
  const lastBatchBySource = new Map<string, { images: string[]; logins: ImagesArgs['logins'] }>()
  return queries.map(({ images, logins }) => {
    const registries = [...new Set(images.map(getRegistryName))].sort()
    const source = JSON.stringify([registries, logins])
    const sharedWithEarlierQueries = lastBatchBySource.get(source)
    const mergedImages = [...new Set([...(sharedWithEarlierQueries?.images ?? []), ...images])]
    if (sharedWithEarlierQueries && mergedImages.length <= MAX_SHARED_IMAGES) {
      sharedWithEarlierQueries.images = mergedImages
      return sharedWithEarlierQueries
    }
    const newBatch = { images: [...images], logins }
    lastBatchBySource.set(source, newBatch)
    return newBatch
  })
}

/** Returns the query that resolves a stack's image tags to digests, or undefined if no image needs to be resolved. */
export function imagesQuery(
  { logins, lacksSecrets }: StackSpec,
  { services }: DeclaredStack,
  manager: HostName,
): TypedQuery<Lookups> | undefined {
  const used = services.map(({ spec }) => spec.TaskTemplate.ContainerSpec.Image)
  const lacksPassword = (image: string) => lacksSecrets && Object.hasOwn(logins, getRegistryName(image))
  const images = [...new Set(used)].filter(image => !image.includes('@') && !lacksPassword(image)).sort()
  if (images.length === 0) return undefined
  return factQuery(imagesFact, manager, { images, logins: lacksSecrets ? {} : logins })
}
