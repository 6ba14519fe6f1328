import type { Host, HostName, Json, StoreAddress } from '../plan/step.ts'
import type { FactSpec, StepSpec } from './steps.ts'

/** The playbook as meant: defaults filled in, references checked, roles resolved. Nothing downstream sees a missing field. */
export interface Topology {
  readonly name: string
  readonly hosts: { readonly [name: HostName]: Host }
  /** Every role with its hosts in playbook order: manager, worker, dtr, loadBalancer, and the playbook's own. */
  readonly roles: { readonly [role: string]: readonly HostName[] }
  readonly ssh: SshSpec
  readonly docker: DockerSpec
  readonly ucp?: UcpSpec
  readonly swarm?: SwarmSpec
  readonly dtr?: DtrSpec
  readonly registry?: RegistrySpec
  readonly storage: StorageSpec
  readonly loadBalancer?: LoadBalancerSpec
  readonly backup?: BackupSpec
  readonly bundle?: BundleSpec
  /** What the playbook says shall no longer be there. */
  readonly absent?: AbsentSpec
  /** The playbook itself, for the backups that an upgrade makes. Set where it is read from a file and has `backup:`. */
  readonly playbook?: LocalFile
  /** Set by `--prune`, never by a playbook: members that left the playbook are taken out. Without it they are only named. */
  readonly prune?: true
  /** Set where `status` may write nothing at all, never by a playbook: it then tries a pull, and no push. */
  readonly withoutPush?: true
  /** Set by `--may-fail`: on so many hosts own steps may fail before everything stops. */
  readonly mayFail?: number
  /** Set by `--only`: what is chosen of it. */
  readonly only?: Choice
  /** Findings the playbook knows of and wants, each with its reason. In playbook order. */
  readonly accepts?: readonly Acceptance[]
  /** When support of lines ends, where the playbook knows better. */
  readonly support?: readonly OwnSupport[]
  /** The person's own steps, in playbook order. */
  readonly steps?: readonly StepSpec[]
  /** Values of the playbook's own, for conditions, `${{ … }}` and templates. In their texts `${{ … }}` may stand. */
  readonly vars?: { readonly [name: string]: Json }
  /** Those that a host has besides, or in place of them. */
  readonly hostVars?: { readonly [host: HostName]: { readonly [name: string]: Json } }
  /** Commands that only read, by the name under which expressions see their output. */
  readonly facts?: { readonly [name: string]: FactSpec }
}

/** Hosts and own steps that somebody chose. */
export interface Choice {
  /** As it was said, sorted. */
  readonly chosen: readonly string[]
  readonly hosts: readonly HostName[]
  /** Names of steps and groups. Absent: all steps, those of products too. */
  readonly steps?: readonly string[]
}

/** What hosts get from beside the playbook, since they reach no registry and no package source. */
export interface BundleSpec {
  /** As written in the playbook. */
  readonly folder: string
  /** Where files are that the folder lacks. */
  readonly store?: StoreAddress
  /** Why its list cannot be used. It has nothing then. */
  readonly unusable?: string
  readonly archives: readonly BundledArchive[]
  readonly packages: readonly BundledPackage[]
}

/** A file of a bundle, as its list has it. */
export interface BundledFile {
  /** Relative to the playbook. */
  readonly file: string
  readonly sha256: string
  readonly bytes: number
  /** What is seen to be wrong with it without reading it: 'is not there'. Its digest is checked before it is sent. */
  readonly wrong?: string
}

/** All images of one version of a product, as `docker save` writes them. */
export interface BundledArchive extends BundledFile {
  readonly product: 'ucp' | 'dtr'
  readonly version: string
  /** The bootstrapper, by its name in the archive. */
  readonly image: string
  /** Without compression: so much room they take once they are loaded. */
  readonly unpackedBytes: number
}

export interface BundledPackage extends BundledFile {
  /** The version of the engine that it is for, as the playbook writes it. */
  readonly engine: string
}

