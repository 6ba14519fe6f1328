/** The data types of a plan. They depend on no other part of runbook and on no specific software such as Docker. */

import type { ContinuationOf } from './continuation.ts'
import type { ControllerRequest } from './controllerRequest.ts'
import type { ItemLoop } from './itemLoop.ts'
import type { KindName } from './names.gen.ts'
import type { Touches } from './sideEffects.ts'
import type { Prompt, Wait } from './waitingOps.ts'

export type HostName = string
/** A stable, readable id such as 'web.join@web-2'. Never derived from the step's position. */
export type StepId = string
export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json }
/** A sha256 digest in lower-case hex. */
export type Digest = string

/** A query of one fact on one host. `args` holds parameters such as a path or a port, and may contain `{secret}` references. */
export interface FactRef {
  readonly fact: string
  readonly host: HostName
  readonly args?: Json
}

/** A query of a host's state with its expected result. The check passes if the actual result contains everything in `is`. */
export interface Check extends FactRef {
  readonly is: Json
}

/** A check that must pass before a step starts. The step waits `withinSeconds` for it; by default it fails at once. */
export interface Precondition extends Check {
  readonly withinSeconds?: number
}

/**
 * A string in a plan, either literal or resolved just before use. Resolved values are never stored.
 * - `secret`: a reference such as `env:NAME`, resolved on the machine that runs runbook.
 * - `fact`: read from a host. `pick` is a dotted path into the answer. `default` replaces an empty, false or missing value.
 * - `file`: the content of a file next to the playbook, pinned by its digest.
 * - `join`: the concatenation of its parts.
 * - `json`, `encoded`: a value that contains a secret, converted to a quoted JSON string or to another encoding.
 * - `run`: 'id' is this run's id, and 'first' is the id of the original run that this run continues (by default its own id).
 *   'operator' is the user who started the run, and 'answer' is the user's answer to the step's prompt, as JSON.
 */
export type Value =
  | string
  | { readonly secret: string }
  | { readonly fact: FactRef; readonly pick: string; readonly default?: Value }
  | { readonly file: string; readonly sha256: Digest }
  | { readonly join: readonly Value[] }
  | { readonly json: Value }
  | { readonly encoded: Value; readonly as: 'url' | 'base64' | 'shell' }
  | { readonly run: 'id' | 'first' | 'operator' | 'answer' }

/** A command as a list of arguments, never a shell line. Secrets are allowed in `stdin` and `env`, but not in `argv`. */
export interface Command {
  readonly argv: readonly Value[]
  readonly stdin?: Value
  readonly env?: { readonly [name: string]: Value }
  /** The data that the command deletes, worded to complete "The plan deletes …". Setting this marks the step as irreversible. */
  readonly deletes?: string
}

/** A location outside the cluster for large files, such as backups. */
export type StoreAddress = {
  /** Encrypts backups with `age` before upload. If `recipients` is empty, they are encrypted for the private key `identity`. */
  readonly age?: { readonly recipients: readonly string[]; readonly identity: { readonly secret: string } }
} & (
  | { readonly directory: string }
  | { readonly host: HostName; readonly path: string }
  | {
      readonly s3: {
        /** The URL of the S3 service, without the bucket name. */
        readonly endpoint: string
        readonly region: string
        readonly bucket: string
        /** The prefix of all S3 object names. Unless empty, it ends with a slash. */
        readonly prefix: string
        readonly accessKey: { readonly secret: string }
        readonly secretKey: { readonly secret: string }
        readonly sessionToken?: { readonly secret: string }
        /** The CA certificate with which to verify the S3 server's TLS certificate. */
        readonly ca?: { readonly file: string; readonly sha256: Digest }
      }
    }
)

/**
 * The criteria for a valid backup archive. Each regular expression in `entries` must match a file name (tar), a key (json) or a
 * line (text). An 'images' archive must also have all layers of every tag. For 'bytes', only the digest is checked.
 */
