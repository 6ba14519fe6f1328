import { isAbsolute, join } from 'node:path'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { type Code, getFindingDoc } from '../../findings/registry.ts'
import { getOwn } from '../../plan/collections.ts'
import { suggestName } from '../../plan/nearest.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import type { Topology } from '../../playbook/topology.ts'
import { changeContainer } from './comparable.ts'
import { toTexts } from './compose/service.ts'
import type { ComposeProblem, Stack } from './compose/readStack.ts'
import {
  findNamedFile,
  formatPlaceholder,
  getComposeFolder,
  getStackFolder,
  readComposeFiles,
} from './declared.ts'

export function checkStacks(topology: Topology): readonly Finding[] {
  const { stacks, ucp, swarm } = topology
  if (stacks === undefined) return []
  if (!ucp && !swarm)
    return [createFinding('RB1301', ['stacks'], 'stacks need a swarm', "add 'swarm' or 'ucp'")]
  return stacks.flatMap(spec => {
    // The list is empty if a Compose file could not be read. That error was already reported when the playbook was loaded.
    if (spec.files.length === 0) return []
    const reading = readComposeFiles(topology, spec)
    if ('problems' in reading) return reading.problems.map(problem => reportInFile('RB1302', spec, problem))
    const checks = [checkSecrets, checkFiles, checkSize, checkReferredNames, checkSurprises]
    return checks.flatMap(check => check(spec, reading.stack))
  })
}

function reportInFile(
  code: Code,
  spec: StackSpec,
  { file, line, message }: ComposeProblem,
  help = getFindingDoc(code).fix,
): Finding {
  const index = spec.files.findIndex(({ path }) => path === file)
  return createFinding(code, ['stacks', spec.name, 'files', index], `${file}:${line}: ${message}`, help)
}

function checkSecrets(spec: StackSpec, { secrets, services }: Stack): readonly Finding[] {
  const keys = secrets.map(({ key }) => key)
  const unknown = Object.keys(spec.secrets).filter(key => !keys.includes(key))
  return [
    ...unknown.map(key => {
      const help =
        keys.length === 0
          ? `declare it there: secrets: { ${key}: { external: true } }`
          : suggestName(key, keys, 'secrets')
      const message = `the Compose files have no secret '${key}'`
      return createFinding('RB1303', ['stacks', spec.name, 'secrets', key], message, help)
    }),
    ...Object.keys(spec.secretVariables).flatMap(name =>
      services
        .filter(service =>
          JSON.stringify(changeContainer(service.spec, { Env: [] })).includes(formatPlaceholder(name)),
        )
        .map(service => {
          const message = `service ${service.name} uses the secret variable ${name} outside of 'environment'`
          const help = 'pass it in the environment, or as a secret'
          return reportInFile('RB1303', spec, { ...service, message }, help)
        }),
    ),
  ]
}

function checkFiles(spec: StackSpec, { configs }: Stack): readonly Finding[] {
  const isOutside = (path: string): boolean =>
    isAbsolute(path) || !join(getComposeFolder(spec.name), path).startsWith(`${getStackFolder(spec.name)}/`)
  return [
    ...configs.flatMap(config => {
      if (config.source === undefined || findNamedFile(spec, config.source)) return []
      const named = getOwn(spec.namedFiles, config.source)
      const why = named && 'unusable' in named ? named.unusable : `file '${config.source}' cannot be read`
      return reportInFile('RB1303', spec, { ...config, message: `config ${config.key}: ${why}` })
    }),
    ...spec.envFiles.filter(isOutside).map(path => {
      const help = "move the env_file to the first Compose file's folder, or at most one folder above"
      const message = `env_file '${path}' is too far above the Compose file's folder`
      return createFinding('RB1303', ['stacks', spec.name, 'files'], message, help)
    }),
  ]
}

/**
 * Maximum number of replicas of a service. With more, the list of tasks would certainly exceed the 4 MiB
 * limit on a query's output.
 */
const MAX_TASKS = 5_000

