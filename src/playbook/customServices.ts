import type { HostName } from '../plan/step.ts'
import type { CustomServiceSection } from './generated/schema.gen.ts'
import type { Path } from './placed.ts'
import type { Interpolated } from './steps.ts'

/** The settings under `services:` whose value is a command or a folder. Nested keys are joined with a dot. */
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
  /**
   * Key path of the service's definition, for error messages. If an included step file defines the service, the path starts at
   * the `uses` step that includes the file.
   */
  readonly path: Path
  readonly hosts: readonly HostName[]
  /** Names of the systemd units, without `.service`. */
  readonly units: readonly string[]
  /** Names of the packages whose upgrade restarts the service. A trailing `*` is a wildcard. */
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

/**
 * Merges the playbook's services with the services of included step files. On a name clash, the playbook's service wins.
 * If a step file is included twice, a host name is appended to the second service's name to keep it unique.
 */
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