export interface ArchiveCriteria {
  readonly form: 'tar' | 'json' | 'text' | 'images' | 'bytes'
  readonly entries: readonly string[]
  readonly atLeast: number
  readonly passphrase?: { readonly secret: string }
}

/** The part of a backup archive to extract: a file or folder, or one image repository together with its blobs. */
export type ArchiveSelection = { readonly path: string } | { readonly repository: string }

/**
 * Streams large files between a host and a backup store, through the machine that runs runbook.
 * - keep: uploads the host's file under the name `as`, and records its size and digest.
 * - capture: uploads a command's output in the same way, without using disk space on the host. Nothing is stored if the command
 *   fails. Also records the command's warning codes, and N if its last line on standard error is `count N`.
 * - fetch: downloads a file to the host's path `to`, verifies it, and decrypts it with `passphrase`.
 * - prove: reads the stored files back to verify them, then writes the checksum list `manifest`, which marks the backup complete.
 */
export type Transfer = {
  readonly store: StoreAddress
  readonly on?: HostName
  /** How long a `capture` command may go without printing anything. Requests to a host or an S3 bucket have separate timeouts. */
  readonly timeoutSeconds: number
  /** Aborts an upload after this long without progress. A heartbeat line from a `capture` command counts as progress. */
  readonly stallSeconds?: number
} & (
  | { readonly keep: string; readonly as: string }
  | { readonly capture: Command; readonly as: string }
  | {
      readonly fetch: string
      readonly to: string
      readonly mode: string
      readonly sha256: Digest
      readonly passphrase?: { readonly secret: string }
      /** If set, only this part of the tar archive is sent to the host. */
      readonly pick?: ArchiveSelection
      /** True to reuse the copy that an earlier operation has downloaded, provided that the copy is complete. */
      readonly reuses?: true
    }
  | {
      readonly prove: readonly { readonly name: string; readonly proof: ArchiveCriteria }[]
      readonly manifest: string
    }
)

/** Streams a large or binary local file to a host. Later operations must verify its digest and move it into place. */
export interface FileUpload {
  readonly send: string
  readonly sha256: Digest
  readonly bytes: number
  readonly to: string
  readonly mode: string
  readonly on?: HostName
  readonly timeoutSeconds: number
  /** True to resume an interrupted upload. This is safe only if no other file is ever uploaded to the same path. */
  readonly continues?: true
}

/**
 * Copies the file `relay` from the host `on`, either to the local download folder or to the step's host.
 * A copy to a host is written to the temporary file `to.part`. A later operation must verify it and move it to `to.path`.
 * The digest is written to `<to.part>.sha256`. If `to.path` is already up to date, the word `there` replaces the digest.
 */
export interface FileRelay {
  readonly relay: Value
  readonly on?: HostName
  readonly to: 'downloads' | { readonly path: string; readonly part: string }
  /** The copy times out if a host sends nothing for this long. */
  readonly timeoutSeconds: number
}

export interface ImageRegistry {
  /** The URL at which clients reach the registry. The TLS certificate of every replica must be valid for it. */
  readonly url: string
  /** The registry's replicas as 'address:port', tried in order until one accepts the connection. If empty, `url` is used. */
  readonly members: readonly string[]
  /** The CA certificate in PEM format. Defaults to the CAs that the local machine trusts. */
  readonly ca?: Value
  readonly login?: { readonly username: string; readonly password: { readonly secret: string } }
  readonly token?: { readonly secret: string }
  /** Name of a local Docker credential helper to use instead of `login`. It is called again when its credentials expire. */
  readonly helper?: string
  /** URL path of a vendor API that lists and creates repositories. By default, the registry's standard catalog is read. */
  readonly repositories?: string
}

/**
 * Copies all repositories and tags from one registry to another, through the machine that runs runbook. Idempotent, and deletes
 * nothing. Fails if an image cannot be copied or its digest changes. If a tag points to different images in the two registries,
 * the image that was pushed last wins. The copy fails if that order is unknown.
 */
