import { embedScript } from '../../embed/script.ts'
import { requireStringArg } from '../../os/text.ts'
import { factQuery } from '../../plan/fact.ts'
import { quote } from '../../plan/quote.ts'
import type { Command, Json } from '../../plan/step.ts'
import type { ReplicaSpec } from '../../playbook/topology.ts'
import { type CopySource, createComparisonFact } from '../storage/copy.ts'
import type { DirectStorage } from '../storage/target.ts'
import { buildCurlLoginFromArgs } from './facts.ts'
import { adminQueryArgs, type DtrTopology } from './queries.ts'

const FIND_DTR_STORAGE = embedScript('products/dtr/findStorage.sh')

/**
 * Describes DTR's current image storage as the source of a copy to new storage.
 * @param queryArgs the arguments of a query built by `queryMovedImages`
 */
export function getDtrStorageToCopyImagesFrom(queryArgs: Json | undefined): CopySource {
  const [id, port] = [requireStringArg(queryArgs, 'id'), requireStringArg(queryArgs, 'port')]
  const findCurrentStorageScript = `id=${quote(id)} port=${quote(port)}\n${FIND_DTR_STORAGE}`
  return { product: 'dtr', findOld: findCurrentStorageScript, login: buildCurlLoginFromArgs(queryArgs) }
}

export const movedImagesFact = createComparisonFact(
  'dtr.moved',
  'target, id, port, username, password',
  getDtrStorageToCopyImagesFrom,
)

export function queryMovedImages(dtrTopology: DtrTopology, replica: ReplicaSpec, target: DirectStorage) {
  const args = { ...adminQueryArgs(dtrTopology, replica), id: replica.id, target: { ...target } }
  return factQuery(movedImagesFact, replica.host, args)
}

export const awaitRefusalScript = embedScript('products/dtr/awaitRefusal.sh')

export function buildAwaitPushRefusalCommand(dtrTopology: DtrTopology, replica: ReplicaSpec): Command {
  const { host } = new URL(dtrTopology.dtr.externalUrl)
  return {
    argv: ['sh', '-c', awaitRefusalScript, 'runbook-dtr-refusing', host, String(replica.httpsPort)],
    stdin: buildCurlLoginFromArgs(adminQueryArgs(dtrTopology, replica)),
  }
}
