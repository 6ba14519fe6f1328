/** Decides the overall result of `runbook status` from the clients' point of view: are they served, and is their data there? */
import type {
  DataReport,
  DataItem,
  ClientEndpoint,
  ServiceReport,
  Verdict,
  Service,
} from '../compile/endpoint.ts'
import type { Facts } from '../plan/fact.ts'
import type { DataState, Diagnosis } from './diagnosis.ts'

/** Reports the health of an endpoint that clients use. For an endpoint that is down, also says what clients can no longer do. */
export function judgeEndpoint(
  endpoint: ClientEndpoint,
  facts: Facts,
  ending: Diagnosis['endingCertificates'] = [],
): ServiceReport {
  const { name, use: whatClientsDo, judge: assessHealth } = endpoint
  const observed = assessHealth(facts)
  const hasExpired = ending.some(({ item, hasEnded }) => hasEnded && item === endpoint.certificate?.item)
  const health: Service =
    hasExpired && observed.state !== 'down'
      ? { ...observed, state: 'down', detail: 'certificate has expired' }
      : observed
  const whatClientsCannotDo = health.state === 'down' ? (health.refused ?? whatClientsDo) : undefined
  const report = { name, hasClients: whatClientsDo !== undefined, ...health }
  return whatClientsCannotDo === undefined ? report : { ...report, refused: whatClientsCannotDo }
}

/**
 * Decides whether one kind of data, such as a volume, is reported as lost. The hosts cannot show whether missing data was lost or
 * never existed. So the data counts as lost only if a backup or a previously recorded loss confirms that (`losses`).
 */
export function judgeDataItem(dataItem: DataItem, facts: Facts, losses: readonly DataState[]): DataReport {
  const { name, inBackup, lostWith = [] } = dataItem
  const observedState = dataItem.judge(facts)
  const confirmedLosses = losses.filter(loss => loss.is === 'lost').filter(loss => !loss.isUnseen)
  const isInLostPart = confirmedLosses.some(loss => lostWith.includes(loss.part))
  const isAbsentAfterLoss = observedState === 'absent' && confirmedLosses.length > 0
  const isLost = isInLostPart || isAbsentAfterLoss
  return { name, inBackup, state: isLost ? 'lost' : observedState }
}

/**
 * Computes the overall result that `runbook status` prints on its first line, such as 'ok' or 'at risk'.
 * @param hosts 'well' if all hosts are fine, 'unwell' if some host needs attention, and 'silent' if no host answers
 */
export function reachVerdict(
  services: readonly ServiceReport[],
  data: readonly DataReport[],
  hosts: 'well' | 'unwell' | 'silent',
  hasFailedChecks = false,
): Verdict {
  const states = services.filter(({ hasClients }) => hasClients).map(({ state }) => state)
  if (data.some(({ state }) => state === 'lost')) return 'data lost'
  if (states.includes('down')) return 'down'
  if (states.includes('unknown') || hosts === 'silent') return 'cannot tell'
  if (hasFailedChecks && (hosts === 'well' || data.some(({ state }) => state === 'unknown')))
    return 'cannot tell'
  return hosts === 'well' ? 'ok' : 'at risk'
}
