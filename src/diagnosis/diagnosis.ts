import type { Edit } from '../compile/repair.ts'
import type { HostName } from '../plan/step.ts'
import type { ClosedNode } from './closedNodes.ts'
import type { Verdict } from './dtrVerdict.ts'
import type { RecipeName } from './recipeName.ts'
import type { Members } from './replacedMembers.ts'
import type { FormerMachine } from './machines.ts'
import type { ReplacedMachine } from './successors.ts'
import type { Disk, ClientEndpoint } from '../compile/endpoint.ts'
import type { Groups } from './groups.ts'
import type { ProductHealth } from '../compile/product.ts'
import type { ShareFault } from './lostShare.ts'

/** Whether the users' data is on the hosts. Missing data may never have existed, so only a backup can prove that it was lost. */
export type DataState =
  /** No backed-up data is missing, or the playbook accepts the loss. */
  | { readonly is: 'intact' }
  /**
   * We cannot tell whether data is missing, because the backups are not available.
   * `mayBeInRepository` means that the backups may still have to be fetched from the restic repository.
   */
  | { readonly is: 'unknown'; readonly mayBeInRepository?: true }
  | {
      readonly is: 'lost'
      /** What was lost. 'images' means that the registry runs, but its users' images cannot be pulled. */
      readonly part: 'cluster' | 'dtr' | 'openRegistry' | 'images' | 'volume' | 'service'
      readonly recipe?: RecipeName
      /** True if we could not inspect the storage or volume. The data may still be there. */
      readonly isUnseen?: true
      /**
       * The location of the registry's old storage, if that storage has failed. The restore writes the images to the new storage.
       */
      readonly lostStorage?: string
      /** Advice on the hosts that may still have the data. */
      readonly survivors?: string
      /** If the recommended backup has failed a test restore, this is the reason for the failure. */
      readonly failedTrial?: string
      /**
       * How to get the data back. This is either the backup to restore, or a task that the user must do by hand first.
       * A task comes with an error code to look up with `runbook explain`.
       */
      readonly wayBack:
        | { readonly set: string; readonly volumes?: readonly string[] }
        | { readonly explain: string; readonly help: string }
    }

