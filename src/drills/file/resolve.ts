import { parseDurationSeconds } from '../../plan/duration.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import type { Code } from '../../findings/registry.ts'
import { getOwn, mapValues } from '../../plan/collections.ts'
import {
  type AbortRule,
  type Drill,
  drillServices,
  type Phase,
  pickDrillComplianceFields,
} from '../../plan/drill.ts'
import { suggestName } from '../../plan/nearest.ts'
import type { HostName } from '../../plan/step.ts'
import type { DrillFile, Hosts } from '../../playbook/generated/drill.gen.ts'
import type { Path } from '../../playbook/placed.ts'
import type { Topology } from '../../playbook/topology.ts'
import { checkServiceFaults, listHostsWithFaults, resolveServiceClient } from './customServices.ts'
import { type ReportFinding, resolveFault, resolveRecovery, type SelectHosts } from './actions.ts'
import { listQuorumsToMonitor, matchQuorumNames } from './quorums.ts'
import { listEndpoints } from '../../procedures/catalog/endpoints.ts'
import type { AnswerType } from '../../plan/answers.ts'

type PhaseFile = NonNullable<DrillFile['phases']>[number]

/**
 * Turns a parsed drill file into a runnable drill, with concrete hosts, durations in seconds, and defaults.
 * @param recipes names of the recovery procedures that the drill may use
 */
export function resolveDrill(
  file: DrillFile,
  topology: Topology,
  recipes: readonly string[],
): { readonly drill: Drill; readonly findings: readonly Finding[] } {
  const findings: Finding[] = []
  const report: ReportFinding = (code, path, message, help) =>
    void findings.push(createFinding(code, path, message, help))
  const selectHosts: SelectHosts = (selector, path) => {
    if (selector === undefined) return []
    checkSelectorNames(selector, path, topology, report)
    const selected = selectMatchingHosts(selector, topology)
    const isReported = findings.some(finding => finding.path.join('.').startsWith(path.join('.')))
    if (selected.length === 0 && !isReported) {
      const help = 'name a host, or a role and a site that have hosts in common'
      report('RB0953', path, describeEmptyHostSelection(selector, topology), help)
    }
    return selected
  }
  const phases = resolvePhases(file, selectHosts, recipes, report)
  const { canaries = {}, guards = {} } = file
  if (!file.phases) report('RB0123', [], "the drill has no 'phases'", "add 'phases', or 'spare'")
  if (file.objectives?.rto?.restore ?? file.objectives?.rpo?.backup)
    report(
      'RB0947',
      ['objectives'],
      "only a drill with 'spare' measures 'restore' and 'backup'",
      'remove them',
    )
  const faultyHosts = listHostsWithFaults(phases)
  const client = resolveServiceClient(file, topology, faultyHosts)
  findings.push(...checkServiceFaults(topology, phases), ...client.findings)
  const hasRegistry = listEndpoints(topology).some(({ testClients }) => testClients?.includes('pull'))
  const stackClient = listEndpoints(topology).find(({ request }) => request)?.request
  const url = canaries.url ?? (canaries.service === undefined ? stackClient : undefined)
  const hasHttpClients = hasRegistry || url !== undefined
  const clientHost =
    canaries.from ??
    (hasHttpClients ? undefined : client.service?.host) ??
    chooseTestClientHost(topology, faultyHosts)
  if (!Object.hasOwn(topology.hosts, clientHost))
    report(
      'RB0950',
      ['canaries', 'from'],
      `'${clientHost}' is not a host of ${topology.name}`,
      suggestName(clientHost, Object.keys(topology.hosts), 'hosts'),
    )
  if ((hasHttpClients || !client.service) && faultyHosts.includes(clientHost))
    report(
      'RB0956',
      ['canaries'],
      `the drill's test clients run on host ${clientHost}, but the drill breaks that host, so they may report an outage while clients are still served`,
      "set 'canaries.from' to a host that the drill does not break",
    )
  if (!hasHttpClients && canaries.service === undefined)
    report(
      'RB0957',
      ['cluster'],
      `${topology.name} has no registry, and the drill names no other client, so it has nothing to measure`,
      "name a playbook with 'dtr' or 'registry', or set 'canaries.url' or 'canaries.service'",
    )
  const everySeconds = parseDurations({
    ...(hasRegistry && {
      pull: canaries.pull ?? '2s',
      push: canaries.push ?? '10s',
      metadata: canaries.metadata,
    }),
    ...(url !== undefined && { url: canaries.urlEvery ?? '2s' }),
    ...client.every,
  })
  if (hasHttpClients || client.service) checkServicesAreTested(file, everySeconds, hasRegistry, report)
  const drill: Drill = {
    ...resolveCommonKeys(file),
    require: guards.require ?? ['quorums-full', 'canaries-good'],
    abortWhen: resolveAbortRules(guards, topology, report),
    canaries: {
      from: clientHost,
      goodRun: canaries.goodRun ?? 3,
      everySeconds,
      ...(url !== undefined && { url }),
      ...(client.service && { service: client.service }),
    },
    phases,
  }
  return { drill, findings }
}

