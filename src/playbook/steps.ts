import type { CleanupPart, HostName, Json, Risk } from '../plan/step.ts'
import type { HttpAction } from './generated/schema.gen.ts'
import type { LocalFile } from './localFile.ts'
import type { Path } from './placed.ts'
import type { ExpectedEvidence } from '../plan/questions.ts'

/** A string that may still contain `${{ … }}` expressions. */
export type Interpolated = string

/** A scalar or a list of scalars, as passed to a template. */
export type PlainValue = string | number | boolean | readonly (string | number | boolean)[]

/** A user-defined step with its hosts and files resolved. Expressions and `when` are not yet evaluated. */
export interface StepSpec {
  readonly name: string
  /** Runs this step before the named built-in step or component (such as 'ucp'). By default, custom steps run last. */
  readonly before?: string
  readonly after?: string
  readonly hosts: readonly HostName[]
  /** For a step that runs on just one host (`once`): all the hosts that could have been chosen. */
  readonly onceAmong?: readonly HostName[]
  /** The step runs only if this condition, written in the Common Expression Language (CEL), is true. */
  readonly when?: string
  /** A list, a map or an expression that yields one. The step is repeated for each entry. */
  readonly forEach?: Json
  readonly maxItems?: number
  readonly continueAfterRescue?: true
  readonly risk?: Risk
  /** Names of earlier steps. This step runs only if at least one of the named steps changed something. */
  readonly onChange?: readonly string[]
  /** True if this step's `onChange` was copied from an enclosing group, instead of being written on the step. */
  readonly followsGroup?: true
  /** True for the "Mark as done" step appended to a group with `onChange`. The group stays pending until this step has run. */
  readonly closesGroup?: true
  /** For a group of steps: named values that later steps can read through the group's `register` name. */
  readonly outputs?: { readonly [name: string]: Json }
  /** Name under which later steps in the same file can read the output of this step or group. */
  readonly register?: string
  /** How to take each host out of the load balancer while it is changed. `true` means the playbook's own load balancer. */
  readonly drain?: DrainSpec | boolean
  readonly drainSeconds?: number
  /** Number or percentage of the group's hosts that may fail before the run stops. */
  readonly mayFail?: number | string
  /** If true, all hosts finish a step of this group before any host starts the next. With 'never', hosts go at their own pace. */
  readonly lockstep?: true | 'never'
  /** A condition that is evaluated for each host of a rolling change. Batches that contain a matching host run last. */
  readonly last?: string
  readonly retries?: number
  readonly retryDelaySeconds?: number
  readonly confirm?: Interpolated
  /** Tags written on this step. The step also inherits the tags of its enclosing groups, which are not listed here. */
  readonly tags?: readonly string[]
  /** The step's position under `rescue` or `always` of its group. Absent for a step under `steps`. */
  readonly cleanup?: { readonly part: CleanupPart; readonly index: number }
  /** The step's actions. A valid step has exactly one, and a group has none. */
  readonly actions: readonly ActionSpec[]
  /** Actions that are written as a single expression, such as `package: ${{ vars.list }}`. */
  readonly whole?: readonly WholeAction[]
  /** Child steps, if this step is a group: its `steps`, `rescue` and `always`. Children run on the group's hosts or a subset of them. */
  readonly steps?: readonly StepSpec[]
  /** The step file that this group includes, with its parameters. */
  readonly uses?: {
    /** File path relative to the playbook. */
    readonly file: string
    /** Parameters with their defaults. Null marks a required parameter. */
    readonly vars: { readonly [name: string]: Json }
    readonly with: { readonly [name: string]: Json }
    /** True if the step file inherits the including file's variables. Values under `with` take precedence. */
    readonly inherits?: true
    /** Prefix for the names under the step file's `facts:`, such as 'disk-check:', which keeps each include's names unique. */
    readonly factPrefix: string
  }
  /** Batch size of a rolling change: how many hosts (a number or a percentage) run the group's steps at a time. */
  readonly atOnce?: number | string
}

/** Describes how to drain a host: through an HAProxy backend, or with custom commands. */
export interface DrainSpec {
  /** Hosts that run the load balancer. */
  readonly on: readonly HostName[]
  readonly haproxy?: string
  readonly out?: CommandLine
  readonly back?: CommandLine
}

