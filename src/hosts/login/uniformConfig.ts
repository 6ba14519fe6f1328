import { readFileSync } from 'node:fs'
import { isIPv4 } from 'node:net'

const CONFIG_FILE_LOG_LINE = /^debug1: Reading configuration data (.+?)\r?$/gm

/**
 * True if OpenSSH's configuration is the same for every host, so that one `ssh -G` result can be reused.
 * @param sshDebugLog the output of `ssh -v -G`, which lists the configuration files that were read
 */
export function isConfigSameForAllHosts(sshDebugLog: string): boolean {
  const files = [...sshDebugLog.matchAll(CONFIG_FILE_LOG_LINE)].map(([, file = '']) => file)
  try {
    return files.length > 0 && files.every(file => readConfigLines(file).every(appliesToAllHosts))
  } catch {
    return false
  }
}

/** True for a lowercase host name or a standard IPv4 address, which `ssh` does not rewrite. */
export function isPlainHostName(host: string): boolean {
  return /^[\d.]+$/.test(host) ? isIPv4(host) : /^[a-z0-9][a-z0-9.-]*$/.test(host)
}

function readConfigLines(file: string): readonly string[] {
  return readFileSync(file, 'utf8')
    .split('\n')
    .map(line => line.trim())
    .filter(line => line !== '' && !line.startsWith('#'))
}

function appliesToAllHosts(line: string): boolean {
  const [, name = '', value = ''] = /^"?(\w+)"?(?:\s*=\s*|\s+)(.*)$/.exec(line) ?? []
  switch (name.toLowerCase()) {
    case '':
    case 'match':
    case 'hostname':
    case 'canonicalizehostname':
    // Even under `Host *`, a proxy setting does not apply to every host: `ssh` ignores it for the proxy host itself.
    case 'proxyjump':
    case 'proxycommand':
      return false
    case 'host':
      return /^("?)\*\1$/.test(value.trim())
    case 'controlpath':
      return true
    default:
      return !value.includes('%')
  }
}