export interface ImageCopy {
  readonly copy: ImageRegistry
  readonly into: ImageRegistry
  /** Untagged images to copy as well, each named by repository and digest. */
  readonly also: readonly string[]
  /** Repositories, or single tags of a repository, that are not copied. */
  readonly except: readonly string[]
  /** Limits the copy to these repositories. An asterisk in a name is a wildcard. */
  readonly only?: readonly string[]
  /** Rules such as 'old=new' that rename repositories. The first match wins, and unmatched repositories are skipped. */
  readonly map?: readonly string[]
  /** True when copying back to the old registry. `map` then applies in reverse, and patterns match the old registry's names. */
  readonly reverse?: true
  /** True if clients may already be pushing to the target registry. The tags that they push there are kept. */
  readonly keepNewer?: true
  /** True if clients will switch to the target registry's host name, instead of the target taking over the source's name. */
  readonly changesName?: true
  /** Resolves conflicts that runbook cannot decide: for these tags, such as 'team/app:1.0', the old (or new) registry wins. */
  readonly preferOld?: readonly string[]
  readonly preferNew?: readonly string[]
  /** Repositories that may be copied although they are private in the source registry and public in the target registry. */
  readonly allowPublic?: readonly string[]
  /** A further CA certificate in PEM format, for a bucket to which either registry redirects. */
  readonly storageCa?: string
  /** Repeats the copy until the source registry has received nothing new for this long. */
  readonly quietSeconds?: number
  /** Marks the final image copy of a migration, which starts only once the source registry refuses pushes. */
  readonly last?: true
  /** The host name that labels the image copy in progress output. The copy itself runs on the machine that runs runbook. */
  readonly on?: HostName
  readonly timeoutSeconds: number
}

/**
 * One operation of a step, such as running a command or writing a file. Its less obvious fields:
 * - `on`: the host to run on, if not the step's own, such as a load balancer.
 * - `failsOn`: a regular expression for output lines that mean failure despite exit code 0.
 * - `outdatedCode`: the exit code for stale input. The values taken from hosts are then read again, and the command is retried.
 * - `isSentOnce`: marks an HTTP request that is not safe to repeat. The exit code says whether it may have taken effect.
 * - `oldMode`: if set, `mode` applies only to a new file, and an existing file keeps its mode.
 *   Exception: with 'narrow', a file that is open to all users becomes accessible to its owner only.
 * - `replaces`: the file that a temporary file will replace after validation. Plans show the diff for that file.
 */
export type Op =
  | {
      readonly exec: Command
      readonly on?: HostName
      readonly timeoutSeconds: number
      readonly failsOn?: string
      readonly outdatedCode?: number
      readonly isSentOnce?: true
    }
  | {
      readonly write: string
      readonly content: Value
      readonly mode: string
      readonly oldMode?: 'keep' | 'narrow'
      readonly on?: HostName
      readonly replaces?: string
    }
  | Transfer
  | FileUpload
  | FileRelay
  | ImageCopy
  | ControllerRequest<Value, Command>
  | Wait<Check>
  | Prompt<Check, Value, Json>

export interface Change {
  readonly goal: readonly Check[]
  readonly run: readonly Op[]
  /** How long to wait for the host to reach the desired state (`goal`) after the operations (`run`) have finished. */
  readonly withinSeconds: number
}

export type CleanupPart = 'rescue' | 'always'

export type Risk = 'none' | 'interrupts' | 'irreversible'

export interface RetryGroup {
  readonly group: string
  readonly retries: number
  readonly retryDelaySeconds?: number
}

/**
 * One step of a plan.
 * If the preconditions (`requires`) hold, the operations (`run`) bring about the desired state (`goal`).
 * `during` describes the temporary state while the step runs.
 */
