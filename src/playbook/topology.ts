import type { NotifySpec } from './notify.ts'
import type { Host, HostName, Json, PlanSelection, StoreAddress, Value, Continuation } from '../plan/step.ts'
import type { SwarmNetwork } from './generated/schema.gen.ts'
import type { LocalFile } from './localFile.ts'
import type { CustomServiceSpec } from './customServices.ts'
import type { AbsentSpec } from './removals.ts'
import type { ResticSpec } from './restic.ts'
import type { StackSelection, StackSpec } from './stacks.ts'
import type { FactSpec, StepSpec } from './steps.ts'
import type { CopySpec, Original, ReplacedClient } from './copy.ts'
import type { Machine } from '../plan/machine.ts'
import type { BundleSpec } from './bundleSpec.ts'

type SecretReference = { readonly secret: string }

/** The resolved playbook: defaults applied, references checked and roles expanded. */
export interface Topology {
  readonly name: string
  readonly hosts: { readonly [name: HostName]: Host }
  /** Hosts of each built-in or custom role. */
  readonly roles: { readonly [role: string]: readonly HostName[] }
  readonly ssh: SshSpec
  readonly docker: DockerSpec
  readonly ucp?: UcpSpec
  readonly swarm?: SwarmSpec
  readonly dtr?: DtrSpec
  readonly registry?: RegistrySpec
  readonly storage: StorageSpec
  readonly loadBalancer?: LoadBalancerSpec
  readonly stacks?: readonly StackSpec[]
  readonly services?: readonly CustomServiceSpec[]
  readonly backup?: BackupSpec
  readonly minFreeDiskMb?: number
  readonly notify?: NotifySpec
  readonly bundle?: BundleSpec
  readonly copy?: CopySpec
  readonly replacedClients?: readonly ReplacedClient[]
  readonly original?: Original // Set while its backup is restored here. `backup` is then the original's.
  /** DTR replicas and swarm nodes that the playbook marks for removal. */
  readonly absent?: AbsentSpec
  /**
   * Dead machines that are being replaced, and must be removed from the load balancers, the registry and custom services.
   * This comes from diagnosing the cluster, never from the playbook.
   */
  readonly givenUp?: readonly (Machine & { readonly successors?: readonly Machine[] })[]
  /** Machines that were removed from the playbook, but are still running one of the services under `services:`. */
  readonly stillServing?: readonly Machine[]
  /**
   * Hosts that were removed from the playbook, but are still reachable swarm nodes. Only the steps that remove these nodes
   * connect to them.
   */
  readonly leaving?: { readonly [name: HostName]: Host }
  /** The playbook's source (with `extends` merged), which is saved in every backup. Absent if backups are not configured. */
  readonly playbook?: Value
  /** Set by `--prune`: cluster members that the playbook no longer lists are removed, not just reported. */
  readonly prune?: true
  readonly isResumed?: true // Set if the plan replaces the rest of a run, as by `resume --replan`.
  readonly restoredObjects?: readonly string[] // Set by a restore: the networks and configs that it creates, as `KIND NAME`.
  readonly toleratesRisks?: true // Set for a command that works on what runs. See `FindingDoc.isRisk`.
  readonly isInSandbox?: true // Set if the command runs in a sandbox. It changes advice, never a step.
  /** True if the registry health check of `runbook status` should just pull an image, and skip pushing a test layer. */
  readonly withoutPush?: true
  readonly keepsRoles?: true // Set in a baseline if the promotion of a worker would be an edit.
  /** Set by `--may-fail`: how many hosts may fail a user-defined step before the whole run stops. */
  readonly mayFail?: number
  /** Hosts excluded with `--without`. Steps that prompt the operator are assigned to other hosts where possible. */
  readonly excludedHosts?: readonly HostName[]
  readonly survivor?: HostName // Set by `--survivor`.
  readonly only?: SelectedScope
  readonly inputs?: { readonly [name: string]: string | number | boolean } // `vars` has them too.
  readonly procedure?: true // The custom steps are a task, and no lasting state.
  readonly continues?: Continuation // Set by `resume --edited`.
  /** Path of the inventory file given with `-i`, relative to the playbook's folder. */
  readonly inventory?: string
  /** Names of variables that were passed with `--set` but that the playbook never uses. */
  readonly unreadSetNames?: readonly string[]
  /** Warnings and errors that the playbook's `accept` section waives, each with a reason. */
  readonly accepts?: readonly Acceptance[]
  readonly support?: readonly SupportOverride[] // End-of-support dates that override the built-in ones.
  /** User-defined steps in playbook order. */
  readonly steps?: readonly StepSpec[]
  /** Variables for conditions, expressions and templates. Strings may contain `${{ … }}` expressions. */
  readonly vars?: { readonly [name: string]: Json }
  /** Per-host variables, which extend or override `vars`. */
  readonly hostVars?: { readonly [host: HostName]: { readonly [name: string]: Json } }
  /** Read-only commands, keyed by the name under which expressions access their output. */
  readonly facts?: { readonly [name: string]: FactSpec }
}

