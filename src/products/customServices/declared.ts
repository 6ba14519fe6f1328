/**
 * Evaluates the expressions in the `services:` sections of the playbook and of included files, once for each host of a service.
 */
import { createFinding, type Finding } from '../../findings/finding.ts'
import { cacheByPair } from '../../plan/cached.ts'
import { mapValues } from '../../plan/collections.ts'
import { countNeededMembers } from '../../plan/quorum.ts'
import type { HostName, Value } from '../../plan/step.ts'
import type { CustomServiceSpec, ServiceCommand } from '../../playbook/customServices.ts'
import type { Topology } from '../../playbook/topology.ts'
import { type KeyPath, StepError, UndecidedError } from '../../steps/errors.ts'
import { createLanguageWithFacts, type ExpressionLanguage } from '../../steps/language/expression.ts'
import { HostScopes } from '../../steps/language/hostScopes.ts'
import { expandLoops, selectExpressionLanguage } from '../../steps/language/loops.ts'
import { getFactCelTypes, resolveHostFacts, resolveOutputOfItem } from '../../steps/language/playbookFacts.ts'
import { createValueReader } from '../../steps/language/reader.ts'
import type { Scope } from '../../steps/language/scope.ts'
import { createUncheckedPipesError, withStopAtFirstError } from '../../steps/language/stopAtFirstError.ts'
import { type Machine, nameServiceRole } from '../../plan/machine.ts'

/**
 * These user commands change something, so they are run in a mode that stops at the first error.
 * The other commands are read-only, and are run with the shell's default error handling.
 */
const STRICT_COMMANDS: ReadonlySet<string> = new Set<ServiceCommand>([
  'handOver',
  'bootstrap',
  'members.add',
  'members.remove',
  'client.write',
  'data.dump',
  'data.load',
  'data.reset',
  'data.trial',
])

/**
 * One host of a service, with the user's commands evaluated for that host.
 * Some commands are rewritten to stop at the first error. Use `withoutStrictness` to get their original text.
 */
export interface ServiceMember extends Pick<CustomServiceSpec, 'commands'> {
  readonly host: HostName
  readonly address: string
  readonly env: { readonly [name: string]: Value }
}

export interface CustomService extends Omit<CustomServiceSpec, 'hosts' | 'commands' | 'env' | 'needs'> {
  readonly needs: 'majority' | number
  /** Number of members that must be healthy. */
  readonly needed: number
  readonly members: readonly ServiceMember[]
  /**
   * The playbook's other hosts, which may be former members of this service.
   * Their commands are evaluated with the variables of the first member.
   */
  readonly otherHosts: readonly ServiceMember[]
  /** Machines that still run the service although they were removed from the playbook. A plan cannot query these machines. */
  readonly outsiders?: readonly Machine[]
}

export function hasCommand({ members }: CustomService, key: ServiceCommand): boolean {
  return members[0]?.commands[key] !== undefined
}

interface DeclaredServices {
  readonly services: readonly CustomService[]
  readonly findings: readonly Finding[]
  /** Services that could not be evaluated, because their members are unknown until the hosts are queried. */
  readonly unguarded?: readonly CustomServiceSpec[]
}

const servicesBySpecs = new WeakMap<readonly CustomServiceSpec[], DeclaredServices>()

export function listCustomServices(topology: Topology): readonly CustomService[] {
  const { services } = readDeclaredServices(topology)
  return topology.stillServing ? withOutsiders(services, topology.stillServing) : services
}

const withOutsiders = cacheByPair((services: readonly CustomService[], machines: readonly Machine[]) =>
  services.map(service => ({
    ...service,
    outsiders: machines.filter(({ roles }) => roles.includes(nameServiceRole(service))),
  })),
)

/**
 * Evaluates the playbook's `services:` section. A service with an invalid expression is left out, and is reported in `findings`.
 */
export function readDeclaredServices(topology: Topology): DeclaredServices {
  const { services: specs, vars = {}, hostVars = {} } = topology
  if (!specs) return { services: [], findings: [] }
  return servicesBySpecs.getOrInsertComputed(specs, () => {
    const language = createLanguageWithFacts(getFactCelTypes(topology), vars, ...Object.values(hostVars))
    const findScopes = createScopeFinder(topology, language)
    const findings: Finding[] = []
    const unguarded: CustomServiceSpec[] = []
    const services = specs.flatMap(spec => {
      const scopes = findScopes(spec)
      if (scopes === undefined) {
        unguarded.push(spec)
        const message = `runbook cannot protect the quorum of ${spec.name}, because its members depend on facts from the hosts`
        findings.push(
          createFinding(
            'RB1424',
            [...getIncludingStepPath(spec), 'uses'],
            message,
            "select the members with 'hosts'",
          ),
        )
        return []
      }
      const reportOnce = (error: StepError): void => {
        const finding = reportExpressionError(spec, error)
        if (!findings.some(({ path }) => path.join() === finding.path.join())) findings.push(finding)
      }
      try {
        return groupMembers(
          spec,
          scopes.map(scope => evaluateMember(spec, scope, language, reportOnce)),
          evaluateOtherHosts(spec, scopes, language),
        )
      } catch (error) {
        findings.push(reportExpressionError(spec, error))
        return []
      }
    })
    return { services, findings, unguarded }
  })
}

