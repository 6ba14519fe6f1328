import type { HostName } from '../plan/step.ts'
import type { CustomServiceSection } from './generated/schema.gen.ts'
import type { Path } from './placed.ts'
import type { Interpolated } from './steps.ts'

/** The keys of a service that hold a command or a folder. A dot stands between a section and its key. */
export type ServiceCommand =
  | 'healthy'
  | 'leader'
  | 'handOver'
  | 'identity'
  | 'bootstrap'
  | 'position'
  | `members.${'list' | 'add' | 'remove'}`
  | `client.${'read' | 'write'}`
  | `data.${'copy' | 'dump' | 'load' | 'folder' | 'count' | 'reset' | 'trial'}`

/** A service under `services:` of the playbook or of a step file. Its expressions are not yet evaluated. */
export interface CustomServiceSpec {
  readonly name: string
  /** The path of its key. For a step file, the path begins with that of the `uses` step. */
  readonly path: Path
  readonly hosts: readonly HostName[]
  /** Names of the systemd units, without `.service`. */
  readonly units: readonly string[]
  /** Names of packages. A final asterisk stands for any ending. */
  readonly packages: readonly string[]
  readonly needs: 'majority' | 'each' | number
  readonly commands: { readonly [key in ServiceCommand]?: Interpolated }
  readonly env: { readonly [name: string]: Interpolated }
  readonly withinSeconds: number
  readonly whenLost?: string
  readonly data?: NonNullable<CustomServiceSection['data']>
}

export function resolveCustomService(
  name: string,
  section: CustomServiceSection,
  path: Path,
  hosts: readonly HostName[],
): CustomServiceSpec {
  const { needs = 'majority', healthy, leader, handOver, client, env = {}, whenLost, data } = section
  const { identity, bootstrap, position, members } = section
  const units = (section.unit ?? [name]).map(unit => unit.replace(/\.service$/, ''))
  const commands = {
    ...{ healthy, leader, handOver, 'client.read': client?.read, 'client.write': client?.write },
    ...{ identity, bootstrap, position },
    ...{ 'members.list': members?.list, 'members.add': members?.add, 'members.remove': members?.remove },
    ...{
      'data.copy': data?.copy,
      'data.folder': data?.folder,
      'data.reset': data?.reset,
      'data.trial': data?.trial,
    },
    ...{ 'data.dump': data?.dump, 'data.load': data?.load, 'data.count': data?.count },
  }
  return {
    name,
    path,
    hosts,
    units,
    packages: section.packages ?? units.map(unit => `${unit.replace(/@.*/, '')}*`),
    needs: needs === 'one' ? 1 : (needs as CustomServiceSpec['needs']),
    commands: Object.fromEntries(Object.entries(commands).filter(([, text]) => text !== undefined)),
    env,
    withinSeconds: section.withinSeconds ?? 120,
    ...(whenLost !== undefined && { whenLost }),
    ...(data && { data }),
  }
}

/** Names collide if a step file is used twice. */
export function mergeCustomServices(
  ofPlaybook: readonly CustomServiceSpec[],
  ofFiles: readonly CustomServiceSpec[],
): readonly CustomServiceSpec[] {
  const notOverridden = ofFiles.filter(({ name }) => !ofPlaybook.some(declared => declared.name === name))
  const renamed = notOverridden.map((spec, i) => {
    const isNameTaken = notOverridden.findIndex(({ name }) => name === spec.name) < i
    const getsHostSuffixLaterAnyway = spec.needs === 'each'
    const uniqueName = `${spec.name}-${spec.hosts[0] ?? ''}`
    return isNameTaken && !getsHostSuffixLaterAnyway ? { ...spec, name: uniqueName } : spec
  })
  return [...ofPlaybook, ...renamed]
}
