import { join } from 'node:path'
import { isPair, isScalar, parseDocument, visit } from 'yaml'
import { scriptCommand } from '../../os/scriptCall.ts'
import { isObject } from '../../plan/check.ts'
import { getOwn, mapValues } from '../../plan/collections.ts'
import type { Command, Op, Value } from '../../plan/step.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import { parseComposeYaml } from './compose/parseYaml.ts'
import type { StackService } from './compose/readStack.ts'
import { filterByName, PIN, STACK_LABEL, type Texts } from './compose/spec.ts'
import {
  type DeclaredStack,
  findNamedFile,
  getComposeFolder,
  getStackFolder,
  identifyObject,
  isExactFile,
  listLogins,
  type ManagedObject,
  shortenName,
} from './declared.ts'
import { configScript, deployScript, OWNER_LABEL, removeScript, secretScript } from './scripts.ts'
import { toVariablesEnv } from './liveStack.ts'

/** An image name with its digest, and the position in a Compose file at which it replaces the original image name. */
type Pin = StackService['imageAt'] & { readonly image: string }

export interface Deployment {
  readonly pins: readonly Pin[]
  readonly isPruning: boolean
  /**
   * Outdated secrets and configs to remove before deploying. No service uses them, and no release in the
   * rollback history needs them.
   */
  readonly unused: readonly string[]
  /**
   * Existing configs to reuse instead of creating new configs. Maps the name that runbook would have chosen to the existing name.
   */
  readonly adoptedConfigs?: Texts
  /** Replica counts that override the counts in the Compose files, by service. */
  readonly replicas?: { readonly [service: string]: Value }
  /** True if an image registry is down. `docker stack deploy` then runs with `--resolve-image=never`. */
  readonly isOffline?: boolean
  /** A final edit to apply to each Compose file. If only a part of the stack is deployed, `text` is JSON instead of YAML. */
  readonly editFile?: (text: string, path: string) => string
}

export function stackScriptOp(
  script: string,
  name: string,
  args: readonly Value[],
  input: Omit<Command, 'argv'> = {},
): Op {
  return { exec: { ...scriptCommand(script, `runbook-stack-${name}`, args), ...input }, timeoutSeconds: 600 }
}

/** Builds the ops that bring a stack's files, secrets and configs to the manager, and deploy them. */
export function buildDeployOps(
  playbook: string,
  spec: StackSpec,
  declared: DeclaredStack,
  deployment: Deployment,
): readonly Op[] {
  const { ops, args, env, receiptOps } = prepareDeployment(playbook, spec, declared, deployment)
  const deployOp = stackScriptOp(deployScript, 'deploy', [getStackFolder(spec.name), ...args], { env })
  return [...ops, deployOp, ...receiptOps]
}

/**
 * Prepares a run of `deployScript`. Returns the script's environment and its arguments, except for the first argument.
 * Also returns the operations to run before the script (`ops`) and after it (`receiptOps`).
 */