export interface Step extends Change {
  readonly id: StepId
  /** The type of step, such as 'web.join'. Used to look up its help text and its durations in earlier runs. */
  readonly kind: KindName
  readonly title: string
  /** Notes that the plan shows below the step's title. They describe changes that the title and the file diffs do not show. */
  readonly notes?: readonly string[]
  /** The heading under which the step is shown. Headings appear in order of first use. */
  readonly section: string
  readonly host: HostName
  readonly needs: readonly StepId[]
  readonly requires: readonly Precondition[]
  readonly during: readonly Check[]
  /** Side effects to assume when predicting later steps, such as that a cluster member is down after this step. */
  readonly afterwards?: readonly Check[]
  readonly risk: Risk
  /**
   * The services that the step takes down, such as 'the web servers, one at a time'. Omit this if the kind's help text names
   * them.
   */
  readonly interrupts?: readonly string[]
  /** The services that go down when this step is rolled back, such as a service that the step has created. */
  readonly undoInterrupts?: readonly string[]
  /** Extra lines to show below the title when this step is rolled back. */
  readonly undoNotes?: readonly string[]
  /** The effects of this step that remain after a rollback, worded to complete "A rollback does not undo …". */
  readonly notUndone?: readonly string[]
  /** True if the step verifies its own change, as a deployment does. If that verification fails, runbook suggests a rollback. */
  readonly undoAdvised?: true
  /** True if runbook marked the step as irreversible because it deletes data. Such a step does not require a backup first. */
  readonly inferredRisk?: true
  /** Secrets to mask in the step's output. The step does not use them, but runs commands in a container that has them. */
  readonly mayPrint?: readonly string[]
  /** The step's side effects. By default, a user-defined step may change anything, and a built-in step changes only its own files. */
  readonly touches?: Touches
  /** What to do if we cannot tell whether an earlier attempt succeeded: repeat the step, or ask the user. */
  readonly inDoubt: 'repeat' | 'ask'
  readonly retries?: number
  /** The pause before each retry. Defaults to 5 seconds. */
  readonly retryDelaySeconds?: number
  /** The enclosing step groups that have `retries`, outermost first. If this step fails, its group is retried on this host. */
  readonly retryGroups?: readonly RetryGroup[]
  /** A named lock: steps with the same lane never run at the same time, for example because they use the same installer. */
  readonly lane?: string
  /** Steps on the same host that may run concurrently with this one. Only one of two such steps needs to list the other. */
  readonly beside?: readonly StepId[]
  readonly takes: { readonly p50Seconds: number; readonly p90Seconds: number }
  readonly undo?: Change
  /**
   * Checks that may start to pass by themselves after earlier steps on `hosts`. For example, a load balancer re-enables a
   * restarted server. The plan then shows this step as "only if still needed", and the step waits for these checks before it
   * acts. `atOnce` and `Fact.isSettled` skip that wait.
   */
  readonly mayFollow?: {
    readonly checks: readonly Check[]
    readonly hosts: readonly HostName[]
    readonly atOnce?: true
  }
  /** Side effects that decide whether later steps run, such as the marker files that trigger `onChange` handlers. */
  readonly leaves?: readonly Check[]
  /** Skip conditions: the step is skipped if all of these checks pass. For example, a host with nothing to change is not drained. */
  readonly onlyFor?: readonly Check[]
  /** Earlier steps that produce a value from the playbook's `facts:` section that this step needs. */
  readonly knownAfter?: readonly StepId[]
  /** Number of hosts in the group that may fail without stopping the other hosts. Defaults to 0. */
  readonly mayFail?: { readonly group: string; readonly hosts: number }
  /** The groups whose `rescue` or `always` steps apply to this step. Those cleanup steps do not list their own group. */
  readonly within?: readonly string[]
  /** Set for a step under `rescue` or `always` of a group. `continues` is set if the run goes on after the rescue. */
  readonly cleanup?: { readonly group: string; readonly part: CleanupPart; readonly continues?: true }
  readonly loop?: ItemLoop<FactRef, Check>
  /**
   * True for a step that was generated for one item of a loop. Never stored. Once a loop is expanded, its original step becomes a
   * no-op that keeps the original in `template`.
   */
  readonly isItem?: true
  readonly template?: Step
  /** True if runbook cannot check whether the step is needed, so the step runs on every apply. */
  readonly opaque?: true
  /** A `when` condition that could not be evaluated during planning, and the host query (`ask`) that it depends on. */
  readonly given?: { readonly condition: string; readonly ask: FactRef }
  /** True for a step that does nothing but wait for its dependencies, so that many later steps can depend on it alone. */
  readonly barrier?: true
}

