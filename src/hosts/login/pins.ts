import type { HostName } from '../../plan/step.ts'
import { Unreachable } from '../session.ts'

/** The key that each host presented earlier, in the form 'ssh-ed25519 SHA256:…'. */
export type PinnedHostKeys = { readonly [host: HostName]: string }

/** Returns an error if the host's key differs from the key in the plan, even if known_hosts trusts the new key. */
export function checkPinnedHostKey(
  host: HostName,
  hostLabel: string,
  presented: string | undefined,
  pins: PinnedHostKeys | undefined,
): Unreachable | undefined {
  const pinned = pins?.[host]
  if (pinned === undefined || pinned === presented) return undefined
  const [keyType = ''] = pinned.split(' ')
  if (presented !== undefined && !presented.startsWith(`${keyType} `))
    return new Unreachable(
      host,
      'hostkey',
      `${hostLabel}: cannot verify that this is the host that the plan was made with: it shows ${presented}, but the plan recorded a key of another type, ${pinned}`,
      "ssh-keyscan lists all of the host's keys. If the key from the plan is among them, add it to known_hosts on this machine. If not, the host was rebuilt or this is a man-in-the-middle attack.",
    )
  return new Unreachable(
    host,
    'hostkey',
    `${hostLabel}: this is not the host that the plan was made with: it shows ${presented ?? 'a key that could not be read'}, the plan saw ${pinned}`,
    'If the host was rebuilt, or has a new key, make a new plan. If not, this may be a man-in-the-middle attack.',
  )
}

/**
 * Matches the line in which `ssh -v` logs the server's host key or certificate (see `verify_host_key` in OpenSSH's sshconnect.c).
 * For a certificate, the logged fingerprint is that of the certified key.
 */
const HOST_KEY_LINE = /^debug1: Server host (?:key|certificate): (\S+) ([^\s,]+)/m

/** Extracts the host key from the output of `ssh -v`. For a certificate, returns the underlying key. */
export function parseHostKeyFromLog(sshLog: string): { readonly hostKey?: string } {
  const [, type, fingerprint] = HOST_KEY_LINE.exec(sshLog) ?? []
  return type === undefined || fingerprint === undefined
    ? {}
    : { hostKey: `${type.replace(/-cert-v01@openssh\.com$/, '')} ${fingerprint}` }
}
