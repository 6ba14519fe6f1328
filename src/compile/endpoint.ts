/** A product's endpoints to its clients, and the data that it holds. */
import type { Facts, TypedQuery } from '../plan/fact.ts'
import type { HostName } from '../plan/step.ts'

/** Something that clients use, such as a registry at its public name. */
export interface ClientEndpoint {
  readonly name: string
  /** Completes "Nobody can …". Absent for what only carries other endpoints, as a balancer does. */
  readonly use?: string
  /** The test clients that a drill starts for this endpoint, unless it names its own. */
  readonly testClients?: readonly ('pull' | 'push')[]
  /** The URL or command with which such a drill uses it. */
  readonly request?: string | undefined
  /** The `item` of the status rows about its members' certificates, and the section whose `certificates` has their files. */
  readonly certificate?: { readonly item: string; readonly section?: 'ucp' | 'dtr' | 'registry' }
  readonly judge: (facts: Facts) => Service
}

/** The state of an endpoint, as its clients meet it. */
export interface Service {
  readonly state: 'served' | 'down' | 'unknown'
  /** A few words, such as 'pulls work, pushes fail'. */
  readonly detail: string
  /** Stands in for the endpoint's `use` if only a part of it is down. */
  readonly refused?: string
  /** A sentence for the verdict, if only some clients or some images are affected. */
  readonly impact?: string
  readonly members?: Members
  /** The running versions, such as the tags of a stack's images. */
  readonly runs?: string
  /** The result of a stack's client. With 'none', only the swarm's list of tasks speaks for the state. */
  readonly client?: 'works' | 'fails' | 'none'
}

/** The hosts that stand in for each other. */
export interface Members {
  /** Singular, such as 'replica'. */
  readonly noun: string
  readonly up: number
  readonly of: number
  /** How many more may fail. Negative if too few are known to be up. */
  readonly spare: number
}

/** Data that users would miss, such as a registry's images. */
export interface DataItem {
  readonly name: string
  readonly inBackup: 'copy' | 'elsewhere' | 'disposable' | 'no'
  /** True if each backup set lists this data by its name, so that an older set may lack it. */
  readonly isDataPart?: true
  /** The playbook's reason why no backup has it. */
  readonly excuse?: string
  /** The parts of a loss (`DataState`) that mean this data. */
  readonly lostWith?: readonly string[]
  /** 'absent': the hosts lack it, and cannot tell whether they ever had it. */
  readonly judge: (facts: Facts) => 'there' | 'lost' | 'absent' | 'unknown'
}

/** Something that is wrong. Products say no more than that: `diagnosis/remedies.ts` says what to do. */
export interface Problem {
  readonly host?: HostName
  readonly text: string
  /** True for what a test client saw. It is shown only if nothing else explains it. */
  readonly isSymptom?: true
}

/** Asks a host for how many seconds it has seen each of the others down. */
export type DowntimeQuery = TypedQuery<{ readonly [host: HostName]: number }>

export type Verdict = 'ok' | 'at risk' | 'down' | 'data lost' | 'cannot tell'

export interface ServiceReport extends Service {
  readonly name: string
  /** False for what only carries other services, and so decides no verdict. */
  readonly hasClients: boolean
}

export interface DataReport extends Pick<DataItem, 'name' | 'inBackup'> {
  readonly state: ReturnType<DataItem['judge']>
}

/** The room on the disk of a folder. */
export interface Disk {
  readonly of: 'engine' | 'volume' | 'storage' | 'backups'
  /** Absent for a folder on the controller. */
  readonly host?: HostName
  readonly path: string
  readonly freeMb: number
  readonly isLow: boolean
}
