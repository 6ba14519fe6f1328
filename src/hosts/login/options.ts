import type { Socket } from 'node:net'
import type { Host, HostName } from '../../plan/step.ts'
import type { ShellSetup } from '../protocol/calls.ts'
import type { PinnedHostKeys } from './pins.ts'
import type { ReadSshConfig } from './sshConfig.ts'

export type UnsetSshField = 'user' | 'port'

export interface SshOptions extends ShellSetup {
  /** The SSH client: the built-in ssh2 library (default) or the system's `ssh` program. */
  readonly transport?: 'ssh2' | 'openssh'
  /** For tests: the path of the `ssh` program, and a configuration file that replaces the default files. */
  readonly openssh?: { readonly program?: string; readonly file?: string }
  /** The SSH host keys seen when the plan was made. Each host must present the same key again. */
  readonly pins?: PinnedHostKeys
  /** The known_hosts files to read. Defaults to those in OpenSSH's configuration. New keys go into the first file. */
  readonly knownHostsFiles?: readonly string[]
  /** Additional known_hosts lines, passed as text. */
  readonly knownHosts?: string
  /** Whether unknown host keys are rejected or recorded. Defaults to OpenSSH's configuration, or else `strict`. */
  readonly hostKeys?: 'strict' | 'accept-new'
  /** Timeout for each phase of connecting: TCP connection, key exchange and authentication. */
  readonly connectTimeoutSeconds: number
  /**
   * A shorter timeout for opening the TCP connection, counted from the end of the DNS lookup. Ignored with the system's `ssh`.
   */
  readonly tcpTimeoutSeconds?: number
  /**
   * The addresses whose last connection attempt exceeded `tcpTimeoutSeconds`. The SSH client updates this set, and halves the
   * timeout for the next attempt to such an address.
   */
  readonly silentAddresses?: Set<string> | undefined
  /** How long to keep reconnecting after a lost connection. Defaults to 60. */
  readonly reconnectSeconds?: number
  readonly host: (name: HostName) => Host | undefined
  /** Function that reads the user's OpenSSH configuration. Without it, only the playbook's SSH settings apply. */
  readonly config?: ReadSshConfig
  /** For each host, the SSH settings that are not set in the playbook and may be taken from the OpenSSH config. */
  readonly open?: { readonly [host: HostName]: readonly UnsetSshField[] }
  /** Resolves a secret reference such as `env:NAME`. Called only when a password is needed. */
  readonly secret: (reference: string) => string | Promise<string>
  /** Asks for the passphrase of an encrypted private key, once per file. */
  readonly passphrase?: (identityFile: string) => Promise<string | undefined>
  /** Path of the ssh-agent socket, or false for no agent. Defaults to OpenSSH's configuration, or else SSH_AUTH_SOCK. */
  readonly agent?: string | false
  /** Private keys as text. For hosts without an `identityFile`, these replace the ssh-agent and key files. */
  readonly privateKeys?: readonly string[]
  readonly home?: string
  /** Replaces `net.connect`, for tests and proxies. */
  readonly dial?: (address: string, port: number) => Socket
}
