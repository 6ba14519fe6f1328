import { embedScript } from '../../embed/script.ts'
import { parseKeyValueLines, getProperty, requireStringArg, CURL_CANNOT_CONNECT } from '../../os/text.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import type { ReplicaSpec } from '../../playbook/topology.ts'
import { buildCurlLoginFromArgs } from './facts.ts'
import { adminQueryArgs, type DtrTopology } from './queries.ts'

export const storeKeyScript = embedScript('products/dtr/storeKey.sh')

export const storeKeyFact: Fact<{ readonly key: string }> = {
  name: 'dtr.storekey',
  about:
    "Whether the registry uses the playbook's access key for its store, args {port, username, password, key}: null if nothing listens, else {key: same | other | none}; none: DTR does not report its key.",
  scope: 'cluster',
  probe: args => ({
    argv: ['sh', '-c', storeKeyScript, 'runbook-dtr-storekey', requireStringArg(args, 'port')],
    stdin: {
      join: [
        { secret: requireStringArg(getProperty(args, 'key'), 'secret') },
        '\n',
        buildCurlLoginFromArgs(args),
      ],
    },
  }),
  parse(exit) {
    if (exit.code === CURL_CANNOT_CONNECT) return null
    const fields = parseKeyValueLines(exit.stdout)
    return exit.code === 0 && fields.get('end') === '1' ? { key: fields.get('key') ?? 'none' } : undefined
  },
}

/** Builds the query that compares DTR's S3 access key with the playbook's; undefined if the playbook sets no key. */
export function s3AccessKeyQuery(dtrTopology: DtrTopology, replica: ReplicaSpec) {
  const { storage } = dtrTopology.topology
  if (storage.kind !== 's3' || !storage.accessKey) return undefined
  return factQuery(storeKeyFact, replica.host, {
    ...adminQueryArgs(dtrTopology, replica),
    key: { ...storage.accessKey },
  })
}