/** The state of a cluster, derived from one observation of its hosts. A member that has never joined is not lost. */
export interface Diagnosis {
  /** Hosts that do not answer or were declared lost. */
  readonly silent: readonly HostName[]
  /**
   * The unreachable hosts that are no longer in the swarm's node list.
   * They will not rejoin by themselves if they are switched on again.
   */
  readonly unlisted: readonly HostName[]
  /** True if backed-up volumes are on unreachable hosts, and the swarm has already removed all of those hosts. */
  readonly areSilentHomesUnlisted: boolean
  readonly groups: Groups
  /** The managers and DTR replicas that are still cluster members, although their hosts were removed from the playbook. */
  readonly replaced: Members
  /**
   * The machines that the playbook replaces with new hosts, and that the user has not declared lost yet.
   * `label` is the value to pass to `--give-up` to declare the machine lost.
   */
  readonly successions?: readonly {
    readonly machine: ReplacedMachine
    readonly label: string
    readonly isWorking: boolean
  }[]
  /** The machines that were declared lost but are serving again, with their systemd units. */
  readonly returned?: readonly {
    readonly machine: FormerMachine
    readonly label: string
    readonly units: readonly string[]
  }[]
  /** The machines that were declared lost, and that are now running again but refuse runbook's SSH login. */
  readonly refusingMachines?: readonly string[]
  /** The hosts that hold no data because they are only load balancers. This includes old machines that the playbook replaces. */
  readonly hostsWithoutData?: readonly string[]
  /** The DNS names that point directly at the load balancers. Empty if the load balancers share a virtual IP. */
  readonly balancerDnsNames?: readonly string[]
  readonly areAllSilent: boolean
  /** A message on how to fix the SSH login, if a host is running but refuses runbook's login. */
  readonly loginHelp: string | undefined
  readonly fullDisks: readonly HostName[]
  /** The disks that are low on space, the fullest first. */
  readonly lowDisks?: readonly Disk[]
  /** The served certificates that expire soon, or have expired. */
  readonly endingCertificates?: readonly (NonNullable<ClientEndpoint['certificate']> & {
    readonly hasEnded: boolean
  })[]
  /** The playbook sections that have a renewed certificate, which a repair can install. */
  readonly renewableSections?: readonly string[]
  readonly section: 'ucp' | 'swarm'
  /** True if the cluster is down because Docker Engines or DTR replicas are stopped. */
  readonly isAsleep: boolean
  readonly enginesToStart: readonly HostName[]
  readonly swarm: ProductHealth['state'] | 'unused'
  /** The nodes on which Docker reports the swarm state 'error'. */
  readonly nodesInError: readonly HostName[]
  readonly closedNodes: readonly ClosedNode[]
  readonly areNodesReconnecting: boolean
  /** True if the swarm was rebuilt from one manager, and UCP's databases still list the lost managers as members. */
  readonly isUcpUnrepaired: boolean
  /** For each manager with stopped containers of UCP, the command that starts them. */
  readonly ucpStarts: readonly string[]
  /** DTR's health. 'noBalancer' means that all replicas are healthy, but logins fail because the load balancer is stopped. */
  readonly dtr: 'unused' | Verdict | 'noBalancer'
  readonly hasStrayReplica: boolean
  /** True if the playbook lists an even number of managers or of replicas. */
  readonly hasEvenGroup: boolean
  readonly isDtrStorageFailing: boolean
  /** True if a host of the registry cannot read the storage at this moment. */
  readonly isStorageAway: boolean
  readonly isStorageFull: boolean
  /** The registry hosts that have lost their mount of the shared storage, now or in the past. */
  readonly shareFaults?: readonly ShareFault[]
  /** The hosts whose members pass their health checks but fail client requests. */
  readonly hostsFailingClients?: readonly HostName[]
  /**
   * The user-defined services that have no quorum among their reachable members.
   * `whenLost` is the playbook author's advice for that situation.
   */
  readonly servicesWithoutQuorum: readonly {
    readonly name: string
    readonly whenLost?: string
    readonly canBootstrap: boolean
    readonly isBackedUp: boolean
  }[]
  /**
   * A running but unhealthy member of a service under `services:`. Only set while the service as a whole still has its quorum.
   */
  readonly sickMember: { readonly name: string; readonly host: HostName; readonly unit: string } | undefined
  /** A message on what to do if the members of a service under `services:` have split into several clusters. */
  readonly splitAdvice: string | undefined
  /**
   * True if a service under `services:` still lists a member that was removed from the playbook and is not known to be running.
   */
  readonly hasDeadFormerMember: boolean
  /**
   * Leftover cluster members that the configuration no longer lists: dead swarm nodes, and DTR replicas.
   * The user can have them removed by copying this object into the playbook's `absent` section.
   */
  readonly unlistedMembers: { readonly nodes: readonly string[]; readonly replicas: readonly string[] }
  /** True if a service under `services:` reports itself healthy, but the playbook's client test fails on every member. */
  readonly isClientLockedOut: boolean
  /** The stacks whose containers are all running, but which fail the client test that the playbook defines for them. */
  readonly stacksFailingClients?: readonly string[]
  /** The commands, such as database migrations, that must run again after a restore. */
  readonly dueCommands?: readonly { readonly service: string; readonly command: string }[]
  readonly crashingDatabase?: { readonly service: string; readonly volume: string } | undefined
  readonly data: DataState
  /** A volume that was left behind when its service moved to another node. */
  readonly strandedVolume: { readonly name: string; readonly host: HostName } | undefined
  readonly isVolumeLost: boolean
  /**
   * Volumes that are gone together with their node, and have no backup.
   * Their services are pinned to that node, and so cannot start.
   */
  readonly volumesLostWithNode?: readonly { readonly name: string; readonly host: HostName }[]
  /** True if a wiped node may have had one of the stacks' volumes. We can find out only once the swarm has a leader again. */
  readonly mayVolumeBeLost: boolean
  /**
   * A message for this situation: a volume was restored to another node while its own node was down, and that node is now back
   * with its old copy of the volume.
   */
  readonly formerCopyAdvice: string | undefined
  /** Advice on a volume that was recreated without a restore, although a backup has its data. */
  readonly unrestoredAdvice?: string | undefined
  /** True if a database was restored, but its service did not show the restored data afterwards. */
  readonly doesRestoredDatabaseLackData: boolean
  /**
   * The state of the backups. 'required' means that `runbook apply` refuses to run until a new backup is made. 'showsDataLoss'
   * means that the last backup found data missing, and that a new backup would find the same.
   */
  readonly backup:
    | 'unused'
    | 'fresh'
    | 'due'
    | 'showsDataLoss'
    | 'failedTrial'
    | 'badRepository'
    | 'required'
    | 'unknown'
  /** True if a service that has a backed-up volume also keeps data in an anonymous Docker volume, which is not backed up. */
  readonly hasHiddenData: boolean
  /** True if the hosts differ from their expected configuration. Playbook edits that were never applied do not count. */
  readonly hasDrift: boolean
  /** True if fixing the drift removes a member from its group. */
  readonly mustRemoveMember?: boolean
  readonly edit?: Edit | undefined
  /**
   * True if the user may have edited a user-defined step, because the step has work to do on a healthy host.
   * A manual change on the host would look the same, since the hosts do not store which steps were applied.
   */
  readonly mayStepsBeEdited?: boolean
  /** True if the playbook has edits that were never applied, and a repair would roll some of these edits out to healthy hosts. */
  readonly isEditEntangled?: boolean | undefined
}
