import type { StackVolume } from './generated/schema.gen.ts'

type SecretReference = { readonly secret: string }
type ByName<Value> = { readonly [name: string]: Value }

/** A stack of swarm services, as the playbook declares it. */
export interface StackSpec {
  readonly name: string
  /** The Compose files, with their paths relative to the playbook. */
  readonly files: readonly { readonly path: string; readonly text: string }[]
  /** The env files and config files that the Compose files refer to, keyed by the path as it is written there. */
  readonly namedFiles: ByName<NamedFile>
  /** The paths in `namedFiles` that are `env_file`s. The Docker CLI reads these files on the manager that deploys the stack. */
  readonly envFiles: readonly string[]
  readonly variables: ByName<string>
  readonly secretVariables: ByName<SecretReference>
  /** The value of each swarm secret, keyed by the secret's name in the Compose files. */
  readonly secrets: ByName<SecretReference>
  /** Logins by the registry's name. */
  readonly logins: ByName<{ readonly username: string; readonly password: SecretReference }>
  readonly timeoutSeconds: number
  /**
   * For each service, a command (such as a database migration) to run before the service's tasks are replaced. A string is a
   * shell command, and a list holds arguments for the image's entrypoint.
   */
  readonly beforeRelease?: ByName<string | readonly string[]>
  /** A URL or shell command that tests whether the stack serves its clients. It comes from the playbook key `client`. */
  readonly request?: string
  /** For each stack variable, the `--set` assignments that affect its value, such as 'tag=1.4'. */
  readonly given?: ByName<readonly string[]>
  /** For each stack variable that `--set` overrides, the value that the variable would have without `--set`. */
  readonly ownValues?: ByName<string>
  /** Variables and replica counts (by service name) that keep their current value in the swarm, even if the playbook differs. */
  readonly keep?: { readonly variables?: readonly string[]; readonly replicas?: readonly string[] }
  /** How each volume is backed up, keyed by the volume's name in the Compose files. */
  readonly volumes?: ByName<VolumeDecision>
  /** The services that `--only` selects for deployment. */
  readonly selected?: readonly string[]
  /**
   * Set during a restore: the services to create with no running tasks, each with extra labels. If this is set, the deployment
   * does not wait for any service to start.
   */
  readonly stopped?: ByName<ByName<string>>
  /**
   * Set during a restore if the backup contains this stack. Its services are known to have run before, so they are monitored for
   * a shorter time after deployment than brand-new services.
   */
  readonly hasRunBefore?: true
  /** Maps a service to the node that it must run on because its data is stored there. Filled in during planning. */
  readonly pins?: ByName<string>
  /** Version of the Docker CLI on the manager that deploys the stack. Absent until that manager has been queried. */
  readonly client?: string
  /**
   * If the Compose files have edits that were not applied yet, `runbook status` and repairs ignore the edits. They use the
   * deployed release with this number instead.
   */
  readonly release?: number
  /**
   * If true, a variable keeps its deployed value when we cannot tell whether that value or the playbook's value is newer.
   * Set by `runbook status`, repairs and restores.
   */
  readonly keepsReleasedValues?: true
  /** Set by `runbook status` if it cannot read the stack's secrets. The secrets are then assumed to be unchanged. */
  readonly lacksSecrets?: true
}

export type DatabaseName = NonNullable<StackVolume['database']>

/**
 * How a volume is backed up. Validation requires exactly one of `copy`, `dump`, `elsewhere` and `disposable`. `dump`, `load` and
 * `count` are shell commands.
 */
export interface VolumeDecision {
  readonly database?: DatabaseName
  readonly copy?: true
  readonly stop?: boolean
  readonly dump?: string
  readonly load?: string
  readonly count?: string
  readonly service?: string
  readonly elsewhere?: string
  readonly disposable?: true
}

/** A stack that `--only` names. */
export interface StackSelection {
  readonly name: string
  /** The services to deploy; by default all. */
  readonly services?: readonly string[]
  /** For a rollback: the earlier release of the stack to redeploy, instead of deploying the playbook's Compose files. */
  readonly release?: number | 'previous'
}

export type NamedFile =
  | { readonly file: string; readonly sha256: string; readonly text: string }
  | { readonly unusable: string }