/** Hosts and user-defined steps selected with `--only`. */
export interface SelectedScope {
  /** The `--only` arguments as typed, sorted. */
  readonly chosen: readonly string[]
  readonly hosts: readonly HostName[]
  /** Names of the selected user-defined steps and step groups. If absent, every step runs, including the built-in steps. */
  readonly steps?: readonly string[]
  /** Name of the step or group given with `--start-at`. The run skips the steps before it, and all built-in steps. */
  readonly startAt?: string
  /** The selected stacks. */
  readonly stacks?: readonly StackSelection[]
  /** Limits the plan to these components. If this is set, it is enough for any one of `hosts` to be reachable. */
  readonly products?: readonly string[]
  /** From `--tags`: a step runs only if it has at least one of these tags. Built-in steps have no tags. */
  readonly tags?: readonly string[]
  /** The tags of `--skip-tags`. */
  readonly skippedTags?: readonly string[]
  /** The steps and hosts that `--tags`, `--skip-tags` and `--limit` exclude. Used for display. */
  readonly leftOut?: PlanSelection['leftOut']
}

/** Which backups to keep: either the newest N, or one backup for each of the last N days, weeks and months. */
export type Retention =
  | number
  | { readonly daily?: number; readonly weekly?: number; readonly monthly?: number }

export interface BackupSpec {
  readonly store: StoreAddress
  /** The restic repository for backups of images, volumes and database dumps. If absent, they are saved as files in `store`. */
  readonly restic?: ResticSpec
  readonly maxAgeSeconds: number
  readonly keep?: Retention // By default all backup sets are kept.
  readonly isTried?: true // Set if each new set is restored on trial.
  /** Manager to take the swarm backup from. Defaults to a manager that is not the leader. */
  readonly swarmHost?: HostName
  readonly omitsRaftLog?: true
  /** Host of the DTR replica to back up. Defaults to the first replica in the playbook. */
  readonly replicaHost?: HostName
  /** Passphrase that UCP uses to encrypt its backup archive. */
  readonly passphrase?: SecretReference
  /** Folder on the hosts that holds archives until they are moved to the backup store. */
  readonly spool: string
  /** How the registry's image layers are backed up. Without this, a backup of the registry counts as incomplete. */
  readonly images?:
    | { readonly kind: 'copy' }
    | {
        readonly kind: 'snapshot'
        readonly host: HostName
        readonly command: readonly string[]
        readonly restore: readonly string[]
      }
    | { readonly kind: 'elsewhere'; readonly where: string }
}

export interface Acceptance {
  readonly code: string
  readonly reason: string
  /** Limits this `accept` entry to the Docker volume with this name. */
  readonly volume?: string
  readonly query?: string
  /** Limits this `accept` entry to the data on one host. */
  readonly host?: string
}

/** Products with published end-of-support dates, named by their playbook section. */
export type SupportedProduct = 'docker' | 'ucp' | 'dtr'

