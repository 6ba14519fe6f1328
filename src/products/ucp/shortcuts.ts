import type { Exit } from '../../plan/exit.ts'
import type { HttpResponse, Shortcut } from '../../plan/shortcut.ts'
import {
  containersPath,
  formatContainerNames,
  formatPorts,
  listVolumeNames,
  volumesPath,
} from '../docker/containerListing.ts'
import {
  createEngineApiShortcut,
  filterParameter,
  requireJsonArray,
  requireStringField,
} from '../docker/engineApi.ts'
import { configsPath } from '../docker/shortcuts.ts'
import { CURL_AS_ADMIN_SCRIPT, LOGIN_ERROR, LOGIN_REFUSED } from './scripts.ts'
import { extractSignedLicense } from './license.ts'

/** Faster HTTP replacements for UCP's query scripts. Each prints the same output as the script that it replaces. */

export const proxyImageShortcut = createEngineApiShortcut(['/containers/ucp-proxy/json'], proxy => [
  requireStringField(proxy, 'Config.Image'),
])

export const controllerPortsShortcut = createEngineApiShortcut(
  [containersPath('ucp-controller')],
  containers => [
    ...requireJsonArray(containers).map(
      container => `${formatContainerNames(container)}|${formatPorts(container)}`,
    ),
    'end',
  ],
)

export const countRunningShortcut = createEngineApiShortcut(
  [`/containers/json?${filterParameter({ name: ['^/?ucp(-|$)'] })}`],
  containers => [`running=${requireJsonArray(containers).length}`, 'end=1'],
)

export const countLeftoversShortcut = createEngineApiShortcut(
  [containersPath('^/?(ucp-|k8s_)'), volumesPath('ucp-')],
  (containers, volumes) => [
    `containers=${requireJsonArray(containers).length}`,
    `volumes=${listVolumeNames(volumes).filter(name => name.startsWith('ucp-')).length}`,
    'end=1',
  ],
)

export const licenseShortcut = createEngineApiShortcut([configsPath('com.docker.license')], configs => {
  const newest = requireJsonArray(configs)
    .flatMap(config => {
      const match = /^com\.docker\.license(?:-(\d+))?$/.exec(requireStringField(config, 'Spec.Name'))
      return match ? [{ config, version: Number(match[1] ?? -1) }] : []
    })
    .sort((a, b) => a.version - b.version)
    .at(-1)
  if (newest === undefined) return ['none=1', 'end=1']
  const text = Buffer.from(requireStringField(newest.config, 'Spec.Data'), 'base64')
    .toString()
    .replaceAll('\n', '')
  const signed = extractSignedLicense(text)
  return [...(signed === undefined ? [] : [`signed=${signed}`]), 'end=1']
})

/** Reads all requested sections of UCP's configuration with one login, because UCP limits the sessions per user. */
export function imitateUcpConfigScript(port: string, section: string): Shortcut {
  const logInOnceThenCurl = ['sh', '-c', CURL_AS_ADMIN_SCRIPT, 'runbook-ucp-api', port]
  const toScriptResult = ([response]: readonly HttpResponse[]): Exit | undefined => {
    if (response?.status !== 200) return undefined
    return { code: 0, stdout: formatSectionAsScriptWould(response.body, section), stderr: '' }
  }
  return {
    curl: [...logInOnceThenCurl, '-H', 'Accept: application/toml'],
    urls: [`https://127.0.0.1:${port}/api/ucp/config-toml`],
    minQueriesPerBatch: 2,
    convertResponsesToExit: toScriptResult,
    convertPlainOutputToExit: reportFailedLoginAsScriptWould,
  }
}

/**
 * Turns a failed login into a failure of all queries, so that the login is not retried.
 * Retries could lock the account, and are slow if UCP has no quorum.
 */
function reportFailedLoginAsScriptWould(stdout: string): Exit | undefined {
  const hasLoginFailed = stdout === `${LOGIN_REFUSED}\n` || stdout.startsWith(LOGIN_ERROR)
  const curlHttpErrorCode = 22
  return hasLoginFailed ? { code: curlHttpErrorCode, stdout: '', stderr: stdout } : undefined
}

function formatSectionAsScriptWould(toml: string, section: string): string {
  const lines: string[] = []
  let isInSection = false
  let podCidrOfAnySection: string | undefined
  for (const line of toml.split('\n')) {
    const withoutSpaces = line.replaceAll(/[ \t\r]/g, '')
    if (withoutSpaces.startsWith('pod_cidr=')) podCidrOfAnySection = `# ${withoutSpaces}`
    if (withoutSpaces.startsWith('[')) isInSection = withoutSpaces === `[${section}]`
    else if (isInSection) lines.push(line)
  }
  return `${[...lines, ...(podCidrOfAnySection === undefined ? [] : [podCidrOfAnySection]), '# end'].join('\n')}\n`
}
