import type { LoadBalancerSpec } from '../../playbook/topology.ts'
import { haproxyProgram } from './haproxy.ts'
import { nginxProgram } from './nginx.ts'
import type { ManagedSpec } from './pools.ts'
import type { BalancerProgram, RuntimeApi } from './program.ts'

export type ProgramName = ManagedSpec['kind']

export const balancerPrograms: Readonly<Record<ProgramName, BalancerProgram>> = {
  haproxy: haproxyProgram,
  nginx: nginxProgram,
}

export const programNames = Object.keys(balancerPrograms) as readonly ProgramName[]

/** Returns the runtime API of the playbook's balancer, or null if the balancer has none or is external. */
export function findRuntimeApi(spec: LoadBalancerSpec): RuntimeApi | null {
  return spec.kind === 'external' ? null : balancerPrograms[spec.kind].runtime
}