export interface WholeAction {
  readonly kind: ActionSpec['kind']
  readonly keys: Interpolated
}

export type ActionSpec =
  | CommandSpec
  | FileSpec
  | TemplateSpec
  | LineSpec
  | BlockSpec
  | ReplaceSpec
  | PermissionsSpec
  | FirewallSpec
  | DownloadSpec
  | CopyFileSpec
  | FetchSpec
  | SystemSpec
  | CronSpec
  | GitSpec
  | PackageSourceSpec
  | PackageSpec
  | ServiceSpec
  | UserSpec
  | GroupSpec
  | MountSpec
  | SysctlSpec
  | RebootSpec
  | HttpSpec
  | WaitForSpec
  | PauseSpec
  | ManualSpec
  | AssertSpec
  | ShowSpec

/** A command given either as an argument list or as a shell script. */
export interface CommandLine {
  readonly argv?: readonly Interpolated[]
  readonly shell?: Interpolated
}

/** A read-only command whose output is available to expressions. */
export interface FactSpec extends CommandLine {
  /** If set, only this host runs the fact's command, and all hosts share the result. */
  readonly host?: HostName
  /** Fallback value used if the command fails. */
  readonly default?: Json
  readonly format: 'text' | 'lines' | 'json'
  /** True if the output is secret. A secret is read just before use and never stored in a plan. */
  readonly secret?: true
  /** Step, step group or component (such as 'ucp') that must be finished before this command can run. */
  readonly after?: string
  /** Where this entry is defined, for error messages. Absent for an entry in the playbook's own `facts:` section. */
  readonly path?: Path
  /** The prefix that makes the name unique if it comes from an included step file, such as 'disk-check:'. */
  readonly prefix?: string
  /** Set if the value combines the outputs of several commands: the steps of a group, or the iterations of a loop. */
  readonly madeOf?: 'outputs' | 'items'
}

/** A read-only command that tests a condition. It passes by printing `output` if that is set, or by exiting with code 0. */
export interface CheckCommandSpec extends CommandLine {
  readonly output?: Interpolated
}

export interface CommandSpec extends CommandLine {
  readonly kind: 'command'
  readonly env?: Interpolated | { readonly [name: string]: Interpolated }
  readonly stdin?: Interpolated
  readonly goal?: CheckCommandSpec
  readonly creates?: Interpolated
  readonly unless?: CommandLine
  readonly undo?: CommandLine
  readonly timeoutSeconds: number
  /** User that runs the step's commands. Defaults to the SSH login user, or to root if sudo is enabled. */
  readonly user?: Interpolated
  /** Exit codes that count as success. Defaults to 0 only. */
  readonly exits?: readonly number[]
  /** Makes the command's output available to later steps under this name. */
  readonly register?: { readonly name: string; readonly secret?: boolean }
}

interface Validated {
  /** Command that checks the new file before it is installed. `${{ file }}` is the path of the temporary copy. */
  readonly validate?: CommandLine
}

interface FileAttributes {
  readonly path: Interpolated
  readonly mode?: Interpolated
  readonly owner?: Interpolated
  readonly group?: Interpolated
}

export interface FileSpec extends FileAttributes, Validated {
  readonly kind: 'file'
  readonly state: 'file' | 'directory' | 'link' | 'absent'
  readonly target?: Interpolated
  readonly content?: Interpolated
  readonly source?: LocalFile
  /** If the source file is an archive, the file or folder to extract from it. '.' extracts everything. */
  readonly extract?: Interpolated
  /** Names of the files to keep in the folder on the host. All other files in that folder are deleted. */
  readonly keep?: readonly string[]
  /** True for an executable file in a copied folder. If the file does not exist on the host yet, it gets mode 0755. */
  readonly isExecutable?: true
  /** The local files that `source` could refer to, if its path contains `${{ … }}` expressions. */
  readonly sourceOf?: { readonly name: Interpolated; readonly files: readonly LocalFile[] }
}

export interface Template {
  readonly source: LocalFile
  /** Template text. Empty if the file could not be read. */
  readonly text: string
}