/** Where backups go and what belongs in them. */
export interface BackupSpec {
  readonly store: StoreAddress
  readonly maxAgeSeconds: number
  /** How many complete sets stay. Absent: all. */
  readonly keep?: number
  /** Absent: a manager that is not the leader. */
  readonly swarmHost?: HostName
  /** Absent: the first replica of the playbook. */
  readonly replicaHost?: HostName
  /** UCP encrypts its own archive with it. */
  readonly passphrase?: { readonly secret: string }
  /** Folder of the hosts where archives lie until they are kept. */
  readonly spool: string
  /** Absent: nobody said, so a set of a registry is not complete. */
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

export interface AbsentSpec {
  /** Ids of registry replicas. */
  readonly replicas: readonly string[]
  /** Names of swarm nodes. */
  readonly nodes: readonly string[]
}

export interface Acceptance {
  readonly code: string
  readonly reason: string
}

/** Products whose versions have a published end of support, as their sections are called. */
export type Supported = 'docker' | 'ucp' | 'dtr'

export interface OwnSupport {
  readonly product: Supported
  /** '2.9', or '25' for all of 25.x. */
  readonly line: string
  /** 'YYYY-MM-DD'. */
  readonly ends: string
}

/** What is common to all connections; what differs by host stands in `Host`. Absent: as OpenSSH's configuration on this machine has it. */
export interface SshSpec {
  /** What makes the connections: runbook itself, or this machine's `ssh`. */
  readonly transport?: 'ssh2' | 'openssh'
  /** Files in OpenSSH's known_hosts form, tried in order. */
  readonly knownHostsFiles?: readonly string[]
  readonly hostKeys?: 'strict' | 'accept-new'
  readonly connectTimeoutSeconds: number
  /** Of private keys that are encrypted. */
  readonly passphrase?: { readonly secret: string }
  /** Keys that hosts showed when the plan was made, 'ssh-ed25519 SHA256:…': they must show them still. Never from a playbook. */
  readonly pins?: { readonly [host: HostName]: string }
  /** What the playbook does not say of a host, so that its value there is only our default. */
  readonly open?: { readonly [host: HostName]: readonly ('user' | 'port')[] }
}

/** A file beside the playbook, read and pinned when the playbook is read. */
export interface LocalFile {
  /** As written in the playbook, relative to it. */
  readonly file: string
  readonly sha256: string
  /** Present where it goes to hosts as a stream: it is large, or no text. */
  readonly bytes?: number
  /** Of a licence the part that is signed and no secret: it says when it ends. */
  readonly signed?: string
}

export interface DockerSpec {
  /** Engine version as `docker version` prints it, compared by prefix of whole components. '' where none is wanted: no hosts. */
  readonly version: string
  /** Every host that must have the engine, in playbook order. */
  readonly hosts: readonly HostName[]
  /** Where the engine is installed from when it is missing. Absent: it must be there already. */
  readonly install?: {
    readonly manager: 'apt' | 'yum'
    /** Packages with their versions, as the package manager writes them: 'docker-ee=5:19.03.15'. */
    readonly packages: readonly string[]
    /** A line for /etc/apt/sources.list.d/runbook-docker.list, or the text of a yum repo file. */
    readonly source?: string
    readonly key?: LocalFile
  }
  /** Engines on the way to `version`, oldest first, for upgrades during which no single one fits every UCP. */
  readonly through?: readonly EngineStop[]
}

/** An engine that is only passed. Its packages come from where those of the playbook's own version do. */
export interface EngineStop {
  readonly version: string
  readonly packages: readonly string[]
}

/** PEM files; the key is a secret reference and never leaves the controller but by environment or stdin. */
export interface CertificateSpec {
  readonly ca: LocalFile
  readonly cert: LocalFile
  readonly key: { readonly secret: string }
}

export interface UcpSpec {
  readonly version: string
  /** 'docker' or 'mirantis' or a private prefix: the part before '/ucp:VERSION'. */
  readonly repository: string
  /** Full bootstrapper image, 'docker/ucp:3.2.6'. */
  readonly image: string
  /** The first one is where UCP is installed. */
  readonly managers: readonly HostName[]
  /** Application workers and replica hosts alike: all that join as workers. */
  readonly workers: readonly HostName[]
  /** Nodes that stay though the playbook has no host for them, by hostname. */
  readonly keepNodes?: readonly string[]
  readonly adminUsername: string
  readonly adminPassword: { readonly secret: string }
  /** Opens a swarm of which every manager is locked. */
  readonly unlockKey?: { readonly secret: string }
  /** Names for the server certificate: the balancer's and every manager's, without doubles. */
  readonly sans: readonly string[]
  readonly controllerPort: number
  readonly upgrade?: {
    /** Size of the waves that workers come in after the managers. Absent: the bootstrapper takes them all. */
    readonly workersAtOnce?: number
    /** UCP is told to believe in a backup that it did not make. */
    readonly forceRecentBackup?: boolean
  }
  readonly podCidr: string
  /** Keys of UCP's own configuration by section, with the values they shall have. */
  readonly config?: { readonly [section: string]: { readonly [key: string]: boolean | number | string } }
  readonly license?: LocalFile
  readonly certificates?: CertificateSpec
  readonly extraFlags: readonly string[]
}

/** A swarm of plain engines. What is absent is up to the engine. */
export interface SwarmSpec {
  /** The first one starts the swarm. */
  readonly managers: readonly HostName[]
  readonly workers: readonly HostName[]
  /** Nodes that stay though the playbook has no host for them, by hostname. */
  readonly keepNodes?: readonly string[]
  /** Opens a swarm of which every manager is locked. */
  readonly unlockKey?: { readonly secret: string }
  /** Interface of every node by which the others reach it. Absent: the address of its host. */
  readonly advertiseAddr?: string
  /** Interface of every node for what containers send to each other. */
  readonly dataPathAddr?: string
  readonly dataPathPort?: number
  /** Ranges for overlay networks, and the mask of each of these. */
  readonly defaultAddrPool?: readonly string[]
  readonly defaultAddrPoolMaskLength?: number
  /** Managers lock themselves when their engine restarts. Absent: as it is. */
  readonly autolock?: boolean
  readonly nodes?: { readonly [host: HostName]: NodeSpec }
}

/** What one node of a swarm shall have. */
export interface NodeSpec {
  readonly labels?: { readonly [name: string]: string }
  readonly availability?: 'active' | 'pause' | 'drain'
}

export interface ReplicaSpec {
  readonly host: HostName
  /** 12 hex digits: the playbook's, or derived from playbook and host name, so it is known before anything runs. */
  readonly id: string
  readonly httpPort: number
  readonly httpsPort: number
}

export interface DtrSpec {
  readonly version: string
  readonly repository: string
  readonly image: string
  /** The first one is installed, the others join. */
  readonly replicas: readonly ReplicaSpec[]
  /** https://host[:port] that clients use. */
  readonly externalUrl: string
  readonly certificates?: CertificateSpec
  readonly extraFlags: readonly string[]
}

/** The open registry. Its members are all alike: none of them knows of the others. */
export interface RegistrySpec {
  readonly hosts: readonly HostName[]
  /** Compared by whole components: '2.8' is any 2.8.x. */
  readonly version: string
  /** What members sign the state of an upload with, so that another one can go on with it. */
  readonly secret: { readonly secret: string }
  readonly port: number
  /** http(s)://host[:port] that clients use. */
  readonly externalUrl: string
  /** The playbook states `externalUrl`. Absent: the URL is derived from the balancer or the first host. */
  readonly isUrlStated?: true
  /** Absent: it speaks plain HTTP. */
  readonly certificates?: CertificateSpec
  /** Passwords by name. Absent, and no token server: anybody may pull and push. */
  readonly users?: { readonly [name: string]: { readonly secret: string } }
  readonly tokenServer?: TokenServerSpec
  /** What it runs as, on every host: a shared folder knows users by their numbers. */
  readonly uid: number
  /** It runs in a container of this image. Absent: as Debian's package has it. */
  readonly image?: string
  /** Clients fetch layers from the object store. Absent: only from Amazon S3. */
  readonly redirect?: boolean
  /** URL prefixes of layers that images may keep elsewhere. Absent: Microsoft's. */
  readonly foreignLayers?: readonly string[]
  /** It gives another registry's images, and takes no pushes. */
  readonly mirrorOf?: {
    readonly url: string
    /** repository[:tag], fetched through each member after a restart. */
    readonly testImage?: string
    readonly login?: { readonly username: string; readonly password: { readonly secret: string } }
  }
}

/** Who says what clients of the open registry may do. */
export interface TokenServerSpec {
  readonly realm: string
  readonly service: string
  readonly issuer: string
  readonly rootCertBundle?: LocalFile
  readonly jwks?: LocalFile
  /** As whom members are checked. */
  readonly account: { readonly username: string; readonly password: { readonly secret: string } }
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
      /** Both or neither: without them the instance's role is used. */
      readonly accessKey?: { readonly secret: string }
      readonly secretKey?: { readonly secret: string }
      readonly secure: boolean
      readonly skipVerify: boolean
      readonly v4auth: boolean
    }
  | {
      readonly kind: 'azure'
      readonly accountName: string
      readonly accountKey: { readonly secret: string }
      readonly container: string
      readonly realm: string
    }
  | {
      readonly kind: 'gcs'
      readonly bucket: string
      readonly keyFile: { readonly secret: string }
      readonly rootDirectory: string
    }
  | {
      readonly kind: 'swift'
      readonly authUrl: string
      readonly username: string
      readonly password: { readonly secret: string }
      readonly container: string
      /** The project, which version 3 of the identity service wants to know, as it does the domain of user and project. */
      readonly tenant?: string
      readonly domain?: string
      readonly region?: string
    }

/** Where one product is reached through the balancer. */
export interface Frontend {
  /** Address the balancer binds: '*', '::' or one of its own. */
  readonly bind: string
  /** Name or address clients use. */
  readonly name: string
  readonly port: number
  /** Who answers there in place of the product's own members: 'address:port' by name. */
  readonly servedBy?: { readonly [name: string]: string }
}

/** One address that one of several balancers holds. */
export interface AddressSpec {
  readonly ip: string
  /** Length of the prefix of its network. Absent: the address stands alone. */
  readonly bits?: number
  /** Absent: the one whose network has the address. */
  readonly interface?: string
  /** Number of the virtual router, 1 to 255. */
  readonly routerId: number
  /** All who take part, in playbook order, also those that a run goes on without. `address`: the playbook's, a name or an IP. */
  readonly members: readonly { readonly host: HostName; readonly address: string }[]
}

export type LoadBalancerSpec =
  | {
      readonly kind: 'haproxy' | 'nginx'
      /** The hosts that carry the same configuration. */
      readonly hosts: readonly HostName[]
      /** What they share. Absent: clients find them by other means. */
      readonly address?: AddressSpec
      readonly ucp?: Frontend
      readonly dtr?: Frontend
      readonly registry?: Frontend
    }
  | {
      readonly kind: 'external'
      /** Where the commands run. */
      readonly host: HostName
      /** argv; the words {product}, {host}, {address}, {port} are replaced. */
      readonly add: readonly string[]
      readonly remove: readonly string[]
      /** Answers the members of a product, one `host` a line. */
      readonly list: readonly string[]
      readonly ucp?: Frontend
      readonly dtr?: Frontend
      readonly registry?: Frontend
    }
