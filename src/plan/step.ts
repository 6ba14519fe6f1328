/** The nouns of a plan. This folder imports nothing of ours and knows no product. */

export type HostName = string
/** 'web.join@web-2': stable, readable, never a position. */
export type StepId = string
export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json }
/** Lower-case hex sha256 of canonical bytes. */
export type Digest = string

/** One question put to one host. `args` narrows it (a path, a port) and may hold `{secret}` references. */
export interface FactRef {
  readonly fact: string
  readonly host: HostName
  readonly args?: Json
}

/** True when what was seen contains everything in `is` (see `matches`). */
export interface Check extends FactRef {
  readonly is: Json
}

/**
 * What must hold before a step is begun. `withinSeconds`: somebody's work that ends by itself may stand in its way, and gets so long; what
 * is seen then counts. Absent: it holds, or the plan does not fit any more.
 */
export interface Need extends Check {
  readonly withinSeconds?: number
}

/**
 * A string that may be known only at run time. References are bound just before use and never stored.
 * - `secret`: `env:NAME`, `file:PATH` and the like; resolved by the controller.
 * - `fact`: asked of a host just before use; `pick` is a dotted path into its answer.
 * - `file`: a file beside the playbook, pinned by the digest seen when the plan was made.
 * - `join`: its parts put together without a separator.
 * - `json`: the value as a JSON string literal, quotes included (to put a secret into a JSON body).
 * - `run`: the id of the run, for what it leaves on a host.
 */
export type Value =
  | string
  | { readonly secret: string }
  | { readonly fact: FactRef; readonly pick: string }
  | { readonly file: string; readonly sha256: Digest }
  | { readonly join: readonly Value[] }
  | { readonly json: Value }
  | { readonly run: 'id' }

/** Words, never a shell line: one function quotes them. A secret may stand in `stdin` or `env`, never in `argv`. */
export interface Command {
  readonly argv: readonly Value[]
  readonly stdin?: Value
  readonly env?: { readonly [name: string]: Value }
}

/** Where large files are kept outside of the cluster. Data, so that a plan says where things go. */
export type StoreAddress = {
  /** Each file is encrypted to all of `recipients` (age) before it leaves the controller; `identity` opens it again. */
  readonly age?: { readonly recipients: readonly string[]; readonly identity: { readonly secret: string } }
} & (
  | { readonly directory: string }
  /** A folder of a host of the playbook. */
  | { readonly host: HostName; readonly path: string }
  | {
      readonly s3: {
        /** 'https://s3.eu-central-1.amazonaws.com', without the bucket. */
        readonly endpoint: string
        readonly region: string
        readonly bucket: string
        /** Before each name; '' or it ends with '/'. */
        readonly prefix: string
        readonly accessKey: { readonly secret: string }
        readonly secretKey: { readonly secret: string }
      }
    }
)

/**
 * What an archive must be to count as one: each of `entries` is the source of a regular expression that some name in it matches. 'images': a tar
 * of a registry's folder, in which every tag has its image with all its layers.
 */
export interface Proof {
  readonly form: 'tar' | 'json' | 'images'
  readonly entries: readonly string[]
  readonly atLeast: number
  /** The file is a message encrypted with this passphrase (OpenPGP, symmetric); the archive is inside. */
  readonly passphrase?: { readonly secret: string }
}

/**
 * Large files between a host and a store, streamed through the controller, never whole in its memory.
 * - keep: the file at this path of the host goes to the store under the name `as`, with a record of its size and digest beside it.
 * - fetch: the file of this name comes to the host's path `to`, once its digest is the one of its record; `passphrase` opens it on the way.
 * - prove: what is kept under these names is read back whole and is what it should be; then `manifest` says so, the digest of each, in
 *   the form of sha256sum. What has no manifest is not complete. Nothing on any host is touched.
 */
export type Transfer = {
  readonly store: StoreAddress
  readonly on?: HostName
  readonly timeoutSeconds: number
} & (
  | { readonly keep: string; readonly as: string }
  | {
      readonly fetch: string
      readonly to: string
      readonly mode: string
      readonly sha256: Digest
      readonly passphrase?: { readonly secret: string }
    }
  | {
      readonly prove: readonly { readonly name: string; readonly proof: Proof }[]
      readonly manifest: string
    }
)

/**
 * A file beside the playbook that is too large for a message, or no text, streamed to this path of the host. What follows has to look at what
 * came, by its digest, and put it in its place.
 */