/** A host that may vote in a quorum, with one check for whether it is a member and one for whether it is up. */
export interface Voter {
  readonly name: string
  readonly member: Check
  readonly up: Check
  /** A check that passes if the member's state is unknown, although the queried host replied. */
  readonly untold?: Check
}

/** A group that works while enough of its members are up. */
export interface Quorum {
  readonly name: string
  /** Number of members that must be up. Defaults to more than half of them. */
  readonly needs?: number
  readonly voters: readonly Voter[]
  /** Unreachable hosts from the playbook that are not in the cluster. They are kept so that we can look up their node ids. */
  readonly outsiders?: readonly Voter[]
  /** The user's reason for allowing a step to break this quorum. Without a reason, such a step is refused. */
  readonly mayBreak?: string
}

export interface Host {
  readonly name: HostName
  readonly address: string
  readonly port: number
  readonly user: string
  readonly roles: readonly string[]
  readonly site?: string
  /** The name of another playbook host to use as SSH jump host. */
  readonly jump?: HostName
  readonly identityFile?: string
  readonly password?: { readonly secret: string }
  /** How commands get root privileges: without sudo, by passwordless sudo, or by sudo with this password. */
  readonly sudo: 'no' | 'nopasswd' | { readonly secret: string }
}

export interface Plan {
  readonly format: 'runbook.plan/1'
  readonly name: string
  readonly inventory?: string
  readonly from: { readonly playbook: Digest; readonly facts: Digest }
  readonly hosts: { readonly [name: HostName]: Host }
  readonly quorums: readonly Quorum[]
  /** The steps in dependency order. The order is deterministic. */
  readonly steps: readonly Step[]
  /** Hosts that a run locks although no step names them. */
  readonly alsoLocks?: readonly HostName[]
  /** The hosts that the plan leaves out, and the steps that are skipped as a result. */
  readonly without?: {
    readonly hosts: readonly HostName[]
    readonly left: readonly { readonly step: StepId; readonly title: string; readonly why: string }[]
  }
  /** The selection made with `--only`. Unselected hosts are listed in `without`. */
  readonly only?: PlanSelection
  readonly continues?: Continuation
  /** True if the playbook's steps are a task to carry out, not a desired state. Pending steps then do not count as drift. */
  readonly procedure?: true
  /** The values of the inputs that the playbook declares. */
  readonly inputs?: { readonly [name: string]: string | number | boolean }
}

export type Continuation = ContinuationOf<StepId, Json>

/** The part of a playbook that `--only` selects. */
export interface PlanSelection {
  /** The arguments of `--only`, sorted: hosts, roles and step names. */
  readonly chosen: readonly string[]
  readonly hosts: readonly HostName[]
  /** The `onChange` steps outside the selection that the selected steps can trigger. */
  readonly follow: readonly ChangeHandler[]
  /** The steps, step groups, products and hosts that are excluded by `--tags`, `--skip-tags` or `--limit`, by name. */
  readonly leftOut?: { readonly steps: readonly string[]; readonly hosts: readonly HostName[] }
}

/** An `onChange` step, such as a restart. `owed` is the name of the folder on the host that marks the step as pending. */
export interface ChangeHandler {
  readonly owed: string
  readonly name: string
  readonly host: HostName
  /** If the step is already pending, the id of the earlier run that triggered it. */
  readonly since?: string
}
