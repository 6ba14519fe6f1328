import type { Exit } from '../../plan/exit.ts'
import type { Fact } from '../../plan/fact.ts'
import type { HostName, Op } from '../../plan/step.ts'
import type { Pool } from './pool.ts'

/** State of a server as the balancer reports it. 'none' means that the server has no health check. */
export type ServerState = 'up' | 'down' | 'drain' | 'maint' | 'none'

/** Identifies the configuration that a running balancer has loaded. */
export type LoadedConfig = { readonly description: string }

export type ServerStates = { readonly [pool: string]: { readonly [host: HostName]: ServerState } }

/** Address and port of each server, by pool and host. Servers whose name has never resolved are missing. */
type Endpoints = {
  readonly [pool: string]: { readonly [host: HostName]: { readonly address: string; readonly port: number } }
}

export type RuntimeState = LoadedConfig & {
  readonly servers: ServerStates
  readonly endpoints?: Endpoints
  /** How often systemd has restarted the load balancer. Set only while it keeps crashing; the other fields are empty then. */
  readonly restarts?: number
}

interface ConfigInput {
  readonly cluster: string
  readonly pools: readonly Pool[]
  /** Hosts to mark as down in the configuration. Used for NGINX, which cannot drain servers at run time. */
  readonly down: readonly HostName[]
  readonly hasSharedAddress: boolean
}

export interface ConfigText {
  readonly text: string
  /** Checksum of this configuration. The running load balancer reports it back, which proves that it has loaded the configuration. */
  readonly description: string
  readonly files?: readonly { readonly path: string; readonly text: string; readonly mode: string }[]
}

/** A load balancer's API for reading and changing the states of its servers without a reload. A server's name is its pool, a slash and its host. */
export interface RuntimeApi {
  readonly fact: Fact<RuntimeState>
  setState(state: 'ready' | 'drain', servers: readonly string[]): Op
  /** Waits until the drained servers have no open sessions, for at most `seconds`. */
  waitUntilIdle(servers: readonly string[], seconds: number): Op
  /**
   * Starts a background script that keeps new connections away from `servers` while they restart one by one.
   * The script sends all clients to the host named by `first`, until one of the servers has finished its restart.
   */
  startSteering(servers: readonly string[], first: HostName, seconds: number): Op
  stopSteering(servers: readonly string[]): Op
}

/** A load balancer program (HAProxy or NGINX) that runbook installs and configures. Its name is also that of its systemd unit. */
export interface BalancerProgram {
  /** The load balancer's name as shown in messages: 'HAProxy' or 'NGINX'. */
  readonly label: string
  readonly packages: {
    readonly debian: readonly string[]
    readonly redHat: readonly string[]
    /** Extra packages needed if the load balancers share an IP address. Their names are the same on all distributions. */
    readonly forSharedAddress: readonly string[]
  }
  /** Paths of the load balancer's live configuration file, and of the candidate file that is tested before it replaces the live one. */
  readonly paths: { readonly config: string; readonly candidate: string }
  renderConfig(input: ConfigInput): ConfigText
  /** Command that validates a load balancer configuration. The caller appends the file name. */
  readonly testCommand: readonly string[]
  /** Shell script that installs the validated configuration file and reloads the load balancer. */
  readonly activateScript: string
  readonly fact: Fact<LoadedConfig>
  /** The API for draining servers at run time. Null for NGINX, which drains a server by a reload that marks it as down. */
  readonly runtime: RuntimeApi | null
  /** True if the load balancer always opens its local status port, and not only when keepalived needs that port. */
  readonly alwaysUsesStatusPort: boolean
  /** Shell code for keepalived's check script that succeeds if a server of the product `$1` is reachable. */
  readonly serverCheckScript: string
  simulateConfigTest(text: string, path: string, release: string): Exit
}
