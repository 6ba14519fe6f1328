import { readFileSync } from 'node:fs'
import { helpForSshConfigError } from './configHelp.ts'
import { fingerprint as fingerprintOfKey } from './knownHosts.ts'
import { CONNECT_HELP, droppedBeforeBannerError, loginRefusedError } from './refusal.ts'
import { Unreachable } from '../session.ts'

/** Details of a failed connection attempt by the system's `ssh`. */
export interface MasterExit {
  readonly host: string
  readonly where: string
  /** The exit code of `ssh`, or the reason why `ssh` could not be started. */
  readonly code: number | string
  /** True if runbook killed `ssh` after the timeout. */
  readonly late: boolean
  /** The output of `ssh -v`. */
  readonly said: string
  readonly seconds: number
}

/** Derives an error from the log of `ssh`. Matching on text is safe because OpenSSH is not localized. */
export function explainMasterFailure({
  host,
  where,
  code,
  late: timedOut,
  said: log,
  seconds,
}: MasterExit): Unreachable {
  if (typeof code === 'string' && log === '' && !timedOut)
    return new Unreachable(host, 'connect', `${where}: ssh could not be started: ${code}`, INSTALL_SSH_HELP)
  const lines = log
    .split('\n')
    .map(line => line.trim())
    .filter(line => line !== '' && !/^(debug\d:|OpenSSH_|@@)/.test(line))
  const text = lines.join(' ')
  const last = lines.slice(-3).join('; ')
  if (/REMOTE HOST IDENTIFICATION HAS CHANGED|Host key verification failed|host key is known/i.test(text))
    return new Unreachable(
      host,
      'hostkey',
      `${where}: ${describeHostKeyProblem(text, log)}`,
      suggestFixForHostKey(text),
    )
  if (/marked as revoked|REVOKED HOST KEY/i.test(text))
    return new Unreachable(
      host,
      'hostkey',
      `${where}: ${last}`,
      'Do not connect to this host until its revoked SSH host key has been replaced.',
    )
  const denied = /Permission denied \(([^)]*)\)|Too many authentication failures/.exec(text)
  if (denied !== null) {
    const offered = denied[1]?.split(',') ?? []
    return loginRefusedError(
      { host, where, tried: parseOfferedKeys(log), offered, unusable: findKeyErrorLines(lines) },
      last,
    )
  }
  if (timedOut || /timed out/i.test(text)) {
    const how = text === '' ? '' : `: ${last}`
    const reason = `ssh did not connect within ${String(timedOut ? 3 * seconds : seconds)} s${how}`
    return new Unreachable(host, 'timeout', `${where}: ${reason}`, CONNECT_HELP.connect)
  }
  if (
    /kex_exchange_identification|Connection (closed|reset) by/.test(text) &&
    !/debug1: Authenticating to/.test(log)
  )
    return droppedBeforeBannerError(host, where, log)
  const configAdvice = helpForSshConfigError(text)
  if (configAdvice !== undefined)
    return new Unreachable(host, 'connect', `${where}: ssh does not start: ${last}`, configAdvice)
  const why = last === '' ? `ssh ended with ${String(code)}` : last
  return new Unreachable(host, 'connect', `${where}: no connection: ${why}`, CONNECT_HELP.connect)
}

const INSTALL_SSH_HELP = 'Install an OpenSSH client, or take "transport: openssh" out of the playbook.'

function describeHostKeyProblem(text: string, log: string): string {
  const [, type = '', fingerprint = ''] = /Server host key: (\S+) (\S+)/.exec(log) ?? []
  const presentedKeyNote = fingerprint === '' ? '' : `: it shows ${type} ${fingerprint}`
  if (!/HAS CHANGED/i.test(text))
    return `the host key is missing from known_hosts or does not match it${presentedKeyNote}`
  const [, file = '', line = ''] = /Offending \S+ (?:key|certificate) in (.+?):(\d+)/.exec(text) ?? []
  const recorded = readFingerprintFromKnownHosts(file, Number(line))
  return `the host key has changed${presentedKeyNote}, known_hosts has ${recorded === '' ? 'another key' : recorded}${file === '' ? '' : ` (${file}:${line})`}`
}

function readFingerprintFromKnownHosts(file: string, line: number): string {
  try {
    const fields = readFileSync(file, 'utf8').split('\n')[line - 1]?.trim().split(/\s+/) ?? []
    const typeIndex = fields.findIndex(word => /^(ssh-|ecdsa-|sk-)/.test(word))
    const key = Buffer.from(fields[typeIndex + 1] ?? '', 'base64')
    if (typeIndex === -1 || key.length === 0) return ''
    return `${fields[typeIndex] ?? ''} ${fingerprintOfKey(key)}`
  } catch {
    return ''
  }
}

function suggestFixForHostKey(text: string): string {
  return /HAS CHANGED/i.test(text)
    ? 'This may be a man-in-the-middle attack. If the host was rebuilt, compare the fingerprint on its console (ssh-keygen -lf /etc/ssh/ssh_host_*_key.pub), then take the old key out with ssh-keygen -R.'
    : "Compare the fingerprint on the host's console, then add the key to known_hosts with ssh-keyscan. Or set ssh.hostKeys: accept-new."
}

function parseOfferedKeys(log: string): string[] {
  return [...log.matchAll(/^debug1: Offering public key: (\S+) \S+ (SHA256:\S+)/gm)].map(
    ([, file = '', fingerprint = '']) => `${file} (${fingerprint})`,
  )
}

/** Returns the log lines that explain why a key was skipped, such as bad permissions or a wrong passphrase. */
function findKeyErrorLines(lines: readonly string[]): string[] {
  return lines.filter(line => /^(Load key|Load certificate|Permissions|sign_and_send_pubkey)/.test(line))
}