/**
 * Creates a function that takes a service and returns the playbook variables for each of the service's hosts.
 * That function returns undefined if the variables cannot be determined without querying the hosts.
 */
function createScopeFinder(topology: Topology, language: ExpressionLanguage) {
  const hostScopes = new HostScopes(topology, new Map(), host => resolveHostFacts(topology, host, new Map()))
  const scopesByFile = new Map<string, ReadonlyMap<HostName, Scope>>()
  const undecidedPaths: KeyPath[] = []
  try {
    expandLoops(topology.services?.some(isFromStepFile) ? (topology.steps ?? []) : [], {
      language,
      scopeOf: host => hostScopes.of(host),
      pathOf: (_, name) => ['vars', name],
      readOutputOfItem: (...args) => resolveOutputOfItem(topology, ...args),
      reportError: () => undefined,
      reportUndecided: path => undecidedPaths.push(path),
      onIncludedFile: (path, scopes) =>
        scopesByFile.set(path.join(), new Map([...scopes, ...(scopesByFile.get(path.join()) ?? [])])),
    })
  } catch (error) {
    // Errors in steps are ignored here and in `reportError` above, because the validation of the steps reports them.
    if (!(error instanceof StepError)) throw error
  }
  return (spec: CustomServiceSpec): readonly Scope[] | undefined => {
    if (!isFromStepFile(spec)) return spec.hosts.map(host => hostScopes.of(host))
    const scopes = spec.hosts.flatMap(
      host => scopesByFile.get(getIncludingStepPath(spec).join())?.get(host) ?? [],
    )
    const isUndecided = undecidedPaths.some(path => path.every((key, i) => key === spec.path[i]))
    return isUndecided || scopes.some(({ later: laterValues = [] }) => laterValues.length > 0)
      ? undefined
      : scopes
  }
}

/**
 * For a service that is declared in an included file, returns the YAML path of the step that includes the file.
 * That is the service's own path without the final `services.NAME`.
 */
const getIncludingStepPath = ({ path }: CustomServiceSpec) => path.slice(0, -2)

const isFromStepFile = ({ path }: CustomServiceSpec): boolean => path[0] === 'steps'

function evaluateMember(
  { commands, env }: CustomServiceSpec,
  scope: Scope,
  language: ExpressionLanguage,
  report?: (error: StepError) => void,
): ServiceMember {
  const evaluate = createValueReader(selectExpressionLanguage(scope, language), scope)
  const evaluateCommand = (text: string, key: string): string => {
    const path = key.split('.')
    const script = evaluate.text(text, path)
    if (!STRICT_COMMANDS.has(key)) return script
    return withStopAtFirstError(script, problem => report?.(createUncheckedPipesError(problem, path)))
  }
  return {
    host: scope.host.name,
    address: scope.host.address,
    commands: mapValues(commands, evaluateCommand),
    env: mapValues(env, (text, name) => evaluate.value(text, ['env', name])),
  }
}

/**
 * Evaluates a service's commands for the hosts that may be former members.
 * A host that lacks a setting for these commands just gets no commands.
 */
function evaluateOtherHosts(
  spec: CustomServiceSpec,
  scopes: readonly Scope[],
  language: ExpressionLanguage,
): readonly ServiceMember[] {
  const [memberScope] = scopes
  const canHaveFormerMembers = spec.commands['members.list'] !== undefined
  if (!memberScope || !canHaveFormerMembers) return []
  const nonMembers = memberScope.hosts.filter(({ name }) => !scopes.some(({ host }) => host.name === name))
  return nonMembers.map(host => {
    try {
      return evaluateMember(spec, { ...memberScope, host }, language)
    } catch (error) {
      if (!(error instanceof StepError)) throw error
      return { host: host.name, address: host.address, commands: {}, env: {} }
    }
  })
}

/** Returns one service that contains all members. With `needs: each`, returns a separate one-member service for each member. */
function groupMembers(
  spec: CustomServiceSpec,
  members: readonly ServiceMember[],
  otherHosts: readonly ServiceMember[],
): readonly CustomService[] {
  const { hosts: _, commands: __, env: ___, needs, ...settings } = spec
  if (needs === 'each')
    return members.map(member => ({
      ...settings,
      name: `${spec.name}-${member.host}`,
      needs: 1,
      needed: 1,
      members: [member],
      otherHosts: [],
    }))
  const needed = needs === 'majority' ? countNeededMembers({}, members.length) : needs
  return members.length === 0 ? [] : [{ ...settings, needs, needed, members, otherHosts }]
}

function reportExpressionError({ name, path }: CustomServiceSpec, error: unknown): Finding {
  if (error instanceof UndecidedError) {
    const message = `the commands of ${name} cannot depend on 'machine' or 'facts'`
    return createFinding('RB0904', path, message, 'make the command look up that value itself')
  }
  if (!(error instanceof StepError)) throw error
  return createFinding(error.code, error.variablePath ?? [...path, ...error.path], error.message, error.help)
}
