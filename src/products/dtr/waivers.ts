/**
 * The checks on DTR that a user may waive if they fail although DTR works. No other check can be waived.
 * A waived check is not simply skipped: it is replaced by a weaker check that DTR's actual output can pass.
 */
import { getProperty, objectOrEmpty, requireStringArg } from '../../os/text.ts'
import { matchesSubset } from '../../plan/check.ts'
import { mapValues } from '../../plan/collections.ts'
import { factQuery, isFact } from '../../plan/fact.ts'
import type { KindName } from '../../plan/names.gen.ts'
import type { Check, Step } from '../../plan/step.ts'
import { pingFact, replicaFact } from './facts.ts'

export interface WaivableCheck {
  readonly name: string
  /** A message for the user. It says what is odd about DTR's output, and which parts of DTR are known to work. */
  readonly seen: string
  /**
   * True if the check can be waived only after the step's commands have succeeded. Set if the check is the step's whole purpose.
   */
  readonly needsCommandsDone?: true
  /** Returns the weaker checks to use in place of `check`, or undefined if this waiver does not apply to `check`. */
  readonly replace: (check: Check) => readonly Check[] | undefined
}

export const WAIVABLE_CHECKS: readonly WaivableCheck[] = [
  {
    name: 'dtr.reports',
    seen: "DTR's health reports are outdated or in an unknown format, but the replica answers /_ping and its database is connected",
    replace(check) {
      if (!isFact(check.fact, 'dtr.cluster', 'dtr.member')) return undefined
      const ping = factQuery(pingFact, check.host, { port: getProperty(check.args, 'port') ?? null })
      return [
        { ...ping, is: { healthy: true } },
        { ...check, args: { ...objectOrEmpty(check.args), waivesReports: true } },
      ]
    },
  },
  {
    name: 'dtr.version',
    seen: 'DTR is running, but its containers report no version, so runbook cannot compare it with the playbook',
    replace({ fact, host, args, is }) {
      const query = factQuery(replicaFact, host)
      const unlabelled = { running: true, version: '' }
      if (isFact(fact, 'dtr.reached'))
        return [{ ...query, is: { [requireStringArg(args, 'id')]: unlabelled } }]
      const replicas = isFact(fact, 'dtr.replica') ? objectOrEmpty(is) : {}
      const expectsVersion = Object.values(replicas).some(replica => getProperty(replica, 'version'))
      return expectsVersion ? [{ ...query, is: mapValues(replicas, () => unlabelled) }] : undefined
    },
  },
  {
    name: 'dtr.logins',
    seen: "Logins work, but DTR does not report that it uses UCP's load balancer for them, so they may depend on one manager",
    needsCommandsDone: true,
    replace(check) {
      const expectsBalancer =
        isFact(check.fact, 'dtr.logins') && matchesSubset({ elsewhere: false }, check.is)
      return expectsBalancer ? [{ ...check, is: { works: true } }] : undefined
    },
  },
]

const WAIVABLE_KINDS: readonly KindName[] = [
  'dtr.install',
  'dtr.join',
  'dtr.start',
  'dtr.whole',
  'dtr.reconfigure',
  'dtr.balanceLogins',
  'backup.dtr',
]

/** True if the user may waive checks of this step. A step that takes down a member of a quorum always keeps all its checks. */
export function isWaivableStep({ kind, during }: Step): boolean {
  return WAIVABLE_KINDS.includes(kind) && during.length === 0
}