export interface FileUpload {
  readonly send: string
  readonly sha256: Digest
  readonly bytes: number
  readonly to: string
  readonly mode: string
  readonly on?: HostName
  readonly timeoutSeconds: number
  /** Nothing but this very file is ever put at `to`: what lies there is its beginning, left by an attempt that broke off, and only the rest is sent. */
  readonly continues?: true
}

/** A registry of images, as this machine reaches it. */
export interface ImageRegistry {
  /** As clients name it: 'https://registry.example.com'. Its certificate has to be for this name, whichever member answers. */
  readonly url: string
  /** Where its members answer, 'address:port'. Another one is tried where one takes no connection. */
  readonly members: readonly string[]
  /** PEM of who signs its certificate. Absent: as this machine trusts. */
  readonly ca?: Value
  readonly login?: { readonly username: string; readonly password: { readonly secret: string } }
  /**
   * Path of an API of its own that lists its repositories, and is told of a new one before anybody can push to it. Absent: the catalog of the
   * distribution API.
   */
  readonly repositories?: string
}

/**
 * Images of one registry are brought into another, streamed through the controller: every repository and tag, and whatever they name. What is
 * there already stays, so it may be repeated. Nothing is deleted. It fails where an image could not be copied, or has another digest afterwards.
 */
export interface ImageCopy {
  readonly copy: ImageRegistry
  readonly into: ImageRegistry
  /** Images that have no tag and are wanted, 'team/app@sha256:…'. */
  readonly also: readonly string[]
  /** What is not copied: 'team/app' or 'team/app:1.0'. */
  readonly except: readonly string[]
  /** It begins only when every member of the first registry that answers refuses pushes: so nothing comes after it. */
  readonly last?: true
  /** The host that it is told of. It is done from the controller, and touches none. */
  readonly on?: HostName
  readonly timeoutSeconds: number
}

/**
 * The only ways to touch the world. `on` names another host than the step's own (a balancer drained around a change).
 * `failsOn` is the source of a regular expression: a line of output that matches it is a failure even when the exit
 * code is 0 (vendor tools do that). `answer` is a JSON schema; the answer false stops the step. `replaces` names the file whose place a
 * written one takes later in the step, once it was tested: plans show what changes there.
 */
export type Op =
  | {
      readonly exec: Command
      readonly on?: HostName
      readonly timeoutSeconds: number
      readonly failsOn?: string
    }
  | {
      readonly write: string
      readonly content: Value
      readonly mode: string
      readonly on?: HostName
      readonly replaces?: string
    }
  | Transfer
  | FileUpload
  | ImageCopy
  | { readonly await: readonly Check[]; readonly withinSeconds: number }
  | { readonly ask: string; readonly answer: Json }

/** What shall hold afterwards, and how it is brought about. */
export interface Change {
  readonly goal: readonly Check[]
  readonly run: readonly Op[]
  /** How long the goal may take to show after `run` has ended. */
  readonly withinSeconds: number
}

export type Risk = 'none' | 'interrupts' | 'irreversible'

/** The changes that a step may make on its host. Plans use them to predict later steps. Empty: the step changes nothing. */
export interface Touches {
  /** The step brings the paths of its goal into the state that the goal describes. */
  readonly goalPaths?: true
  /** Other files and folders that it may change, with everything in them. */
  readonly paths?: readonly string[]
  /** Facts whose answers it may change, for all arguments. */
  readonly facts?: readonly string[]
  /** Names of packages or accounts. Any check that mentions one may change. */
  readonly names?: readonly string[]
  /** It may bring files, packages and accounts that the plan cannot list. */
  readonly addsUnknown?: true
  /** It starts or stops programs, which open ports and write their own files anywhere but in the folders of `spare`. */
  readonly programs?: { readonly spare: readonly string[] }
  /** It runs commands of the playbook, which may change whatever their text names. */
  readonly commands?: true
}