export function resolveCommonKeys(
  file: DrillFile,
): Omit<Drill, 'require' | 'abortWhen' | 'canaries' | 'phases'> {
  const { objectives = {}, guards = {}, roles = {} } = file
  const { excluded = [], ...people } = roles
  const { redundancy, ...rto } = objectives.rto ?? {}
  return {
    name: file.name,
    title: file.title ?? file.name,
    ...(file.owner !== undefined && { owner: file.owner }),
    ...(file.cadence !== undefined && { cadenceDays: Number.parseInt(file.cadence, 10) }),
    controls: file.controls ?? [],
    ...pickDrillComplianceFields(file),
    mode: file.mode ?? 'rehearse',
    objectives: {
      rtoSeconds: parseDurations(rto),
      ...(redundancy !== undefined && { redundancySeconds: parseDurationSeconds(redundancy) }),
      rpoSeconds: parseDurations(objectives.rpo ?? {}),
      ...(objectives.detect !== undefined && { detectSeconds: parseDurationSeconds(objectives.detect) }),
    },
    roles: people,
    excluded,
    maxDurationSeconds: parseDurationSeconds(guards.maxDuration ?? '8h'),
  }
}

function resolveAbortRules(
  { abortWhen = [] }: NonNullable<DrillFile['guards']>,
  topology: Topology,
  report: ReportFinding,
): readonly AbortRule[] {
  const resolveQuorum = (written: string, path: Path): string => {
    const names = listQuorumsToMonitor(topology).map(({ name }) => name)
    const [match, ...others] = matchQuorumNames(written, names)
    if (match !== undefined && others.length === 0) return match
    const problem = match === undefined ? 'is not a quorum' : 'matches several quorums'
    const message = `'${written}' ${problem} of ${topology.name}, so this rule never aborts the drill`
    report('RB0949', path, message, `write one of: ${names.join(', ')}`)
    return written
  }
  return abortWhen.map((rule, i) => {
    if ((rule.quorum === undefined) === (rule.canary === undefined))
      report(
        'RB0958',
        ['guards', 'abortWhen', i],
        'an abortWhen rule must name either a quorum or a canary',
        'as in { canary: pull, for: 10m } or { quorum: swarm raft, below: 2 }',
      )
    return {
      ...(rule.quorum !== undefined && {
        quorum: resolveQuorum(rule.quorum, ['guards', 'abortWhen', i, 'quorum']),
        below: rule.below ?? 1,
      }),
      ...(rule.canary !== undefined && { canary: rule.canary }),
      forSeconds: parseDurationSeconds(rule.for ?? '60s'),
    }
  })
}