export interface SupportOverride {
  readonly product: SupportedProduct
  /** Release line, such as '2.9', or '25' for all of 25.x. */
  readonly line: string
  /** End of support as 'YYYY-MM-DD'. */
  readonly ends: string
}

/** SSH settings shared by all hosts. Absent values come from the local OpenSSH configuration. */
export interface SshSpec {
  /** SSH client to use: the built-in ssh2 library or the local `ssh` program. */
  readonly transport?: 'ssh2' | 'openssh'
  /** Files in OpenSSH's known_hosts format, searched in order. */
  readonly knownHostsFiles?: readonly string[]
  readonly hostKeys?: 'strict' | 'accept-new'
  readonly connectTimeoutSeconds: number
  /** A shorter timeout for opening the TCP connection, which urgent commands set so that a dead host does not delay them. */
  readonly tcpTimeoutSeconds?: number
  /** Addresses whose last connection attempt hit `tcpTimeoutSeconds`. The next attempt to such an address gets half the time. */
  readonly silentAddresses?: Set<string> | undefined
  /** Passphrase for encrypted private keys. */
  readonly passphrase?: SecretReference
  /** Host key fingerprints recorded at plan time, such as 'ssh-ed25519 SHA256:…'. Hosts must still present these keys. */
  readonly pins?: { readonly [host: HostName]: string }
  /** The SSH settings that the playbook does not specify for each host. They may come from the user's SSH config file. */
  readonly open?: { readonly [host: HostName]: readonly ('user' | 'port')[] }
}

export interface DockerSpec {
  /** Docker Engine version or version prefix, such as '20.10'. Empty if the playbook needs no Docker. */
  readonly version: string
  /** Hosts that must have Docker Engine installed. */
  readonly hosts: readonly HostName[]
  /** Packages for installing Docker Engine. If absent, Docker must already be installed. */
  readonly install?: {
    readonly manager: PackageManager
    /** Packages with versions in the package manager's syntax, such as 'docker-ee=5:19.03.15'. */
    readonly packages: readonly string[]
    /** Definition of the Docker package repository: an apt sources line, or the text of a yum .repo file. */
    readonly source?: string
    readonly key?: LocalFile
  }
  /** Intermediate Docker Engine versions, oldest first, for an upgrade that passes through several UCP versions. */
  readonly through?: readonly IntermediateEngine[]
}

/** An intermediate engine version in an upgrade. Its packages come from the same repository as the final version. */
export interface IntermediateEngine {
  readonly version: string
  readonly packages: readonly string[]
}

/** TLS certificate files in PEM format. The private key is a secret, so only a reference to it is stored. */
export interface CertificateSpec {
  readonly ca: LocalFile
  readonly cert: LocalFile
  readonly key: SecretReference
}

export interface UcpSpec {
  readonly version: string
  /** Repository of the UCP images: 'docker', 'mirantis' or a private registry prefix. */
  readonly repository: string
  /** Full name of the UCP installer image, including its repository and version tag. */
  readonly image: string
  /** Manager hosts. UCP is installed on the first one. */
  readonly managers: readonly HostName[]
  /** All hosts that join as workers, including the hosts of DTR replicas. */
  readonly workers: readonly HostName[]
  /** Hostnames of nodes to keep in the cluster even though the playbook does not list them. */
  readonly keepNodes?: readonly string[]
  readonly adminUsername: string
  readonly adminPassword: SecretReference
  /** Unlock key of a swarm with autolock, needed when all managers have restarted and are locked. */
  readonly unlockKey?: SecretReference
  /** Subject alternative names for the server certificate, covering the load balancer and every manager. */
  readonly sans: readonly string[]
  readonly controllerPort: number
  readonly upgrade?: {
    /** Number of workers to upgrade at a time. If absent, the UCP installer upgrades all workers itself. */
    readonly workersAtOnce?: number
    /** Skips UCP's own check that a recent backup exists before the upgrade. */
    readonly forceRecentBackup?: boolean
  }
  readonly podCidr: string
  /** Desired values for UCP's configuration file, by section and key. */
  readonly config?: { readonly [section: string]: { readonly [key: string]: Json } }
  readonly license?: LocalFile
  readonly certificates?: CertificateSpec
  readonly extraFlags: readonly string[]
}