/** A Hoare triple as data: where `requires` holds, `run` makes `goal` hold; meanwhile `during` holds. */
export interface Step extends Change {
  readonly id: StepId
  /** 'web.join': its page in `explain`, its history of durations. */
  readonly kind: string
  readonly title: string
  /** Heading it is shown under, in order of first appearance. */
  readonly section: string
  readonly host: HostName
  readonly needs: readonly StepId[]
  readonly requires: readonly Need[]
  readonly during: readonly Check[]
  readonly risk: Risk
  /** The step is irreversible because of what it deletes, and the playbook does not say so. No backup of a product covers that data. */
  readonly inferredRisk?: true
  /** Absent: a step of the playbook may change anything, and a step of a product keeps to its own files. */
  readonly touches?: Touches
  /** May `run` be repeated when nobody knows how far it got? */
  readonly inDoubt: 'repeat' | 'ask'
  /** How often `run` is begun again after it has failed. Absent: never. */
  readonly retries?: number
  /** At most one step that names the same lane runs at a time (the product's own bootstrapper lock, for example). */
  readonly lane?: string
  /** Steps of the same host that may be at work meanwhile. Absent: a host has one step at a time. It need not stand in both. */
  readonly beside?: readonly StepId[]
  /** Typical and slow seconds, for the estimate. */
  readonly takes: { readonly p50Seconds: number; readonly p90Seconds: number }
  /** Absent: nothing undoes it. */
  readonly undo?: Change
  /**
   * Parts of the goal that may come true by themselves when an earlier step has to do with one of these hosts: a balancer sends again
   * to a server that is back, a node whose engine starts is a member again. Where nothing else of the goal is missing the plan says
   * that the step is needed only if they have not. Set only where what was seen speaks for it.
   */
  readonly mayFollow?: { readonly checks: readonly Check[]; readonly hosts: readonly HostName[] }
  /** What is true when it has run, besides its goal, and was not before: that a later step is owed. Absent: nothing. */
  readonly leaves?: readonly Check[]
  /** It is needed only while one of these does not hold: a host leaves its balancer only for a step that runs. Absent: as its goal says. */
  readonly onlyFor?: readonly Check[]
  /** Something that it uses is known only when these have run: the playbook's own question has no answer before. Absent: all is known. */
  readonly knownAfter?: readonly StepId[]
  /** So many hosts may fail within this group before everything stops: the others go on. Absent: none may. */
  readonly mayFail?: { readonly group: string; readonly hosts: number }
  /** Nothing tells whether it is needed, so it runs every time. It has no goal then. */
  readonly opaque?: true
  /** Its host was not seen, and it is wanted only where this condition holds. `ask` is the question that tells a person. */
  readonly given?: { readonly condition: string; readonly ask: FactRef }
  /**
   * It does nothing and is done when all that it needs is: many steps that each wait for many others need it instead. Its host is never
   * asked for it.
   */
  readonly barrier?: true
}

/** One voter: whether it belongs to the group, and whether it is up. Unknown `member` counts as a member that is down. */
export interface Voter {
  readonly name: string
  readonly member: Check
  readonly up: Check
}

/** A group that works while more than half of its members are up. */
export interface Quorum {
  readonly name: string
  readonly voters: readonly Voter[]
  /** Somebody's reason why a step may leave it without its majority: such a step then runs alone. Absent: none may. */
  readonly mayBreak?: string
}

export interface Host {
  readonly name: HostName
  readonly address: string
  readonly port: number
  readonly user: string
  readonly roles: readonly string[]
  readonly site?: string
  /** Name of another host of the playbook to connect through. */
  readonly jump?: HostName
  readonly identityFile?: string
  readonly password?: { readonly secret: string }
  /** How commands become root's: not at all (the user may do it all), or by sudo, with a password when it asks for one. */
  readonly sudo: 'no' | 'nopasswd' | { readonly secret: string }
}

export interface Plan {
  readonly format: 'runbook.plan/1'
  readonly name: string
  readonly from: { readonly playbook: Digest; readonly facts: Digest }
  readonly hosts: { readonly [name: HostName]: Host }
  readonly quorums: readonly Quorum[]
  /** In an order that respects `needs`; the same input gives the same bytes. */
  readonly steps: readonly Step[]
  /** Hosts that it goes on without, and the steps that are left undone for it. */
  readonly without?: {
    readonly hosts: readonly HostName[]
    readonly left: readonly { readonly step: StepId; readonly title: string; readonly why: string }[]
  }
  /** What somebody chose of the playbook (`--only`). The other hosts are among those of `without`. */
  readonly only?: Only
}

/** A part of a playbook. */
export interface Only {
  /** As it was said, sorted: hosts, roles, names of steps. */
  readonly chosen: readonly string[]
  /** Where something may be done. */
  readonly hosts: readonly HostName[]
  /** Steps that are not chosen and follow a change on one of the hosts. */
  readonly follow: readonly Follower[]
}

/** A step that is due once something was changed, as its notes name it (`plan/owed.ts`). */
export interface Follower {
  readonly owed: string
  readonly name: string
  readonly host: HostName
  /** The run since which it is owed. */
  readonly since?: string
}
