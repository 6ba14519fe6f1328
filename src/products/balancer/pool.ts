import type { HostName } from '../../plan/step.ts'
import type { Frontend } from '../../playbook/topology.ts'

export interface Server {
  /** The playbook's name for the host, also used as the server's name in the balancer. */
  readonly host: HostName
  readonly address: string
  readonly port: number
  /** Port of the health check; may differ from `port`. */
  readonly checkPort: number
  /** Overrides the pool's health check protocol for this server, while TLS is switched on or off one server at a time. */
  readonly scheme?: 'http' | 'https'
}

/** A port on which the load balancer listens, and the backend servers behind that port. */
export interface Pool {
  /** Name of the backend, such as 'dtr_https'. */
  readonly name: string
  readonly product: 'ucp' | 'dtr' | 'registry'
  readonly bind: string
  readonly port: number
  /** Host name that clients use. Health checks send it as the Host header, since the products refuse unknown names. */
  readonly clientName: string
  readonly servers: readonly Server[]
  /** The pool's HTTP health check. By default, the `_ping` endpoint must answer 200 over TLS. */
  readonly check?: HealthCheck
  /** True if all connections from one client address go to the same server. */
  readonly isSticky?: boolean
}

/** An HTTP health check: the path to request and the accepted status codes. */
export interface HealthCheck {
  readonly path: string
  readonly answers: readonly number[]
  /** True if the server uses plain HTTP instead of TLS. */
  readonly isPlain: boolean
}

export const toListener = ({ bind, port, name }: Frontend) => ({ bind, port, clientName: name })