export function prepareDeployment(
  playbook: string,
  spec: StackSpec,
  declared: DeclaredStack,
  deployment: Deployment,
) {
  const { pins, isPruning, isOffline, unused, adoptedConfigs = {}, replicas = {} } = deployment
  const folder = getComposeFolder(spec.name)
  const namesFile = `${folder}/.names.yml`
  const write = (path: string, content: Value) => ({ write: path, content, mode: '0600' })
  const composeFiles = [
    ...spec.files.map(({ path, text }, i) => {
      const pinsOfFile = pins.filter(({ file }) => file === path)
      const edited = editServices(pinImages(text, pinsOfFile), declared, Object.keys(replicas), spec)
      return write(`${folder}/.compose-${i + 1}.yml`, deployment.editFile?.(edited, path) ?? edited)
    }),
    ...(declared.secrets.length + declared.configs.length > 0
      ? [write(namesFile, renderExternalConfigsFile(declared, adoptedConfigs))]
      : []),
  ]
  const ownLabels = { [STACK_LABEL]: spec.name, [OWNER_LABEL]: playbook }
  const listFlags = ({ labels, templateDriver }: ManagedObject): readonly string[] => [
    ...Object.entries({ ...labels, ...ownLabels }).map(([name, value]) => `--label=${name}=${value}`),
    ...(templateDriver ? [`--template-driver=${templateDriver}`] : []),
  ]
  const buildSecretOp = (secret: ManagedObject, file: string): Op => {
    const id = identifyObject(secret)
    const args = [spec.name, id, shortenName(secret.name), file, secret.key, ...listFlags(secret)]
    const env = {
      [`SECRET_${id}`]: secret.content,
      EXACT: isExactFile(secret.content) ? 'x' : '',
      PLAIN_NAME: secret.name,
      LABELS: JSON.stringify({ ...secret.labels, ...ownLabels }),
    }
    return stackScriptOp(secretScript, 'secret', args, { env })
  }
  const newConfigs = declared.configs.filter(({ name }) => !Object.hasOwn(adoptedConfigs, name))
  const counts = Object.values(replicas).map((count, i) => [nameReplicasVariable(i), count] as const)
  const variables = { ...spec.variables, ...Object.fromEntries(counts), ...declared.secretVariables }
  const flags = [
    ...composeFiles.map(file => `--compose-file=${file.write}`),
    ...(Object.keys(spec.logins).length > 0 ? ['--with-registry-auth'] : []),
    ...(isPruning ? ['--prune'] : []),
    ...(isOffline ? ['--resolve-image=never'] : []),
  ]
  const ops: readonly Op[] = [
    ...composeFiles,
    ...spec.envFiles.flatMap(path => {
      const named = findNamedFile(spec, path)
      return named ? write(join(folder, path), { file: named.file, sha256: named.sha256 }) : []
    }),
    ...newConfigs.map(config =>
      stackScriptOp(configScript, 'config', [config.name, ...listFlags(config)], { stdin: config.content }),
    ),
    ...declared.secrets.map(secret => buildSecretOp(secret, namesFile)),
    ...(unused.length > 0 ? [stackScriptOp(removeScript, 'remove', unused)] : []),
  ]
  return {
    ops,
    args: [renderEnvWrapper(Object.keys(variables), declared), ...flags, spec.name],
    env: { LOGINS: listLogins(spec), ...toVariablesEnv(variables) },
    receiptOps: declared.receipt ? [buildSecretOp(declared.receipt, '')] : [],
  }
}

/** The path of the `env` program. deploy.sh sets this shell variable. */
const PATH_OF_ENV_PROGRAM = '"$env"'

/**
 * Renders shell code that runs the Docker CLI (`"$@"`) with the stack's variables in its environment.
 * Plain variables are set with `env`, because a shell reserves names such as UID.
 * Secret variables are exported, so that they do not appear on a command line.
 */
function renderEnvWrapper(names: readonly string[], { secretVariables }: DeclaredStack): string {
  const assign = (name: string): string => `${name}="$RUNBOOK_VAR_${name}"`
  const plainNames = names.filter(name => !Object.hasOwn(secretVariables, name))
  const envCommand = [PATH_OF_ENV_PROGRAM, ...plainNames.map(assign)].join(' ')
  const prependEnvToArguments = `set -- ${envCommand} "$@"`
  const exportSecretsOutsideArgv = Object.keys(secretVariables).map(name => `export ${assign(name)}`)
  return [prependEnvToArguments, ...exportSecretsOutsideArgv, 'exec "$@"'].join('; ')
}

/**
 * Replaces the image names in a Compose file's text with names that include a digest. An override file cannot
 * be used for this: when the Docker CLI merges two definitions of a service, it keeps just one port per
 * number, so either 53/tcp or 53/udp would be lost.
 */