/** Warns if an abort rule or an objective refers to a service to which the drill sends no test requests. */
function checkServicesAreTested(
  { guards, objectives }: DrillFile,
  everySeconds: Drill['canaries']['everySeconds'],
  hasRegistry: boolean,
  report: ReportFinding,
): void {
  const check = (name: string | undefined, path: Path, effect: string): void => {
    const service = drillServices.find(one => one === (name === 'images' ? 'push' : name))
    if (service === undefined || everySeconds[service] !== undefined) return
    const registryHelp = hasRegistry
      ? "set 'canaries.metadata' to an interval, such as 60s"
      : 'remove it, since the cluster has no registry'
    const clientHelp = `set 'canaries.service' to a service with 'client.${service}'`
    const otherHelp = service === 'url' ? "set 'canaries.url'" : registryHelp
    const help = service === 'read' || service === 'write' ? clientHelp : otherHelp
    report('RB0949', path, `the drill does not test ${service}, so ${effect}`, help)
  }
  for (const [i, { canary }] of (guards?.abortWhen ?? []).entries())
    check(canary, ['guards', 'abortWhen', i, 'canary'], 'this rule never aborts the drill')
  for (const kind of ['rto', 'rpo'] as const)
    for (const name of Object.keys(objectives?.[kind] ?? {}))
      check(name, ['objectives', kind, name], 'this objective is never measured')
}

function checkSelectorNames(selector: Hosts, path: Path, topology: Topology, report: ReportFinding): void {
  const reportIfUnknown = (
    code: Code,
    key: string,
    noun: string,
    name: string | undefined,
    validNames: string[],
  ) => {
    if (name === undefined || validNames.includes(name)) return
    const message = `'${name}' is not a ${noun} of ${topology.name}`
    report(code, [...path, key], message, suggestName(name, validNames, `${noun}s`))
  }
  const hosts = Object.keys(topology.hosts)
  const sites = [...new Set(Object.values(topology.hosts).flatMap(host => host.site ?? []))]
  reportIfUnknown('RB0950', 'host', 'host', selector.host, hosts)
  for (const name of selector.hosts ?? []) reportIfUnknown('RB0950', 'hosts', 'host', name, hosts)
  reportIfUnknown('RB0951', 'role', 'role', selector.role, Object.keys(topology.roles))
  reportIfUnknown('RB0952', 'site', 'site', selector.site, sites)
}

function describeEmptyHostSelection({ host, role }: Hosts, { roles }: Topology): string {
  const lacksRole = host !== undefined && role !== undefined && !getOwn(roles, role)?.includes(host)
  return `no host matches this selection${lacksRole ? `: ${host} does not have the role '${role}'` : ''}`
}

function selectMatchingHosts(
  { host, hosts = [], role, site, last: lastCount }: Hosts,
  topology: Topology,
): readonly HostName[] {
  const namedHosts = host === undefined ? hosts : [host, ...hosts]
  const matching = Object.keys(topology.hosts).filter(
    name =>
      (namedHosts.length === 0 || namedHosts.includes(name)) &&
      (role === undefined || getOwn(topology.roles, role)?.includes(name) === true) &&
      (site === undefined || topology.hosts[name]?.site === site),
  )
  return lastCount === undefined ? matching : matching.slice(-lastCount)
}

function parseDurations(texts: Partial<Record<string, string>>): Record<string, number> {
  return Object.fromEntries(
    Object.entries(texts).flatMap(([name, text]) =>
      text === undefined ? [] : [[name, parseDurationSeconds(text)]],
    ),
  )
}

/** Picks the host that sends a drill's test requests, preferring a host that the drill does not break. */
function chooseTestClientHost(
  { ucp, docker, registry, hosts }: Topology,
  faultyHosts: readonly HostName[],
): HostName {
  const candidates = [
    ...(ucp?.workers ?? []),
    ...docker.hosts,
    ...(registry?.hosts ?? []),
    ...Object.keys(hosts),
  ]
  return candidates.find(host => !faultyHosts.includes(host)) ?? candidates[0] ?? ''
}

