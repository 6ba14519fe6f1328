// Faster replacements for the query scripts in scripts.ts, which let the queries about many stacks share one `curl` process. Each
// replacement produces the same output as the script that it replaces.
import { createHash } from 'node:crypto'
import { getProperty, parseJson, stringOrEmpty } from '../../os/text.ts'
import type { Exit } from '../../plan/exit.ts'
import type { HttpResponse, Shortcut } from '../../plan/shortcut.ts'
import { UNDO_RECORD_FUNCTIONS } from '../../steps/kinds/undoRecord.ts'
import { filterParameter } from '../docker/engineApi.ts'
import { STACK_LABEL, type Texts } from './compose/spec.ts'
import { getStackFolder } from './declared.ts'
import { API, OWNER_LABEL, RELEASE_LABEL } from './scripts.ts'

/**
 * Prints the current time and each stack's deployment state from the host's files, and then calls the Engine API. The time is
 * read first, so that a slow request cannot make a task appear to have run longer than it has.
 */
const CURL_TO_DOCKER_SOCKET = `${API}
${UNDO_RECORD_FUNCTIONS}
echo "now $(date +%s.%N)"
for file in ${getStackFolder('*')}/deployed; do read -r time 2>/dev/null <"$file" && echo "$file $time"; done
open_note ''
for file in "$note"*/*/unfinished; do file=\${file#"$note"}; echo "\${file%%/*} unfinished"; done
api --fail-early "$@"`

/**
 * Batching pays off only for many queries. For one or two stacks the normal scripts are just as fast, and they avoid sending the
 * contents of the configs over the network.
 */
const MIN_QUERIES_WORTH_BATCHING = 8
const CURL_HTTP_ERROR = 22
const EXACT_FILE_SALT_PREFIX = 'x'

function viaSharedCurl(apiPaths: readonly string[], format: Shortcut['convertResponsesToExit']): Shortcut {
  return {
    curl: ['sh', '-c', CURL_TO_DOCKER_SOCKET, 'runbook-stacks-api'],
    urls: apiPaths.map(path => `http://localhost/${path}`),
    minQueriesPerBatch: MIN_QUERIES_WORTH_BATCHING,
    canBatchAcrossEnvs: true,
    convertResponsesToExit: format,
  }
}

export const formatListPath = (kind: string, ...label: readonly string[]): string =>
  `${kind}?${filterParameter({ label })}`

export const listTaskPaths = (stack: string): readonly string[] =>
  ['services', 'tasks'].map(kind => formatListPath(kind, `${STACK_LABEL}=${stack}`))

function toScriptOutput(responses: readonly HttpResponse[], lines: readonly string[] = []): Exit {
  const bodies = responses.map(({ body }) => body.trimEnd())
  return { code: 0, stdout: [...bodies, ...lines, ''].join('\n'), stderr: '' }
}

/** Returns a batchable replacement for a script that just prints the Engine API's responses for the given paths. */
export function printAnswersShortcut(paths: readonly string[]): Shortcut {
  return viaSharedCurl(paths, responses => toScriptOutput(responses))
}

export function imitateReleasesScript(stack: string): Shortcut {
  return printAnswersShortcut([formatListPath('configs', `${RELEASE_LABEL}=${stack}`)])
}

export function imitateTasksScript(stack: string, undoFolder: string): Shortcut {
  return viaSharedCurl([...listTaskPaths(stack), 'nodes'], (responses, { preface: hostState }) => {
    const [servicesAndTasks, nodes] = [responses.slice(0, 2), responses[2]]
    const hasGlobalService = servicesAndTasks.some(({ body }) => body.includes('"Mode":{"Global'))
    const nodesIfNeeded = hasGlobalService ? [nodes?.body.trimEnd() ?? ''] : []
    const lastDeployment = formatDeploymentState(hostState, stack, undoFolder)
    return toScriptOutput(servicesAndTasks, [...lastDeployment, ...nodesIfNeeded])
  })
}