export function pinImages(text: string, pins: readonly Pin[]): string {
  const edits = new Map(pins.map(({ start, end, image }) => [start, { end, value: image }]))
  if (edits.size > 0 && text.includes('&')) {
    const document = parseDocument(text, { schema: 'failsafe', uniqueKeys: false, logLevel: 'silent' })
    // An image name may have a YAML anchor whose alias is used elsewhere, such as in an environment variable. Replace such an
    // alias with the original text, so that it does not get the digest.
    visit(document, {
      Alias(_, alias, ancestors) {
        const [target, pair] = [alias.resolve(document), ancestors.at(-1)]
        const [start = 0, end = 0] = alias.range ?? []
        const isImage = isPair(pair) && String(pair.key) === 'image'
        if (!isImage && isScalar(target) && edits.has(target.range?.[0] ?? -1))
          edits.set(start, { end, value: String(target.value) })
      },
    })
  }
  return [...edits]
    .sort(([a], [b]) => b - a)
    .reduce((edited, [start, { end, value }]) => {
      const afterBlockScalar = edited[end - 1] === '\n' ? '\n' : ''
      return edited.slice(0, start) + JSON.stringify(value) + afterBlockScalar + edited.slice(end)
    }, text)
}

const nameReplicasVariable = (index: number): string => `RUNBOOK_REPLICAS_${index}`

/**
 * Edits the services in a Compose file:
 * - Services that `--only` does not select are removed.
 * - Services in `scaled` take their replica count from a variable.
 * - Services in `stopped` get 0 replicas.
 * - Services in `pins` get a constraint for their node.
 * The result is JSON, because a removed service may define a YAML anchor that other services use.
 */
function editServices(
  text: string,
  { omitted, client }: DeclaredStack,
  scaled: readonly string[],
  { stopped = {}, pins = {} }: StackSpec,
): string {
  if (Object.keys({ ...omitted, ...stopped, ...pins }).length + scaled.length === 0) return text
  const sections = filterByName(parseComposeYaml(text, client).value, key => !key.startsWith('x-'))
  const file = mapValues(sections, (section, key) =>
    isObject(section) ? filterByName(section, name => !omitted[key]?.includes(name)) : section,
  )
  const services = mapValues(isObject(file['services']) ? file['services'] : {}, (service, name) => {
    if (!isObject(service)) return service
    const [added, host] = [getOwn(stopped, name), getOwn(pins, name)]
    const deploy = isObject(service['deploy']) ? service['deploy'] : {}
    const edits = {
      ...(scaled.includes(name) && { replicas: `$${nameReplicasVariable(scaled.indexOf(name))}` }),
      ...(added && { replicas: 0, labels: addLabels(deploy['labels'], added) }),
      ...(host && { placement: addPin(deploy['placement'], host) }),
    }
    return Object.keys(edits).length === 0 ? service : { ...service, deploy: { ...deploy, ...edits } }
  })
  return `${JSON.stringify({ ...file, services }, null, 2)}\n`
}

function addPin(placement: unknown, host: string): unknown {
  const { constraints, ...others } = isObject(placement) ? placement : {}
  const userConstraints = Array.isArray(constraints) ? (constraints as unknown[]) : []
  return { ...others, constraints: [PIN + host, ...userConstraints] }
}

/** Adds labels to a `labels` value of a Compose file, which may be either a list or a mapping. */
function addLabels(labels: unknown, added: Texts): unknown {
  return Array.isArray(labels)
    ? [...(labels as unknown[]), ...Object.entries(added).map(label => label.join('='))]
    : { ...(labels as object | undefined), ...added }
}

/**
 * Renders an extra Compose file that makes the stack use the configs and secrets that runbook has created.
 * Its `secrets:` section is left empty. A script on the manager chooses the secrets' names, and appends them.
 */
function renderExternalConfigsFile(declared: DeclaredStack, existingConfigNames: Texts): string {
  const { version, configs, secrets } = declared
  const nameInSwarm = (name: string): string => getOwn(existingConfigNames, name) ?? name
  const sectionThatDeployFillsIn = 'secrets:'
  const lines = [
    ...(version === undefined ? [] : [`version: "${version}"`]),
    ...(configs.length > 0 ? ['configs:'] : []),
    ...configs.map(({ key, name }) => `  "${key}": { external: { name: "${nameInSwarm(name)}" } }`),
    ...(secrets.length > 0 ? [sectionThatDeployFillsIn] : []),
  ]
  return `${lines.join('\n')}\n`
}
