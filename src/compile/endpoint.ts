/** Types that describe what a product (such as a registry) offers to its clients, and which data it stores. */
import type { Facts, TypedQuery } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'

/** Something that clients use, such as a registry at its public name. */
export interface ClientEndpoint {
  readonly name: string
  /** What clients do here, worded to complete "Nobody can …". Absent for a load balancer, which only forwards traffic. */
  readonly use?: string
  /** The requests that a disaster-recovery drill sends to this endpoint by default, to measure its availability. */
  readonly testClients?: readonly ('pull' | 'push')[]
  /** The URL or command with which a disaster-recovery drill tests this endpoint by default. */
  readonly request?: string | undefined
  /**
   * Identifies the endpoint's TLS certificate. `item` is the certificate's label in the output of `runbook status`. `section` is
   * the playbook section that lists the certificate files.
   */
  readonly certificate?: { readonly item: string; readonly section?: 'ucp' | 'dtr' | 'registry' }
  readonly judge: (facts: Facts) => Service
}

/** Whether an endpoint works, from the point of view of its clients. */
export interface Service {
  readonly state: 'served' | 'down' | 'unknown'
  /** A short description of the state, such as 'pulls work, pushes fail'. */
  readonly detail: string
  /** For a partial outage: the action that fails, worded to complete "Nobody can …". */
  readonly refused?: string
  /** Describes an outage that affects only some clients or images. `runbook status` prints this sentence in its summary. */
  readonly impact?: string
  readonly members?: Members
  /** The versions that are running, such as the image tags of a Docker stack. */
  readonly runs?: string
  /** The result of a Docker stack's test request. 'none': the stack defines no test, so only its swarm tasks were checked. */
  readonly client?: 'works' | 'fails' | 'none'
}

/** Counts the redundant hosts behind an endpoint, such as the replicas of a registry. */
export interface Members {
  /** Singular, such as 'replica'. */
  readonly noun: string
  readonly up: number
  readonly of: number
  /** Number of further host failures that can be tolerated. Negative if too few hosts are known to be up. */
  readonly spare: number
}

/** Data that users would miss, such as a registry's images. */
export interface DataItem {
  readonly name: string
  readonly inBackup: 'copy' | 'elsewhere' | 'disposable' | 'no'
  /** True if a backup saves this data as a separate, named item. An older backup may not contain that item. */
  readonly isDataPart?: true
  /** The reason that the playbook gives for not backing up this data. */
  readonly excuse?: string
  /** The components, such as 'dtr' or 'images', whose loss means that this data is lost too. */
  readonly lostWith?: readonly string[]
  /** Checks whether the data exists. 'absent' means that the data is missing, but there is no sign that it ever existed. */
  readonly judge: (facts: Facts) => 'there' | 'lost' | 'absent' | 'unknown'
}

/** A fault that a product has detected. The advice on how to fix it is added separately, in `diagnosis/remedies.ts`. */
export interface Problem {
  readonly host?: HostName
  readonly text: string
  /** True for a failed test request, such as a pull. Such a symptom is shown only if no underlying cause was found. */
  readonly isSymptom?: true
}

/** A query that asks one host for how many seconds each of the other hosts has been down. */
export type DowntimeQuery = TypedQuery<{ readonly [host: HostName]: number }>

export type Verdict = 'ok' | 'at risk' | 'down' | 'data lost' | 'cannot tell'

export interface ServiceReport extends Service {
  readonly name: string
  /**
   * True if clients use this service itself. A load balancer just forwards traffic, so its failure is not counted as an outage.
   */
  readonly hasClients: boolean
}

export interface DataReport extends Pick<DataItem, 'name' | 'inBackup'> {
  readonly state: ReturnType<DataItem['judge']>
}

/** The free space on the disk that holds a folder. */
export interface Disk {
  readonly of: 'engine' | 'volume' | 'storage' | 'backups'
  /** Absent if the folder is on the machine that runs runbook. */
  readonly host?: HostName
  readonly path: string
  readonly freeMb: number
  readonly isLow: boolean
}