export interface TemplateSpec extends Template, FileAttributes, Validated {
  readonly kind: 'template'
  /** All template files that could match the `source` path. Only set if that path contains `${{ … }}` expressions. */
  readonly candidates?: readonly Template[]
  readonly variables: { readonly [name: string]: PlainValue }
}

/** Settings shared by all step types that edit an existing file. */
export interface EditSpec extends FileAttributes, Validated {}

interface PlacedText extends EditSpec {
  readonly section?: Interpolated
  /** Regular expression. New text is inserted after the last line that matches. */
  readonly insertAfter?: Interpolated
  readonly insertBefore?: Interpolated
  /** Where to insert the text if `insertAfter` or `insertBefore` matches no line. Defaults to the end of the file. */
  readonly insertAt?: 'start' | 'end'
  readonly state: 'present' | 'absent'
  readonly create: boolean
}

export interface LineSpec extends PlacedText {
  readonly kind: 'line'
  readonly line?: Interpolated
  /** Pattern for existing lines that the new line replaces. */
  readonly match?: Interpolated
  readonly occurrence?: 'all' | 'first' | 'last'
}

export interface BlockSpec extends PlacedText {
  readonly kind: 'block'
  readonly content?: Interpolated
  /** Template for the comment lines that enclose the managed block. `{mark}` becomes `markerBegin` or `markerEnd`. */
  readonly marker?: Interpolated
  readonly markerBegin: Interpolated
  readonly markerEnd: Interpolated
}

export interface ReplaceSpec extends EditSpec {
  readonly kind: 'replace'
  readonly match: Interpolated
  readonly with: Interpolated
  /** Restricts replacements to the part of the file after the match of this regular expression. */
  readonly after?: Interpolated
  readonly before?: Interpolated
}

export interface PermissionsSpec extends FileAttributes {
  readonly kind: 'permissions'
  readonly directoryMode?: Interpolated
  readonly recursive: boolean
  readonly create: boolean
}

export interface FirewallSpec {
  readonly kind: 'firewall'
  /** Firewall ports or port ranges, such as 443 or '8000-8100', optionally followed by a slash and 'tcp' or 'udp'. */
  readonly ports: readonly (number | Interpolated)[]
  readonly from?: Interpolated
  readonly state: 'open' | 'absent'
  readonly backend?: 'ufw' | 'firewalld' | 'nftables'
  readonly zone?: Interpolated
  readonly enable: boolean
}

export interface DownloadSpec extends FileAttributes {
  readonly kind: 'download'
  readonly url: Interpolated
  readonly sha256?: Interpolated
  /** File or folder to extract from the downloaded archive. '.' extracts everything. */
  readonly extract?: Interpolated
}

export interface CopyFileSpec extends FileAttributes {
  readonly kind: 'copy'
  /** The host from which the file at `source` is copied. */
  readonly from: Interpolated
  readonly source: Interpolated
}

export interface FetchSpec {
  readonly kind: 'fetch'
  readonly source: Interpolated
}

/** System settings that are applied immediately and persist across reboots. */
export interface SystemSpec {
  readonly kind: 'system'
  readonly hostname?: Interpolated
  readonly timezone?: Interpolated
  readonly locale?: Interpolated
  readonly modules?: readonly Interpolated[]
}

export interface CronSpec {
  readonly kind: 'cron'
  /** Name of the cron file. */
  readonly name: Interpolated
  readonly state: 'present' | 'absent'
  readonly schedule?: Interpolated
  readonly command?: Interpolated
  readonly user: Interpolated
}

export interface GitSpec {
  readonly kind: 'git'
  readonly url: Interpolated
  readonly path: Interpolated
  /** Commit or tag to check out. If absent, the checkout follows a branch. */
  readonly version?: Interpolated
  readonly branch?: Interpolated
  readonly owner?: Interpolated
}

export interface PackageSourceSpec {
  readonly kind: 'packageSource'
  readonly name: Interpolated
  readonly state: 'present' | 'absent'
  readonly url?: Interpolated
  /** Release names of an apt repository, such as 'bookworm'. */
  readonly suites?: readonly Interpolated[]
  readonly components?: readonly Interpolated[]
  readonly architectures?: readonly Interpolated[]
  readonly key?: LocalFile
  /** URL from which the host downloads the package repository's signing key. */
  readonly keyUrl?: Interpolated
  readonly keySha256?: Interpolated
  /** Path of the package repository's signing key, if that key is already on the host. */
  readonly signedBy?: Interpolated
  readonly unsigned?: boolean
}

