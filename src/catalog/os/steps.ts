import { createHash } from 'node:crypto'
import type { Check, Command, HostName, Step, StepId, Value } from '../../plan/step.ts'
import type { PackageManager } from '../../playbook/topology.ts'
import { aptScript } from './apt.ts'
import { RPM_INSTALL } from './rpm.ts'

/** The host, section and dependencies of a step. */
export interface StepPlacement {
  readonly host: HostName
  readonly section: string
  readonly needs: readonly StepId[]
}

export const stepDefaults = {
  requires: [],
  during: [],
  risk: 'none',
  inDoubt: 'repeat',
} as const satisfies Partial<Step>

export function fileDigestCheck(host: HostName, path: string, sha256: string, mode: string): Check {
  return { fact: 'os.file', host, args: { path }, is: { kind: 'file', mode, sha256 } }
}

/** Builds a step that writes a file from a string or a pinned local file. Not for secrets, whose digest is unknown when planning. */
export function writeFileStep(
  place: StepPlacement,
  options: {
    readonly path: string
    readonly mode: string
    readonly content: string | { readonly file: string; readonly sha256: string }
    readonly title: string
  },
): Step {
  const { content, mode, path } = options
  const sha256 =
    typeof content === 'string' ? createHash('sha256').update(content).digest('hex') : content.sha256
  const value: Value = content
  return {
    ...stepDefaults,
    ...place,
    id: `os.file@${place.host}:${path}`,
    kind: 'os.file',
    title: options.title,
    goal: [fileDigestCheck(place.host, path, sha256, mode)],
    run: [{ write: path, content: value, mode }],
    withinSeconds: 5,
    takes: { p50Seconds: 1, p90Seconds: 3 },
  }
}

/** Builds a check that a systemd unit is running and enabled at boot. */
export function serviceRunningCheck(host: HostName, name: string): Check {
  return { fact: 'os.service', host, args: { name }, is: { active: true, enabled: true } }
}

/** Builds a step that starts and enables a systemd unit. `also` adds further checks to the step's goal. */
export function startServiceStep(
  place: StepPlacement,
  options: {
    readonly name: string
    readonly title: string
    readonly requires?: readonly Check[]
    readonly also?: readonly Check[]
  },
): Step {
  const { host } = place
  return {
    ...stepDefaults,
    ...place,
    id: `os.service@${host}:${options.name}`,
    kind: 'os.service',
    title: options.title,
    requires: options.requires ?? [],
    goal: [serviceRunningCheck(host, options.name), ...(options.also ?? [])],
    run: enableAndStartOps(options.name, 120),
    withinSeconds: 60,
    takes: { p50Seconds: 2, p90Seconds: 15 },
  }
}

/** Uses two commands, since before systemd 233 (Ubuntu 16.04) `enable --now` does not start an already enabled unit [systemd/systemd#302]. */
export function enableAndStartOps(unit: string, timeoutSeconds: number): readonly Step['run'][number][] {
  return [
    { exec: { argv: ['systemctl', 'enable', unit] }, timeoutSeconds: 120 },
    { exec: { argv: ['systemctl', 'start', unit] }, timeoutSeconds },
  ]
}

/**
 * Returns operations that install packages non-interactively from the configured repositories.
 * @param replaces lets apt remove conflicting packages. Off by default, since apt would otherwise remove the containerd of an existing
 *   Kubernetes to install Docker Engine's
 */
export function installPackagesOps(
  manager: PackageManager,
  packages: readonly string[],
  replaces = false,
): readonly Step['run'][number][] {
  if (manager !== 'apt') {
    const install =
      manager === 'zypper'
        ? ['sh', '-c', `${RPM_INSTALL}\nrpm_install "$@"`, 'runbook-zypper-install']
        : [manager, '--assumeyes', '--quiet', 'install']
    return [{ exec: { argv: [...install, ...packages] }, timeoutSeconds: 1200 }]
  }
  const apt = (...args: readonly string[]): Command => ({
    argv: ['sh', '-c', aptScript, 'runbook-apt', '--quiet', ...args],
    env: { DEBIAN_FRONTEND: 'noninteractive' },
  })
  return [
    { exec: apt('update'), timeoutSeconds: 600 },
    {
      exec: apt(
        ...['--yes', '-o', 'Dpkg::Options::=--force-confold', '--no-install-recommends'],
        ...[...(replaces ? [] : ['--no-remove']), 'install', ...packages],
      ),
      timeoutSeconds: 1200,
    },
  ]
}
