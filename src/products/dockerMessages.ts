// The Docker error messages that runbook needs to recognize. The docker CLI reports errors as plain text without error codes, and
// the wording changes between versions.
import { isProgramMissing } from '../os/text.ts'
import type { Exit } from '../plan/exit.ts'

interface Wording {
  /** A regular expression in POSIX extended syntax, so that shell scripts can use it with `grep -E` too. */
  readonly pattern: string
  readonly versions: string
  /** The source file that contains the message. It is in moby/moby, unless the path starts with another project's name. */
  readonly source: string
}

const WORDINGS = {
  engineDown: [
    { pattern: 'Cannot connect to the Docker daemon', versions: 'all', source: 'client/errors.go' },
    {
      pattern: '[Ff]ailed to connect to the docker API',
      versions: 'client from 29',
      source: 'client/request.go',
    },
  ],
  socketDenied: [
    {
      pattern: 'permission denied while trying to connect to the Docker daemon',
      versions: 'client up to 28',
      source: 'client/request.go',
    },
    {
      pattern: 'permission denied while trying to connect to the docker API',
      versions: 'client from 29',
      source: 'client/request.go',
    },
  ],
  notManager: [
    {
      pattern: 'This node is not (a swarm manager|part of a swarm)',
      versions: 'all',
      source: 'daemon/cluster/errors.go',
    },
  ],
  noContainer: [{ pattern: '[Nn]o such container', versions: 'all', source: 'daemon/errors.go' }],
  containerStopped: [{ pattern: 'is not running', versions: 'all', source: 'daemon/errors.go' }],
  noVolume: [
    { pattern: '[Nn]o such volume', versions: 'all', source: 'daemon/volume/service/errors.go' },
    { pattern: 'volume [^ ]+ not found', versions: 'managers from 23', source: 'daemon/cluster/helpers.go' },
  ],
  noNode: [
    { pattern: '[Nn]o such node', versions: 'client up to 20.10', source: 'client/errors.go' },
    { pattern: 'node [^ ]+ not found', versions: 'all', source: 'daemon/cluster/helpers.go' },
  ],
  noConfig: [{ pattern: 'config .*not found', versions: 'all', source: 'daemon/cluster/helpers.go' }],
  noNetwork: [{ pattern: 'network .* not found', versions: 'all', source: 'daemon/cluster/helpers.go' }],
  noImage: [{ pattern: '[Nn]o such image', versions: 'all', source: 'daemon/images/image.go' }],
  notInRegistry: [
    {
      pattern: 'manifest (unknown|for .* not found)|pull access denied|repository does not exist',
      versions: 'all',
      source: 'daemon/internal/distribution/errors.go',
    },
    {
      pattern: 'failed to resolve reference .*: not found',
      versions: 'containerd image store',
      source: 'containerd: client/pull.go',
    },
  ],
  pullFailed: [
    {
      pattern: '[Nn]o such image|[Pp]ull',
      versions: 'all',
      source: 'daemon/cluster/executor/container/controller.go',
    },
    {
      pattern: 'failed to resolve reference',
      versions: 'containerd image store',
      source: 'containerd: client/pull.go',
    },
  ],
  swarmInactive: [
    { pattern: 'when swarm is not active', versions: 'all', source: 'libnetwork: controller.go' },
  ],
  updateConflict: [
    { pattern: 'update out of sequence', versions: 'all', source: 'swarmkit: manager/state/store/memory.go' },
  ],
  nftablesInSwarm: [
    {
      pattern: 'firewall-backend=nftables is incompatible with swarm mode',
      versions: 'from 29',
      source: 'daemon/config/config_linux.go',
    },
  ],
} satisfies { readonly [meaning: string]: readonly Wording[] }

type Meaning = keyof typeof WORDINGS

/** Returns a regular expression that matches a Docker error message in the wording of any Docker version. */
export function getMessagePattern(meaning: Meaning): RegExp {
  return new RegExp(WORDINGS[meaning].map(({ pattern }) => pattern).join('|'))
}

export function hasMessage(meaning: Meaning, text: string): boolean {
  return getMessagePattern(meaning).test(text)
}

/**
 * True if a command failed because the container, volume or node does not exist, or because the host has no Docker.
 * If the Engine API was called directly, the HTTP status decides, and the text of the error is ignored.
 */
export function isObjectMissing(meaning: 'noContainer' | 'noVolume' | 'noNode', exit: Exit): boolean {
  if (exit.httpStatus !== undefined) return exit.httpStatus === 404
  return isProgramMissing(exit, 'docker') || (exit.code !== 0 && hasMessage(meaning, exit.stderr))
}

/**
 * True if the host is not a swarm manager or has no Docker.
 * This checks the error text and not the HTTP status, because a locked manager returns the same status, 503.
 */
export function isNotSwarmManager(exit: Exit): boolean {
  return isProgramMissing(exit, 'docker') || hasMessage('notManager', exit.stderr)
}
