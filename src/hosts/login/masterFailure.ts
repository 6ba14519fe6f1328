import { readFileSync } from 'node:fs'
import { helpForSshConfigError } from './configHelp.ts'
import { fingerprint as fingerprintOfKey } from './knownHosts.ts'
import { CONNECT_HELP, droppedBeforeBannerError, loginRefusedError, quoteNotice } from './refusal.ts'
import { Unreachable, type UnreachableReason } from '../session.ts'
import { parseHostKeyFromLog } from './pins.ts'

export interface MasterExit {
  readonly host: string
  readonly where: string
  /** The exit code of `ssh`, or the reason why `ssh` could not be started. */
  readonly code: number | string
  /** True if `ssh` did not log in before the timeout, so that runbook killed it. */
  readonly late: boolean
  /** The output of `ssh -v`. */
  readonly log: string
  /** The stderr of `ssh`. Messages from the server, such as a login banner, appear here and not in `log`. */
  readonly stderr?: string
  readonly seconds: number
}

/** Derives an error from the log of `ssh`. Matching on text is safe because OpenSSH is not localized. */
export function explainMasterFailure(exit: MasterExit): Unreachable {
  const { host, where, code, late: timedOut, log, stderr = '', seconds } = exit
  const unreachable = (reason: UnreachableReason, problem: string, help: string): Unreachable =>
    new Unreachable(host, reason, `${where}: ${problem}`, help)
  if (typeof code === 'string' && log === '' && !timedOut)
    return unreachable('connect', `ssh could not be started: ${code}`, INSTALL_SSH_HELP)
  const lines = listMessageLines(log)
  const notice = listMessageLines(stderr).join(' ')
  const errorText = lines.join(' ')
  const lastLines = lines.slice(-3).join('; ')
  if (UNTRUSTED_HOST_KEY.test(errorText))
    return unreachable('hostkey', describeHostKeyProblem(errorText, log), suggestFixForHostKey(errorText))
  if (/marked as revoked|REVOKED HOST KEY/i.test(errorText))
    return unreachable('hostkey', lastLines, REVOKED_KEY_HELP)
  const denied = /Permission denied \(([^)]*)\)|Too many authentication failures/.exec(errorText)
  if (denied !== null) {
    const offered = denied[1]?.split(',') ?? []
    const unusable = lines.filter(line => KEY_ERROR_LINE.test(line))
    const tried = parseOfferedKeys(log)
    return loginRefusedError({ host, where, tried, offered, unusable, notice }, lastLines)
  }
  if (timedOut || /timed out/i.test(errorText)) {
    const detail = errorText === '' ? '' : `: ${lastLines}`
    const problem = `ssh did not connect within ${timedOut ? 3 * seconds : seconds} s${detail}`
    return unreachable('timeout', problem, CONNECT_HELP.connect)
  }
  const wasDropped = /kex_exchange_identification|Connection (closed|reset) by/.test(errorText)
  if (wasDropped && !/debug1: Authenticating to/.test(log)) return droppedBeforeBannerError(host, where, log)
  // If an account has expired or may not log in, the server (PAM) sends the reason and then disconnects. Quote that reason.
  if (wasDropped)
    return unreachable(
      'connect',
      `the connection broke during the login: ${lastLines}${quoteNotice({ notice })}`,
      CONNECT_HELP.brokenLogin,
    )
  const configAdvice = helpForSshConfigError(errorText)
  if (configAdvice !== undefined)
    return unreachable('connect', `ssh does not start: ${lastLines}`, configAdvice)
  const why = lastLines === '' ? `ssh exited with ${code}` : lastLines
  return unreachable('connect', `no connection: ${why}`, CONNECT_HELP.connect)
}

/**
 * Removes the debug lines from the output of `ssh -v`. This is needed for stderr too, because the `ssh` process for a jump host
 * writes its debug log there.
 */
function listMessageLines(output: string): readonly string[] {
  const lines = output.split('\n').map(line => line.trim())
  return lines.filter(line => line !== '' && !VERBOSE_LINE.test(line))
}

const VERBOSE_LINE = /^(debug\d:|OpenSSH_|@@|Authenticated to |Transferred: |Bytes per second: )/
const UNTRUSTED_HOST_KEY =
  /REMOTE HOST IDENTIFICATION HAS CHANGED|Host key verification failed|host key is known/i
const KEY_ERROR_LINE = /^(Load key|Load certificate|Permissions|sign_and_send_pubkey)/
const REVOKED_KEY_HELP = 'Do not connect to this host until its revoked SSH host key has been replaced.'
const INSTALL_SSH_HELP = 'Install an OpenSSH client, or remove "transport: openssh" from the playbook.'

function describeHostKeyProblem(errorText: string, debugLog: string): string {
  const { hostKey } = parseHostKeyFromLog(debugLog)
  const presentedKeyNote = hostKey === undefined ? '' : `: it shows ${hostKey}`
  if (!/HAS CHANGED/i.test(errorText))
    return `the host key is missing from known_hosts or does not match it${presentedKeyNote}`
  const [, file = '', line = ''] = /Offending \S+ (?:key|certificate) in (.+?):(\d+)/.exec(errorText) ?? []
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

function suggestFixForHostKey(errorText: string): string {
  return /HAS CHANGED/i.test(errorText)
    ? 'This may be a man-in-the-middle attack. If the host was rebuilt, compare the fingerprint on its console (ssh-keygen -lf /etc/ssh/ssh_host_*_key.pub), then remove the old key with ssh-keygen -R.'
    : "Compare the fingerprint on the host's console, then add the key to known_hosts with ssh-keyscan. Or set ssh.hostKeys: accept-new."
}

function parseOfferedKeys(log: string): string[] {
  return [...log.matchAll(/^debug1: Offering public key: (\S+) \S+ (SHA256:\S+)/gm)].map(
    ([, file = '', fingerprint = '']) => `${file} (${fingerprint})`,
  )
}