/** A Docker swarm without UCP. Absent settings use Docker's defaults. */
export interface SwarmSpec {
  /** Manager hosts. The first one initializes the swarm. */
  readonly managers: readonly HostName[]
  readonly workers: readonly HostName[]
  /** Hostnames of nodes to keep in the cluster even though the playbook does not list them. */
  readonly keepNodes?: readonly string[]
  /** Unlock key of a swarm with autolock, needed when all managers have restarted and are locked. */
  readonly unlockKey?: SecretReference
  /** Network interface that each node advertises to the others. Defaults to the host's address. */
  readonly advertiseAddr?: string
  /** Network interface for traffic between containers. */
  readonly dataPathAddr?: string
  readonly dataPathPort?: number
  /** Address ranges from which overlay networks are allocated. */
  readonly defaultAddrPool?: readonly string[]
  readonly defaultAddrPoolMaskLength?: number
  /** Whether swarm managers need the unlock key after Docker restarts. If absent, the current setting is kept. */
  readonly autolock?: boolean
  readonly nodes?: { readonly [host: HostName]: NodeSpec }
  readonly networks?: { readonly [name: string]: SwarmNetwork }
}

export interface NodeSpec {
  readonly labels?: { readonly [name: string]: string }
  readonly availability?: 'active' | 'pause' | 'drain'
}

export interface ReplicaSpec {
  readonly host: HostName
  /** Replica id of 12 hex digits, either set in the playbook or derived from the playbook and host names. */
  readonly id: string
  readonly httpPort: number
  readonly httpsPort: number
}

export interface DtrSpec {
  readonly version: string
  readonly repository: string
  readonly image: string
  /** DTR replicas. DTR is installed on the first one and the others join it. */
  readonly replicas: readonly ReplicaSpec[]
  /** HTTPS URL under which clients reach DTR: a host name and optional port, without a path. */
  readonly externalUrl: string
  readonly certificates?: CertificateSpec
  readonly extraFlags: readonly string[]
  /** True if `runbook apply` should copy the registry's images to the new location when the `storage` section changes. */
  readonly moveImages?: true
}

/** The open-source Docker registry, run as identical, independent instances. */
export interface RegistrySpec {
  readonly hosts: readonly HostName[]
  /** Version prefix: '2.8' matches any 2.8.x. */
  readonly version: string
  /** Shared secret that signs upload state, so that any instance can continue an upload. */
  readonly secret: SecretReference
  readonly port: number
  /** HTTP or HTTPS URL under which clients reach the registry: a host name and optional port, without a path. */
  readonly externalUrl: string
  /** True if the playbook sets `externalUrl`. Otherwise the URL is derived from the balancer or the first host. */
  readonly isUrlStated?: true
  /** TLS certificates. If absent, the registry serves plain HTTP. */
  readonly certificates?: CertificateSpec
  /** Passwords by user name. Without users or a token server, anyone can pull and push. */
  readonly users?: { readonly [name: string]: SecretReference }
  readonly tokenServer?: TokenServerSpec
  /** User id of the registry process. Must be the same on all hosts, because shared storage uses numeric owners. */
  readonly uid: number
  /** Container image to run. If absent, the registry is installed from the Debian package. */
  readonly image?: string
  /** Whether clients download image layers directly from the object store. Defaults to true only for Amazon S3. */
  readonly redirect?: boolean
  readonly moveImages?: true
  /** URL prefixes allowed for image layers stored outside the registry, such as Windows base layers. Defaults to Microsoft's. */
  readonly foreignLayers?: readonly string[]
  /** Upstream registry to mirror as a pull-through cache. A mirror rejects pushes. */
  readonly mirrorOf?: {
    readonly url: string
    /** Image (repository[:tag]) that is pulled through each instance to test it after a restart. */
    readonly testImage?: string
    readonly login?: { readonly username: string; readonly password: SecretReference }
  }
}