function checkSize(spec: StackSpec, { services }: Stack): readonly Finding[] {
  return services.flatMap(service => {
    const { Replicated, ReplicatedJob } = service.spec.Mode
    const count = Replicated?.Replicas ?? ReplicatedJob?.TotalCompletions ?? 0
    const message = `service ${service.name} has ${count} replicas, and the limit is ${MAX_TASKS}`
    return count > MAX_TASKS ? reportInFile('RB1323', spec, { ...service, message }) : []
  })
}

function checkReferredNames(spec: StackSpec, { services }: Stack): readonly Finding[] {
  const { keep = {}, variables, beforeRelease = {} } = spec
  const checkName = (name: string, path: Finding['path'], knownNames: readonly string[], noun: string) => {
    if (knownNames.includes(name)) return []
    const help = suggestName(name, knownNames, `${noun}s`)
    return createFinding('RB1333', ['stacks', spec.name, ...path], `the stack has no ${noun} '${name}'`, help)
  }
  const serviceNames = services.map(({ name }) => name)
  const replicatedNames = services.filter(service => service.spec.Mode.Replicated).map(({ name }) => name)
  return [
    ...(keep.variables ?? []).flatMap((name, i) =>
      checkName(name, ['keep', 'variables', i], Object.keys(variables), 'variable'),
    ),
    ...(keep.replicas ?? []).flatMap((name, i) =>
      checkName(name, ['keep', 'replicas', i], replicatedNames, 'replicated service'),
    ),
    ...Object.keys(beforeRelease).flatMap(name =>
      checkName(name, ['beforeRelease', name], serviceNames, 'service'),
    ),
  ]
}

function checkSurprises(
  spec: StackSpec,
  { ignored, exposedPorts, services, unsetVariables }: Stack,
): readonly Finding[] {
  const path = ['stacks', spec.name, 'variables']
  const givenValues = Object.values(spec.variables)
  return [
    ...ignored.map(problem => reportInFile('RB1304', spec, problem)),
    ...exposedPorts.map(problem =>
      reportInFile(
        'RB1306',
        spec,
        problem,
        'unpublish the port and let clients use an overlay network, or delete the IP address if the port may be public',
      ),
    ),
    ...services.flatMap(service =>
      (service.spec.TaskTemplate.ContainerSpec.Mounts ?? [])
        .filter(({ Source }) => Source?.startsWith(getStackFolder(spec.name)))
        .map(({ Source = '' }) => {
          const message = `service ${service.name} mounts a relative path, so each of its nodes needs ${Source}`
          const help = 'use a config, a volume or an absolute path'
          return reportInFile('RB1304', spec, { ...service, message }, help)
        }),
    ),
    ...unsetVariables.map(name => {
      const help = `.env is not read. For a secret, export it and add \`secretVariables: { ${name}: env:${name} }\` to the stack; other values go under 'variables'. If it may be empty, write \`\${${name}:-}\``
      return createFinding('RB1305', path, `the variable ${name} has no value, so it is empty`, help)
    }),
    ...Object.entries(spec.variables)
      .filter(([name, value]) => looksLikeReference(name, value))
      .map(([name, value]) => {
        const help = "if this is a reference to a secret, move it to 'secretVariables'"
        return createFinding('RB1305', [...path, name], `${name} is set to the literal text '${value}'`, help)
      }),
    ...services.flatMap(service =>
      Object.entries(toTexts(service.spec.TaskTemplate.ContainerSpec.Env))
        .filter(([name, value]) => looksLikeReference(name, value) && !givenValues.includes(value))
        .map(([name, value]) => {
          const message = `${name} of service ${service.name} is set to the literal text '${value}'`
          const help = `write \`\${${name}}\` there, and add \`secretVariables: { ${name}: ${value} }\` to the stack`
          return reportInFile('RB1305', spec, { ...service, message }, help)
        }),
    ),
  ]
}

/**
 * True if a plain variable's value looks like a secret reference, such as `env:DB_PASSWORD`. Values such as `env:prod` or
 * `file:data.db` can be ordinary text, so they count only if the variable's name suggests a password.
 */
function looksLikeReference(name: string, value: string): boolean {
  const isPassword = /(PASSWORD|PASSWD|PASS|PWD|SECRET|TOKEN|KEY)$/i.test(name)
  return /^env:[A-Z_][A-Z\d_]*$/.test(value) || (isPassword && /^(env|file|cmd|prompt):./.test(value))
}
