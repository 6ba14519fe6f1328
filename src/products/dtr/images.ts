import { embedScript } from '../../embed/script.ts'
import { parseJson, requireStringArg, CURL_CANNOT_CONNECT } from '../../os/text.ts'
import { isObject } from '../../plan/check.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import type { Json } from '../../plan/step.ts'
import type { ReplicaSpec } from '../../playbook/topology.ts'
import { buildCurlLoginFromArgs } from './facts.ts'
import { adminQueryArgs, type DtrTopology } from './queries.ts'

export const checkImagesScript = embedScript('products/dtr/checkImages.sh')

/** Number of DTR repositories whose images are checked. Each check takes a second or two. */
const SAMPLED_REPOSITORIES = 3

export const imageIntegrityFact: Fact<{
  readonly images: { readonly [tag: string]: Json }
  readonly whole?: boolean
}> = {
  name: 'dtr.images',
  about:
    "Whether images of a few repositories are complete in the registry's storage, args {registry, port, username, password}: null if nothing listens, else {images: {'repository:tag': true | false}, whole}. whole: at least one image was checked, and all checked images are complete.",
  scope: 'cluster',
  probe: args => ({
    argv: [
      ...['sh', '-c', checkImagesScript, 'runbook-dtr-images'],
      ...[requireStringArg(args, 'registry'), requireStringArg(args, 'port'), String(SAMPLED_REPOSITORIES)],
    ],
    stdin: buildCurlLoginFromArgs(args),
  }),
  parse(exit) {
    if (exit.code === CURL_CANNOT_CONNECT) return null
    const lines = exit.stdout.split('\n').filter(line => line !== '')
    if (exit.code !== 0 || lines.pop() !== 'end') return undefined
    const parsed = parseJson(`{${lines.join(',')}}`)
    if (!isObject(parsed)) return undefined
    return { images: parsed, whole: lines.length > 0 && !Object.values(parsed).includes(false) }
  },
}

export function imageIntegrityQuery(dtrTopology: DtrTopology, replica: ReplicaSpec) {
  const registry = new URL(dtrTopology.dtr.externalUrl).host
  return factQuery(imageIntegrityFact, replica.host, { ...adminQueryArgs(dtrTopology, replica), registry })
}
