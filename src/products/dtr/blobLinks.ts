import { getProperty, parseJson, requireStringArg, CURL_CANNOT_CONNECT } from '../../os/text.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import type { Check } from '../../plan/step.ts'
import type { ReplicaSpec } from '../../playbook/topology.ts'
import { buildCurlLoginFromArgs } from './facts.ts'
import { adminQueryArgs, type DtrTopology } from './queries.ts'

const MIGRATION_JOBS_PATH = '/api/v0/jobs?action=metadatastoremigration&worker=any&running=any'

/** After an upgrade to 2.6, DTR migrates image metadata in the background. The next upgrade must wait for that job. */
export const blobLinksFact: Fact<{ readonly done: boolean }> = {
  name: 'dtr.bloblinks',
  about:
    'Whether the job metadatastoremigration of DTR 2.6 is done, args {port, username, password}: null if nothing listens, else {done}.',
  scope: 'cluster',
  probe: args => ({
    argv: [
      ...['curl', '-sS', '-k', '--fail', '--max-time', '10', '--config', '-'],
      `https://127.0.0.1:${requireStringArg(args, 'port')}${MIGRATION_JOBS_PATH}`,
    ],
    stdin: buildCurlLoginFromArgs(args),
  }),
  parse(exit) {
    if (exit.code === CURL_CANNOT_CONNECT) return null
    const jobs = exit.code === 0 ? getProperty(parseJson(exit.stdout), 'jobs') : undefined
    if (jobs === null) return { done: false }
    if (!Array.isArray(jobs)) return undefined
    return { done: jobs.some(job => getProperty(job as never, 'status') === 'done') }
  },
}

export function buildMetadataMigrationDoneCheck(dtrTopology: DtrTopology, replica: ReplicaSpec): Check {
  return {
    ...factQuery(blobLinksFact, replica.host, adminQueryArgs(dtrTopology, replica)),
    is: { done: true },
  }
}
