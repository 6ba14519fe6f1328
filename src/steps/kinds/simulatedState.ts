import type { MutableJson, Simulation } from '../../simulator/simulation.ts'

/** The state that playbook steps keep on a simulated host, stored at `state.steps`. */
export interface SimulatedStepState {
  /** 'user:group' by path. A path that is not listed belongs to root:root. */
  readonly owners: { [path: string]: string }
  readonly users: {
    [name: string]: {
      uid: number
      group: string
      groups: string[]
      shell: string
      home: string
      comment?: string
      password?: string
    }
  }
  /** The record of the SSH keys and groups that playbooks have added to users. */
  additions?: readonly { readonly playbook: string; readonly name: string; readonly line: string }[]
  /** The id of each Unix group on the simulated host, by name. The groups that are created automatically for users are not listed. */
  groups?: { readonly [name: string]: number }
  /** Time zone, locale and loaded kernel modules. */
  system?: { readonly [name: string]: string }
  readonly mounts: { [path: string]: { source: string; type: string; options?: string } }
  readonly sysctl: { [name: string]: string }
  /** The HAProxy servers that are drained, each named by its backend and its server name. */
  drained?: readonly string[]
  boots?: number
  /** Whether each firewall rule exists, keyed by 'PORT SOURCE'. The key `active` says whether the firewall is on. */
  firewall?: { readonly [rule: string]: boolean }
  /** The state saved for each rollback, by record name. A null file means that the file did not exist. */
  undo?: {
    readonly [note: string]: {
      readonly files?: { readonly [path: string]: { readonly content: string; readonly mode: string } | null }
      readonly owners?: { readonly [path: string]: string }
      readonly firewall?: { readonly [rule: string]: boolean }
      readonly createdGroup?: string
      /** State that a built-in step has saved for its rollback, such as the previous specs of a stack's services. */
      readonly text?: string
      readonly run?: string
      readonly unfinished?: true
    }
  }
}

const INITIAL_STATE: SimulatedStepState = {
  owners: {},
  users: { root: { uid: 0, group: 'root', groups: ['root'], shell: '/bin/bash', home: '/root' } },
  mounts: {},
  sysctl: {
    'vm.max_map_count': '65530',
    'vm.swappiness': '60',
    'net.ipv4.ip_forward': '0',
    'net.ipv4.conf.all.accept_redirects': '1',
    'net.ipv4.conf.all.send_redirects': '1',
    'net.ipv4.tcp_syncookies': '1',
    'fs.inotify.max_user_instances': '128',
  },
}

/** Returns a simulated host's state, or a default. The default is not stored, so that reading never changes the host. */
export function readSimulatedHostState(simulation: Simulation, host: string): SimulatedStepState {
  return (
    (simulation.hosts[host]?.state['steps'] as unknown as SimulatedStepState | undefined) ?? INITIAL_STATE
  )
}

/** Users that exist on every fresh installation. */
const SYSTEM_USERS = ['bin', 'daemon', 'games', 'mail', 'man', 'nobody', 'sync', 'sys', 'www-data']

export function hasUser(simulation: Simulation, host: string, name: string): boolean {
  return readSimulatedHostState(simulation, host).users[name] !== undefined || SYSTEM_USERS.includes(name)
}

export function getMutableSimulatedHostState(simulation: Simulation, host: string): SimulatedStepState {
  const simulatedHost = simulation.hosts[host]
  if (simulatedHost === undefined) throw new Error(`the simulation has no host ${host}`)
  simulatedHost.state['steps'] ??= structuredClone(INITIAL_STATE) as unknown as MutableJson
  return simulatedHost.state['steps'] as unknown as SimulatedStepState
}