function formatDeploymentState(hostState: string, stack: string, undoFolder: string): readonly string[] {
  const lines = hostState.split('\n')
  const readTextAfter = (firstWord: string): string =>
    lines.find(line => line.startsWith(`${firstWord} `))?.slice(firstWord.length + 1) ?? ''
  const [now, deployedAt] = [readTextAfter('now'), readTextAfter(`${getStackFolder(stack)}/deployed`)]
  const unfinishedMark = readTextAfter(undoFolder)
  return [`${now} ${deployedAt}`, unfinishedMark]
}

interface WantedObjects {
  readonly secrets: readonly { readonly id: string; readonly name: string }[]
  readonly configs: readonly string[]
}

/**
 * Returns a faster replacement for `servicesScript`, which can share a `curl` process with other queries.
 * The script is still needed if a secret or config may have been created outside runbook, to check whether it can be reused.
 */
export function imitateServicesScript(
  stack: string,
  variables: readonly string[],
  wanted: WantedObjects,
): Shortcut {
  const label = `${STACK_LABEL}=${stack}`
  const paths = [
    ...[formatListPath('services', label), 'networks'],
    ...['networks/host?scope=swarm', 'networks/bridge?scope=swarm'],
    ...[formatListPath('secrets', label), formatListPath('configs', label, OWNER_LABEL)],
  ]
  return viaSharedCurl(paths, (responses, { env }) => {
    const [answers, lists] = [responses.slice(0, 4), responses.slice(4)]
    const failed = lists.find(({ status }) => status !== 200)
    if (failed) {
      const stderr = stringOrEmpty(getProperty(parseJson(failed.body), 'message'))
      return { ...toScriptOutput(answers), code: CURL_HTTP_ERROR, stderr }
    }
    const [secrets, configs] = lists.map(parseSpecs)
    if (!secrets || !configs) return undefined
    const isUnmanaged = (name: string) =>
      secrets.some(one => one.Name === name && !reportWhetherSecretChanged(one, env))
    const isMissing = (name: string) => !configs.some(({ Name }) => Name === name)
    const mayAdopt = wanted.secrets.some(({ name }) => isUnmanaged(name)) || wanted.configs.some(isMissing)
    if (mayAdopt) return undefined
    const encode = (name: string): string =>
      Buffer.from(withFinalNewline(env[`RUNBOOK_VAR_${name}`])).toString('base64')
    return toScriptOutput(answers, [
      ...secrets.flatMap(secret => reportWhetherSecretChanged(secret, env) ?? []),
      ...configs.map(({ Name }) => `config ${Name}`),
      ...variables.map(name => `variable ${name} ${encode(name)}`),
    ])
  })
}

interface ObjectSpec {
  readonly Name: string
  readonly Labels?: Texts
}

function parseSpecs({ body }: HttpResponse): readonly ObjectSpec[] | undefined {
  const objects = parseJson(body)
  return Array.isArray(objects) ? (objects as { Spec: ObjectSpec }[]).map(({ Spec }) => Spec) : undefined
}

const withFinalNewline = (value: string | undefined): string => (value === undefined ? '' : `${value}\n`)

/**
 * Returns a line that says whether a secret has the desired content, in the format of the shell function `list_secrets`.
 * Returns undefined for a secret that runbook did not create.
 */
function reportWhetherSecretChanged({ Name, Labels = {} }: ObjectSpec, env: Texts): string | undefined {
  const { 'runbook.check': storedHash, 'runbook.id': id } = Labels
  if (storedHash === undefined || id === undefined) return undefined
  const salt = storedHash.replace(/:[^:]*$/, '')
  const hashWithSalt = (text: string | undefined): string =>
    `${salt}:${createHash('sha256').update(salt).update(withFinalNewline(text)).digest('hex')}`
  const content = env[`SECRET_${id}`]
  const isExactCopyOfFile = salt.startsWith(EXACT_FILE_SALT_PREFIX)
  const trimmed = isExactCopyOfFile ? content : content?.replace(/\r?\n*$/, '')
  const isUnchanged = storedHash === hashWithSalt(content) || storedHash === hashWithSalt(trimmed)
  return `secret ${Name} ${id} ${isUnchanged ? 'same' : 'other'}`
}
