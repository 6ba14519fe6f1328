import type { StoredFinding } from '../plan/finding.ts'

/**
 * The operations that an error found on a host can block. A recovery can match several of these values: for example, a recovery
 * that adds a swarm manager counts as 'recover', 'rebuild' and 'joinManager'.
 */
export type BlockedCommand =
  | 'apply'
  | 'restore'
  | 'reset'
  | 'migrate'
  /** Any recovery that relies on the faulty component (such as DTR), even without changing it. */
  | 'recover'
  /** A recovery that sets up the faulty component again, fully or in part. */
  | 'rebuild'
  /** A recovery that adds a manager to the swarm. */
  | 'joinManager'
  /**
   * The repair of a completely broken DTR.
   * This is separate from 'recover', because most DTR errors are symptoms of that failure and must not block its repair.
   */
  | 'repairDtr'
  /** The repair of DTR after an outage of its image storage. */
  | 'repairStorage'

/** Categories of errors and warnings. Code that treats an error specially tests its category, never its error code. */
export type Meaning =
  /** The data still exists, but on hosts or in a storage location that the playbook no longer lists. */
  | 'dataElsewhere'
  /** Running `runbook apply` fixes the problem, without any change to the playbook. */
  | 'endsWithApply'
  /** The problem concerns a volume that exists on the hosts, but is not declared in the playbook. */
  | 'undeclaredVolume'
  /** Making a new backup resolves the problem. */
  | 'backupRequired'
  /** The swarm has too few managers to keep its quorum during a backup. */
  | 'backupCostsQuorum'
  /** The problem may disappear by itself, because hosts keep reporting their old state for some seconds after a failure. */
  | 'mayBeStale'
  /** A restore would revert a stack deployment that was made after the backup. */
  | 'releaseLost'
  /**
   * A cluster has an even number of members, or too many. `runbook apply` refuses to create such a cluster, but tolerates an
   * existing one.
   */
  | 'poorMemberCount'
  /**
   * DTR or UCP is too old for the API of Docker Engine. `runbook apply` refuses to install such a combination, but tolerates one
   * that is already running.
   */
  | 'tooOldForEngine'
  /** A repair may also apply a playbook edit that has not been applied yet. */
  | 'editTaken'
  /** The plan ignores a playbook edit. A refused run shows this too, since its errors are not about the edited playbook. */
  | 'editIgnored'
  /** Another host uses, or could claim, the virtual IP address of the load balancers. */
  | 'addressClaimed'
  /** A DTR error that is expected while UCP is missing, such as a rejected login. */
  | 'followsFromLostUcp'
  /** The node belongs to another swarm, or runs a different UCP version than the playbook specifies. */
  | 'nodeOfOtherCluster'
  /** The members of a user-defined service (under `services:`) do not all belong to the expected cluster. */
  | 'notOneCluster'
  /** No swarm node can run a service, so there is no point in waiting for the service's tasks. */
  | 'noPlace'
  /** The hosts have no data. Only the list of restic backups can show whether this is a data loss or a first installation. */
  | 'setsNotFetched'
  /** `runbook status` already lists the same fault among the host's problems, so it omits this error. */
  | 'shownAsProblem'
  /** The plan excludes some hosts. `runbook repair` hides this message, because it reports those hosts itself. */
  | 'hostsLeftOut'
  /** The host did not answer a query. */
  | 'unanswered'
  /** A reachable host has failed to answer a query twice. */
  | 'queryFailed'
  /** The queries for the cluster's state got no answer. The planned steps are therefore unreliable, and are not shown. */
  | 'clusterUnseen'
  /** A playbook expression could not be evaluated for one host, but may work for other hosts. */
  | 'failsOnOneHost'
  /** A playbook step has missing or conflicting keys, or an invalid value. */
  | 'invalidAction'
  /** The problem is meaningful only on real hosts, because it concerns files, units or packages that simulated hosts lack. */
  | 'realHostsOnly'
  /** A step is skipped because its `before` or `after` key refers to a step that is not in this plan. */
  | 'skippedStep'
  /** A command has no check for whether it is needed, so it runs on every `runbook apply`. */
  | 'opaque'
  /** A check that the user wrote in the playbook has failed. */
  | 'ownCheck'
  /** A variable has no value. The user must supply one with `--set` or in the playbook. */
  | 'valueMissing'
  /** A step is a placeholder for an Ansible task that `runbook import` could not convert. */
  | 'placeholder'

/** The help text that `runbook explain` prints for an error or warning code. */
export interface FindingDoc {
  readonly title: string
  readonly severity: StoredFinding['severity']
  /**
   * The operations that this error blocks. For a warning or note, the operations whose plans show it.
   * Omit this for a mistake in the playbook, which blocks every command. Also omit it if a single command reports the error.
   */
  readonly blocks?: readonly BlockedCommand[]
  /**
   * True if the error describes a risky setup that must not prevent maintenance, such as a backup or a repair.
   * The error still blocks `runbook validate`, `plan`, `apply` and the operations in `blocks`.
   * All other commands run, and report the risk in their summary or exit code.
   */
  readonly isRisk?: true
  readonly means?: Meaning
  /** The code of an error that can cause this error. If both occur, this error is hidden, because its advice would mislead. */
  readonly followsFrom?: `RB${number}`
  readonly why: string
  readonly fix: string
  /** True if a playbook may downgrade this error or warning to a note, by listing its code and a reason under `accept:`. */
  readonly acceptable?: true
  /**
   * Lets a playbook's `accept:` list waive this error for a single volume or query, not just for a whole host.
   * The reported error must name the volume or query in its `data` field.
   */
  readonly acceptablePer?: 'volume' | 'query'
  /** References for the rule: public URLs, or titles of documents that have none. */
  readonly sources?: readonly string[]
}

/** Returns the explanation of an error code. For an error marked `isRisk`, appends which commands the error blocks. */
export function describeFinding({ why, isRisk, blocks = [] }: FindingDoc): string {
  if (!isRisk) return why
  const exception = blocks.some(work => work !== 'apply')
    ? ' (unless they would cause this harm themselves)'
    : ''
  return `${why} This error blocks \`apply\`. Backups, repairs and restores still run${exception}, but exit with code 21, and \`status\` reports AT RISK.`
}

export type FindingDocs = { readonly [code: `RB${number}`]: FindingDoc }

/** Help texts for problems that are detected on hosts. Each error must list the operations that it blocks. */
export type HostFindingDocs = {
  readonly [code: `RB${number}`]: FindingDoc &
    ({ readonly severity: 'warning' | 'note' } | Required<Pick<FindingDoc, 'blocks'>>)
}
