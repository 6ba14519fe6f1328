import { embedScript } from '../../embed/script.ts'
import { createScriptProbe, scriptCommand } from '../../os/scriptCall.ts'
import { requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact, type TypedQuery } from '../../plan/fact.ts'
import type { DtrTopology } from '../../products/dtr/queries.ts'

/**
 * Path of a file on DTR's hosts which records that clients have moved to the new registry.
 * runbook then refuses to copy from DTR again, since that could overwrite images that clients have pushed to the new registry.
 */
export const CUTOVER_MARKER_PATH = '/etc/runbook-dtr-moved'

/** The record of the last migration: whether clients moved to the new registry or back to DTR, and the new registry's URL. */
export type CutoverMarker = { readonly way: 'cutover' | 'back'; readonly target: string }

export function formatCutoverMarker({ way, target }: CutoverMarker): string {
  return `${way} ${target}\n`
}

export const cutoverMarkerFact: Fact<CutoverMarker> = {
  name: 'migrate.note',
  about: `The file ${CUTOVER_MARKER_PATH} that records a cutover: null, or {way, target}. way: 'cutover', or 'back' while clients return to DTR.`,
  scope: 'host',
  quick: true,
  probe: () => scriptCommand('[ ! -e "$1" ] || cat "$1"', 'runbook-migrate-note', [CUTOVER_MARKER_PATH]),
  parse({ code, stdout }) {
    if (code === 0 && stdout === '') return null
    const [, way, target] = /^(cutover|back) (.+)\n$/.exec(stdout) ?? []
    if (code !== 0 || target === undefined) return undefined
    return { way: way === 'back' ? 'back' : 'cutover', target }
  },
}

export const cutoverMarkerQuery = (host: string): TypedQuery<CutoverMarker> =>
  factQuery(cutoverMarkerFact, host)

const answeredByScript = embedScript('procedures/migrate/answeredBy.sh')

export type AnsweredBy = 'DTR' | 'another registry' | 'both' | 'nobody'

export const answeredByFact: Fact<{ readonly by: AnsweredBy }> = {
  name: 'migrate.answeredBy',
  about:
    "The registry that a host reaches under DTR's name, args {url}: {by: 'DTR', 'another registry', 'both' or 'nobody'}.",
  subject: (args, host) => `${requireStringArg(args, 'url')} as ${host} reaches it`,
  reason: (observed, host) =>
    `${host} gets its answer from ${observed?.by ?? 'nobody'}; change DNS or the load balancer, and allow for the TTL of the record`,
  scope: 'cluster',
  probe: createScriptProbe(answeredByScript, 'runbook-migrate-answered-by', ['url']),
  parse({ code, stdout }) {
    const answers = new Set(stdout.split('\n').filter(Boolean))
    if (code !== 0 || answers.size === 0) return undefined
    if (answers.has('nobody')) return { by: 'nobody' }
    if (answers.size > 1) return { by: 'both' }
    return { by: answers.has('DTR') ? 'DTR' : 'another registry' }
  },
}

export function registryBehindDtrNameQuery(
  { dtr }: DtrTopology,
  host: string,
): TypedQuery<{ readonly by: AnsweredBy }> {
  return factQuery(answeredByFact, host, { url: new URL(dtr.externalUrl).origin })
}