export interface PackageSpec {
  readonly kind: 'package'
  /** Package names such as 'chrony', or 'chrony=4.3-2' to pin a version. */
  readonly names: readonly Interpolated[]
  readonly state: 'present' | 'latest' | 'absent'
  /** Packages to remove when the new ones are installed. */
  readonly replaces?: readonly Interpolated[]
  /** Lets apt install recommended packages too. */
  readonly recommends?: boolean
  /** Upgrades all packages, or only those with security fixes. Used instead of `names`. */
  readonly upgrade?: 'all' | 'security'
}

export interface ServiceSpec {
  readonly kind: 'service'
  readonly name: Interpolated
  /** Desired state. 'restarted' and 'reloaded' imply that the service is running. */
  readonly state: 'running' | 'stopped' | 'restarted' | 'reloaded' | 'completed'
  readonly enabled?: boolean
  /** The time limit of a one-shot unit. */
  readonly timeoutSeconds?: number
}

export interface UserSpec {
  readonly kind: 'user'
  readonly name: Interpolated
  readonly state: 'present' | 'absent'
  readonly uid?: number | Interpolated
  /** Supplementary groups. Memberships that runbook did not add are kept. */
  readonly groups?: readonly Interpolated[]
  readonly shell?: Interpolated
  readonly home?: Interpolated
  readonly system: boolean
  /** Primary group. */
  readonly group?: Interpolated
  readonly comment?: Interpolated
  /** Lines of authorized_keys. Keys that runbook did not add are kept. */
  readonly authorizedKeys?: readonly Interpolated[]
  /** Hash of the user account's password, supplied as a secret. */
  readonly password?: Interpolated
}

export interface GroupSpec {
  readonly kind: 'group'
  readonly name: Interpolated
  readonly state: 'present' | 'absent'
  readonly gid?: number | Interpolated
  readonly system: boolean
}

export interface MountSpec {
  readonly kind: 'mount'
  readonly path: Interpolated
  readonly state: 'mounted' | 'absent'
  readonly source?: Interpolated
  readonly type?: Interpolated
  readonly options: Interpolated
}

export interface SysctlSpec {
  readonly kind: 'sysctl'
  readonly name: Interpolated
  readonly value: number | Interpolated
}

export interface RebootSpec {
  readonly kind: 'reboot'
  /** Maximum time to wait for the host to come back after the reboot. */
  readonly withinSeconds: number
}

export interface HttpSpec extends Exclude<HttpAction, string>, Pick<CommandSpec, 'register'> {
  readonly kind: 'http'
  readonly method: NonNullable<Exclude<HttpAction, string>['method']>
  readonly timeoutSeconds: number
}

/** Waits for a port, an HTTP response or a command. Exactly one of the three is set. */
export interface WaitForSpec {
  readonly kind: 'waitFor'
  readonly port?: number | Interpolated
  /** Address to probe the port on. Defaults to the host itself. */
  readonly address?: Interpolated
  readonly http?: { readonly url: Interpolated; readonly status: number; readonly insecure: boolean }
  readonly command?: CheckCommandSpec
  readonly withinSeconds: number
}

export interface PauseSpec {
  readonly kind: 'pause'
  readonly message?: Interpolated
  readonly seconds?: Interpolated | number
  /** True to ask for confirmation in every run. By default, the user is asked only if a later step has something to change. */
  readonly always: boolean
  /** True to remember a "yes" answer on the host, so that the user is not asked again until the message changes. */
  readonly remember?: boolean
}

export interface ManualSpec extends Pick<CommandSpec, 'register'> {
  readonly kind: 'manual'
  readonly prompt: Interpolated
  readonly expect?: ExpectedEvidence
}

export interface AssertSpec {
  readonly kind: 'assert'
  readonly that: string
  readonly message?: Interpolated
}

export interface ShowSpec {
  readonly kind: 'show'
  readonly message: Interpolated
}