/** The token server that authorizes clients of the open-source registry. */
export interface TokenServerSpec {
  readonly realm: string
  readonly service: string
  readonly issuer: string
  readonly rootCertBundle?: LocalFile
  readonly jwks?: LocalFile
  /** Account that runbook uses for health checks of the registry instances. */
  readonly account: { readonly username: string; readonly password: SecretReference }
}

export type StorageSpec =
  | { readonly kind: 'local' }
  | { readonly kind: 'path'; readonly path: string }
  | { readonly kind: 'nfs'; readonly url: string; readonly options?: string }
  | {
      readonly kind: 's3'
      readonly bucket: string
      readonly region: string
      readonly endpoint?: string
      readonly rootDirectory: string
      /** S3 access key. If both keys are absent, the instance's IAM role is used. */
      readonly accessKey?: SecretReference
      readonly secretKey?: SecretReference
      readonly secure: boolean
      readonly skipVerify: boolean
      readonly v4auth: boolean
    }
  | {
      readonly kind: 'azure'
      readonly accountName: string
      readonly accountKey: SecretReference
      readonly container: string
      readonly realm: string
    }
  | {
      readonly kind: 'gcs'
      readonly bucket: string
      readonly keyFile: SecretReference
      readonly rootDirectory: string
    }
  | {
      readonly kind: 'swift'
      readonly authUrl: string
      readonly username: string
      readonly password: SecretReference
      readonly container: string
      /** OpenStack project. Version 3 of the identity API needs both project and domain. */
      readonly tenant?: string
      readonly domain?: string
      readonly region?: string
    }

/** The load balancer's endpoint for one service: UCP, DTR or the registry. */
export interface Frontend {
  /** IP address that the load balancer listens on, or a wildcard for all IPv4 or IPv6 addresses. */
  readonly bind: string
  /** Host name or address that clients use. */
  readonly name: string
  readonly port: number
  /** Servers (name to 'address:port') that the load balancer forwards to instead of the playbook's hosts. */
  readonly servedBy?: { readonly [name: string]: string }
}

/** A virtual IP address that fails over between load balancers. */
export interface AddressSpec {
  readonly ip: string
  /** Network prefix length. If absent, the IP is added as a single address. */
  readonly bits?: number
  /** Network interface. Defaults to the interface whose subnet contains the IP. */
  readonly interface?: string
  /** VRRP virtual router id, from 1 to 255. */
  readonly routerId: number
  /** All load balancers that share the IP, including any that the current run skips. */
  readonly members: readonly { readonly host: HostName; readonly address: string }[]
}

export type LoadBalancerSpec =
  | {
      readonly kind: 'haproxy' | 'nginx'
      /** Load balancer hosts, which all get the same configuration. */
      readonly hosts: readonly HostName[]
      /** Virtual IP shared by the load balancers, if any. */
      readonly address?: AddressSpec
      /**
       * Order of the backend servers in the load balancer's config. A restore reorders the playbook's host lists, and sets this
       * so that the config keeps the original order.
       */
      readonly serverOrder?: readonly HostName[]
      readonly ucp?: Frontend
      readonly dtr?: Frontend
      readonly registry?: Frontend
    }
  | {
      readonly kind: 'external'
      /** Host on which the `add`, `remove` and `list` commands run. */
      readonly host: HostName
      /** Command that adds a host to the external load balancer. May contain {product}, {host}, {address} and {port}. */
      readonly add: readonly string[]
      readonly remove: readonly string[]
      /** Command that prints the hosts that the external load balancer forwards to, one per line. */
      readonly list: readonly string[]
      readonly ucp?: Frontend
      readonly dtr?: Frontend
      readonly registry?: Frontend
    }

export type PackageManager = 'apt' | 'dnf' | 'yum' | 'zypper'
