import type { StoredFinding } from '../plan/finding.ts'

/**
 * Work that shares the host checks of `apply`, or has some of its own. A recovery counts as `recover`, and in addition
 * as the narrower kinds that describe it.
 */
export type BlockedCommand =
  | 'apply'
  | 'restore'
  | 'reset'
  | 'migrate'
  /** Any recovery that relies on the product, even without changing it. */
  | 'recover'
  /** A recovery that runs steps of the product. */
  | 'rebuild'
  /** A recovery that joins a manager. */
  | 'joinManager'
  /** A recovery of a DTR that is broken as a whole. Most of DTR's errors are its symptoms, so `recover` does not count. */
  | 'repairDtr'
  /** The repair of DTR after its storage was away. */
  | 'repairStorage'

/** The facts about a finding on which the program decides. No decision compares codes. */
export type Meaning =
  /** The data is not lost, but on hosts or in a storage that the playbook no longer names. */
  | 'dataElsewhere'
  /** `apply` ends the finding, without an edit. */
  | 'endsWithApply'
  /** The finding is about a volume that only the hosts know. */
  | 'undeclaredVolume'
  /** A fresh backup ends the finding. */
  | 'backupRequired'
  /** The swarm has too few managers to keep its quorum during a backup. */
  | 'backupCostsQuorum'
  /** Hosts report the earlier state for some seconds after a failure, so the finding may end by itself. */
  | 'mayBeStale'
  /** A restore takes back a release that was made after the backup. */
  | 'releaseLost'
  /** A group has an even number of members, or too many. `apply` refuses to create that, and keeps it where it runs. */
  | 'poorMemberCount'
  /** A product is too old for the engine's API. `apply` refuses to create that pair, and keeps it where it runs. */
  | 'tooOldForEngine'
  /** A repaired host gets an edit. */
  | 'editTaken'
  /** Another host has or may take the balancers' shared address. */
  | 'addressClaimed'
  /** DTR shows this for as long as UCP is missing. */
  | 'followsFromLostUcp'
  /** The node has the swarm or the UCP version of another installation. */
  | 'nodeOfOtherCluster'
  /** The members of a declared service do not have the identity that they should. */
  | 'notOneCluster'
  /** No node can take a service, so waiting for its tasks is in vain. */
  | 'noPlace'
  /** Only the restic repository can tell whether missing data is lost. */
  | 'setsNotFetched'
  /** `status` names the same cause as a problem of the host, and need not repeat it. */
  | 'shownAsProblem'
  /** Hosts are skipped or given up, which a repair says in its own words. */
  | 'hostsLeftOut'
  /** The host did not answer a query. */
  | 'unanswered'
  /** A reachable host has failed to answer a query twice. */
  | 'queryFailed'
  /** The plan's steps rest on queries that got no answer, so no view offers them. */
  | 'clusterUnseen'
  /** An expression failed with the values of one host, and may work on another. */
  | 'failsOnOneHost'
  /** The keys or values of a step's action are wrong. */
  | 'invalidAction'
  /** The finding rests on files, units or packages that simulated hosts do not know. */
  | 'realHostsOnly'
  /** A step is left out of this plan, and may be in another. */
  | 'skippedStep'
  /** A command runs in every apply. */
  | 'opaque'
  /** A check that the playbook itself makes has failed. */
  | 'ownCheck'
  /** A variable has to be given, with `--set` or in the playbook. */
  | 'valueMissing'
  /** A step stands for a task that an import could not convert. */
  | 'placeholder'

/** The help text that `runbook explain` prints for an error or warning code. */
export interface FindingDoc {
  readonly title: string
  readonly severity: StoredFinding['severity']
  /**
   * The work that the finding refuses as an error, and in whose plan it is shown otherwise. An error in the playbook needs
   * no list, since it refuses every command. Nor does an error that only the refused command itself reports.
   */
  readonly blocks?: readonly BlockedCommand[]
  /**
   * True for an error that must not keep anybody from looking after a cluster that runs. It refuses `validate`, `plan`, `apply`
   * and what `blocks` lists. All else does its work, and then reports the risk by its verdict or exit code.
   */
  readonly isRisk?: true
  readonly means?: Meaning
  /** Beside that error, this one is left out: it only follows from it, and its help would mislead. */
  readonly followsFrom?: `RB${number}`
  readonly why: string
  readonly fix: string
  /** True if a playbook may downgrade this error or warning to a note, by listing its code and a reason under `accept:`. */
  readonly acceptable?: true
  /** The key by which an entry under `accept:` may be limited, besides `host`. Each such finding must have `data`. */
  readonly acceptablePer?: 'volume' | 'query'
  /** References for the rule: public URLs, or titles of documents that have none. */
  readonly sources?: readonly string[]
}

/** Returns `why`, and for a risk what it refuses. */
export function describeFinding({ why, isRisk, blocks = [] }: FindingDoc): string {
  if (!isRisk) return why
  const exception = blocks.some(work => work !== 'apply') ? ', unless they would cause this harm' : ''
  return `${why} This error refuses \`apply\`. Backups, repairs and restores do their work${exception}, and then exit with 21; \`status\` says AT RISK.`
}

export type FindingDocs = { readonly [code: `RB${number}`]: FindingDoc }

/** Docs of what the products find on hosts. Each error must say what it blocks. */
export type HostFindingDocs = {
  readonly [code: `RB${number}`]: FindingDoc &
    ({ readonly severity: 'warning' | 'note' } | Required<Pick<FindingDoc, 'blocks'>>)
}