function resolvePhases(
  file: DrillFile,
  hostsOf: SelectHosts,
  recipes: readonly string[],
  report: ReportFinding,
): readonly Phase[] {
  const countsByName = new Map<string, number>()
  return (file.phases ?? []).map((entry, i): Phase => {
    const kind = Object.keys(entry)[0] as keyof PhaseFile
    const settings = entry[kind] ?? {}
    const name = settings.id ?? kind
    const occurrence = (countsByName.get(name) ?? 0) + 1
    countsByName.set(name, occurrence)
    if (occurrence > 1 && settings.id !== undefined)
      report(
        'RB0954',
        ['phases', i, kind, 'id'],
        `two phases are called '${name}'`,
        'give one of them another name',
      )
    const common = {
      id: occurrence === 1 ? name : `${name}-${occurrence}`,
      title: settings.title ?? defaultPhaseTitles[kind],
      ...(settings.checkpoint !== undefined && { checkpoint: settings.checkpoint }),
      ...(settings.planned !== undefined && { plannedSeconds: parseDurationSeconds(settings.planned) }),
    }
    return resolvePhase(entry, common, ['phases', i, kind], hostsOf, recipes, report)
  })
}

function resolvePhase(
  entry: PhaseFile,
  common: Pick<Phase, 'id' | 'title' | 'checkpoint' | 'plannedSeconds'>,
  path: Path,
  hostsOf: SelectHosts,
  recipes: readonly string[],
  report: ReportFinding,
): Phase {
  if (entry.fault) {
    const faults = entry.fault.faults.map((fault, i) =>
      resolveFault(fault, [...path, 'faults', i], hostsOf, report),
    )
    return { ...common, kind: 'fault', faults }
  }
  if (entry.backup) return { ...common, kind: 'backup' }
  if (entry.detect)
    return {
      ...common,
      kind: 'detect',
      by: entry.detect.by ?? 'monitor',
      prompt: entry.detect.prompt ?? 'How did you notice the fault, and who was notified?',
      timeoutSeconds: parseDurationSeconds(entry.detect.timeout ?? '30m'),
    }
  if (entry.declare)
    return {
      ...common,
      kind: 'declare',
      prompt: entry.declare.prompt ?? 'Declare a disaster and start the recovery?',
      approve: entry.declare.approve ?? [],
      pointOfNoReturn: entry.declare.pointOfNoReturn ?? false,
    }
  const recovery = entry.recover ?? entry.failback
  if (recovery) {
    return {
      ...common,
      kind: entry.recover ? 'recover' : 'failback',
      ...resolveRecovery(recovery, path, recipes, report),
      hosts: hostsOf(recovery.on, [...path, 'on']),
      undoFaults: recovery.undoFaults ?? false,
    }
  }
  if (entry.verify)
    return {
      ...common,
      kind: 'verify',
      withinSeconds: parseDurationSeconds(entry.verify.within ?? '10m'),
      soakSeconds: parseDurationSeconds(entry.verify.soak ?? '0s'),
      groups: entry.verify.groups ?? 'full',
    }
  return {
    ...common,
    kind: 'manual',
    prompt: entry.manual?.prompt ?? '',
    ...(entry.manual?.assignee !== undefined && { assignee: entry.manual.assignee }),
    ...resolveExpectedAnswer(entry.manual?.expect ?? {}),
  }
}

function resolveExpectedAnswer(fields: { readonly [name: string]: string | number | boolean }) {
  const expect = mapValues(fields, field => (typeof field === 'string' ? field : typeof field) as AnswerType)
  const values = Object.entries(fields).filter(
    (entry): entry is [string, number | boolean] => typeof entry[1] !== 'string',
  )
  return { expect, ...(values.length > 0 && { passesWith: Object.fromEntries(values) }) }
}

const defaultPhaseTitles: { readonly [kind in keyof PhaseFile]-?: string } = {
  backup: 'Create a backup',
  fault: 'Inject the fault',
  detect: 'Detect the fault',
  declare: 'Decide whether to recover',
  recover: 'Recover',
  failback: 'Return to normal operation',
  verify: 'Verify that the cluster is healthy',
  manual: 'Manual task',
}
