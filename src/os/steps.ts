import type { Change, Check, Command, HostName, Step, StepId, Op } from '../plan/step.ts'
import type { PackageManager } from '../playbook/topology.ts'
import { aptScript } from './apt.ts'
import { RPM_INSTALL } from './rpm.ts'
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

/** An undo that does nothing, for a step that a rollback may skip. */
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

/**
 * Installs packages non-interactively from the configured repositories.
 * @param mayRemoveConflicts off by default, because installing Docker could remove the containerd that Kubernetes uses
 * @param aptInstall the script that takes the arguments of `apt-get install`
 */
export function installPackagesOps(
  manager: PackageManager,
  packages: readonly string[],
  mayRemoveConflicts = false,
  aptInstall = APT_GET,
): readonly Op[] {
  if (manager !== 'apt') {
    const install =
      manager === 'zypper'
        ? ['sh', '-c', `${RPM_INSTALL}\nrpm_install "$@"`, 'runbook-zypper-install']
        : [manager, '--assumeyes', '--quiet', 'install']
    return [execOp([...install, ...packages], 1200)]
  }
  const apt = (script: readonly string[], ...args: readonly string[]): Command => ({
    argv: [...script, '--quiet', ...args],
    env: { DEBIAN_FRONTEND: 'noninteractive' },
  })
  const flags = ['--yes', '-o', 'Dpkg::Options::=--force-confold', '--no-install-recommends']
  if (!mayRemoveConflicts) flags.push('--no-remove')
  return [
    { exec: apt(APT_GET, 'update'), timeoutSeconds: 600 },
    { exec: apt(aptInstall, ...flags, 'install', ...packages), timeoutSeconds: 1200 },
  ]
}
