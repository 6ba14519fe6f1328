import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { decodeText, detectUtf16Order } from '../../plan/encoding.ts'
import {
  knownKeyAlgorithms,
  fingerprint,
  knownHostsName,
  verifyHostKey,
  keyType,
  type KnownHost,
  formatKnownHostsLine,
  parseKnownHosts,
} from './knownHosts.ts'
import { type SshRoute, USE_OPENSSH } from './route.ts'

export interface HostKeyRejection {
  readonly message: string
  readonly help: string
}

/** The known_hosts entries, including keys accepted during this run. */
export interface HostKeyStore {
  /** Returns undefined if the key is trusted. With `accept-new`, records an unknown key and trusts it. */
  check(route: SshRoute, key: Uint8Array): HostKeyRejection | undefined
  /** Returns the host key algorithms to request first. */
  algorithms(route: SshRoute): string[]
}

/** Reads each known_hosts file once, on first use. A missing file counts as empty; an unreadable file throws. */
export function createHostKeyStore(extraLines = ''): HostKeyStore {
  const lines = new Map<string, KnownHost[]>([['', parseKnownHosts(extraLines, 'given')]])
  const read = (file: string): KnownHost[] => {
    let known = lines.get(file)
    if (known === undefined) lines.set(file, (known = parseKnownHosts(readFileOrEmpty(file), file)))
    return known
  }
  const linesOfRoute = (route: SshRoute): KnownHost[] => ['', ...route.knownHostsFiles].flatMap(read)

  return {
    algorithms: route => knownKeyAlgorithms(linesOfRoute(route), route.known.address, route.known.port),
    check(route, key) {
      const { address, port } = route.known
      const known = linesOfRoute(route)
      const first = route.knownHostsFiles[0]
      const verdict = verifyHostKey(known, address, port, key)
      if (verdict.ok) return undefined
      const name = knownHostsName(address, port)
      // ssh-keyscan ignores HostKeyAlias, so the suggested command rewrites the host name with sed.
      const renamed = name === knownHostsName(route.address, route.port) ? '' : ` | sed 's/^[^ ]*/${name}/'`
      const scan = `ssh-keyscan -p ${String(route.port)} ${route.address}${renamed}`
      const shown = `${keyType(key)} ${fingerprint(key)}`
      const places =
        verdict.why === 'unknown'
          ? ''
          : verdict.expected.map(line => `${line.file}:${String(line.line)}`).join(', ')
      switch (verdict.why) {
        case 'changed':
          return {
            message: `the host key of ${name} has changed: the host presents ${shown}, but known_hosts has ${verdict.expected.map(formatKnownKey).join(' and ')} (${places})`,
            help: `This may be a man-in-the-middle attack. If the host was rebuilt, check its new fingerprint on its console (ssh-keygen -lf /etc/ssh/ssh_host_*_key.pub). Then remove the old key: ssh-keygen -R '${name}'`,
          }
        case 'revoked':
          return {
            message: `the SSH host key of ${name}, ${shown}, is marked @revoked in known_hosts (${places})`,
            help: 'Do not connect to this host until its revoked SSH host key has been replaced.',
          }
        case 'authority':
          return {
            message: `known_hosts has only a certificate authority for ${name} (${places}), and the built-in SSH client cannot check host certificates`,
            help: `In the playbook, ${USE_OPENSSH}. Or check that the host's key has the fingerprint ${fingerprint(key)}, and add it to known_hosts: ${scan} >> ${first ?? '~/.ssh/known_hosts'}`,
          }
        case 'unknown':
          break
      }
      if (route.hostKeys !== 'accept-new') {
        return {
          message: `the host key of ${name} is not in known_hosts: the host presents ${shown}`,
          help: `Check the key's fingerprint on the host's console, then add the key: ${scan} >> ${first ?? '~/.ssh/known_hosts'}. Or set ssh.hostKeys: accept-new.`,
        }
      }
      const line = formatKnownHostsLine(address, port, key)
      if (first !== undefined) {
        try {
          appendKnownHostsLine(first, line)
        } catch (error) {
          return {
            message: `the new host key of ${name} could not be added to known_hosts: ${error instanceof Error ? error.message : String(error)}`,
            help: `Make ${first} writable, or name another file in ssh.knownHosts of the playbook (needed if ~/.ssh is mounted read-only).`,
          }
        }
      }
      read(first ?? '').push(...parseKnownHosts(line, first ?? 'this run'))
      return undefined
    },
  }
}

function formatKnownKey(line: KnownHost): string {
  return `${line.type} ${fingerprint(Buffer.from(line.key, 'base64'))}`
}

function readFileOrEmpty(file: string): string {
  try {
    return decodeText(readFileSync(file))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return ''
    throw error
  }
}

/** Appends in the file's existing encoding. A single write keeps lines of concurrent processes from interleaving. */
function appendKnownHostsLine(file: string, line: string): void {
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
  const text = readFileOrEmpty(file)
  const added = text === '' || text.endsWith('\n') ? line : `\n${line}`
  const order = existsSync(file) ? detectUtf16Order(readFileSync(file)) : undefined
  const bytes = Buffer.from(added, order === undefined ? 'utf8' : 'utf16le')
  appendFileSync(file, order === 'big' ? bytes.swap16() : bytes, { mode: 0o600 })
}
