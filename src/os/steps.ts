import type { Change, Check, Command, HostName, Step, StepId, Op } from '../plan/step.ts'
import type { PackageManager } from '../playbook/topology.ts'
import { aptScript } from './apt.ts'
import { RPM_INSTALL } from './rpm.ts'
import { scriptCommand } from './scriptCall.ts'
import { buildStartOp } from './unitScripts.ts'

export interface StepPlacement {
  readonly kind: Step['kind']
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

/** An empty undo, for steps that need no rollback. */
export const NO_UNDO: Change = { run: [], goal: [], withinSeconds: 0 }

export const skipStepIf = (...skipIfAllPass: Check[]): Pick<Step, 'onlyFor'> => ({ onlyFor: skipIfAllPass })

export function execOp(argv: Command['argv'], timeoutSeconds: number, on?: HostName): Op {
  return { exec: { argv }, ...(on !== undefined && { on }), timeoutSeconds }
}

export function fileDigestCheck(host: HostName, path: string, sha256: string, mode: string): Check {
  return { fact: 'os.file', host, args: { path }, is: { kind: 'file', mode, sha256 } }
}

export function serviceRunningCheck(host: HostName, name: string): Check {
  return { fact: 'os.service', host, args: { name }, is: { active: true, enabled: true } }
}

/** `options.also` lists extra checks that must pass for the step to succeed. */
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
    title: options.title,
    requires: options.requires ?? [],
    goal: [serviceRunningCheck(host, options.name), ...(options.also ?? [])],
    run: enableAndStartOps(options.name, 120),
    withinSeconds: 60,
    takes: { p50Seconds: 2, p90Seconds: 15 },
  }
}

/** Avoids `systemctl enable --now`, which before systemd 233 does not start a unit that is already enabled [systemd/systemd#302]. */
export function enableAndStartOps(unit: string, startTimeoutSeconds: number): readonly Op[] {
  return [execOp(['systemctl', 'enable', unit], 120), buildStartOp(unit, startTimeoutSeconds)]
}

const APT_GET: readonly string[] = ['sh', '-c', aptScript, 'runbook-apt']

interface InstallOptions {
  /**
   * True to remove conflicting packages. False for a first installation of Docker, which must not remove Kubernetes' containerd.
   */
  readonly mayRemoveConflicts: boolean
  /** True to fetch the packages into the package manager's cache, and install nothing. */
  readonly onlyDownloads: boolean
  /** A wrapper command to run instead of `apt-get`. It receives the same arguments. */
  readonly aptInstall: readonly string[] | undefined
}

const buildAptCommand = (script: readonly string[], ...args: readonly string[]): Command => ({
  argv: [...script, '--quiet', ...args],
  env: { DEBIAN_FRONTEND: 'noninteractive' },
})

/** Only apt needs to be told to fetch its index. */
export function buildUpdateIndexOps(manager: PackageManager): readonly Op[] {
  return manager === 'apt' ? [{ exec: buildAptCommand(APT_GET, 'update'), timeoutSeconds: 600 }] : []
}

/** Builds the command that installs packages non-interactively from the configured repositories. */
export function buildInstallCommand(
  manager: PackageManager,
  packages: readonly string[],
  { mayRemoveConflicts, onlyDownloads, aptInstall = APT_GET }: InstallOptions,
): Command {
  if (manager === 'dnf' || manager === 'yum') {
    const flags = ['--assumeyes', '--quiet', ...(onlyDownloads ? ['--downloadonly'] : [])]
    return { argv: [manager, ...flags, 'install', ...packages] }
  }
  const download = onlyDownloads ? ['--download-only'] : []
  if (manager === 'zypper')
    return scriptCommand(`${RPM_INSTALL}\nrpm_install "$@"`, 'runbook-zypper-install', [
      ...download,
      ...packages,
    ])
  const flags = ['--yes', '-o', 'Dpkg::Options::=--force-confold', '--no-install-recommends', ...download]
  if (!mayRemoveConflicts) flags.push('--no-remove')
  return buildAptCommand(aptInstall, ...flags, 'install', ...packages)
}
