import { exit } from '../../os/exit.ts'
import { scriptCommand, parseScriptCall } from '../../os/scriptCall.ts'
import { execOp } from '../../os/steps.ts'
import { requireStringArg } from '../../os/text.ts'
import { buildWatchedStartOp, STEADY_SECONDS } from '../../os/unitScripts.ts'
import { lookUpAnswer, isFact } from '../../plan/fact.ts'
import type { Op } from '../../plan/step.ts'
import type { ServiceSpec } from '../../playbook/steps.ts'
import type { Simulator } from '../../simulator/simulation.ts'
import { invalidKeys, invalidValue, type KeyPath } from '../errors.ts'
import { type ForecastContext, type Caveat, willStepSeeTodaysResult } from './caveat.ts'
import { disruptUnit } from './disruptions.ts'
import { draftRestartStep, draftPlainRestartStep } from './restart.ts'
import type { StepKind, StepDraft, HostContext } from './stepKind.ts'
import { draftOneShotStep, simulateOneShot, isOneShot } from './oneShot.ts'
import { simulateUnitReload } from './unitFiles.ts'

/** Matches the warning that `systemctl enable` prints, with exit code 0, for a unit without an [Install] section. */
const NO_INSTALL_SECTION_WARNING = String.raw`have no (installation config|\[Install\])`

/**
 * Shell script that enables or disables a systemd unit.
 * - It resolves an alias such as `sshd` first, because systemctl refuses aliases.
 * - It refuses to disable an alias in /etc/systemd/system, because that would delete the alias.
 * - It skips `systemctl enable` where possible, because that command reloads all unit files, up to three times.
 */
const SET_BOOT_SCRIPT = `shown=$(systemctl show --property=Id,UnitFileState,NeedDaemonReload,FragmentPath "$2")
unit=$(echo "$shown" | sed -n 's/^Id=//p')
shows() { case $shown in *"$1"*) ;; *) false ;; esac; }
is_enabled() { shows 'UnitFileState=enabled' && ! shows 'UnitFileState=enabled-runtime'; }
is_overridden() { [ -e "/etc/systemd/system/$unit" ] && ! shows "FragmentPath=/etc/systemd/system/$unit"; }
case $1:$unit in enable:*.service) if is_enabled && shows NeedDaemonReload=no && ! is_overridden; then exit 0; fi ;; esac
case $unit in '' | "$2" | "$2.service") exec systemctl "$1" "$2" ;; esac
if [ "$1" = disable ] && [ -L "/etc/systemd/system/\${2%."\${unit##*.}"}.\${unit##*.}" ]; then
  echo "$2 is an alias of $unit, and disabling would remove the alias: write 'name: $unit' in the step" >&2
  exit 1
fi
exec systemctl "$1" "$unit"`
const SET_BOOT_SCRIPT_NAME = 'runbook-step-service-boot'

/**
 * True if the operation is the script that runs `systemctl enable` or `disable`. That script neither starts nor stops the unit.
 */
export function isBootSetting(op: Op): boolean {
  return 'exec' in op && op.exec.argv.includes(SET_BOOT_SCRIPT_NAME)
}

/** Folders that installers and administrators change, and running services do not. */
const CONFIGURATION_FOLDERS = ['/etc', '/usr', '/boot', '/opt', '/root', '/home']

function draftServiceStep(spec: ServiceSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const { host, read, trigger } = context
  const name = read.text(spec.name, [...keyPath, 'name'])
  if (!/^[A-Za-z0-9][A-Za-z0-9@:._\\-]*$/.test(name))
    throw invalidValue(
      [...keyPath, 'name'],
      `'${name}' is not a valid systemd unit name`,
      "write the name as systemctl lists it, such as 'chrony'",
    )
  const { state } = spec
  if (spec.timeoutSeconds !== undefined && state !== 'completed')
    throw invalidKeys(
      [...keyPath, 'timeoutSeconds'],
      "'timeoutSeconds' needs 'state: completed'",
      'delete it',
    )
  const enabled = spec.enabled ?? chooseBootSetting(name, state, context)
  const atBoot = enabled === undefined ? [] : [buildBootOp(name, enabled)]
  if (state === 'completed') {
    const draft = draftOneShotStep(name, spec.timeoutSeconds ?? 600, context, keyPath)
    return { ...draft, run: [...atBoot, ...draft.run] }
  }
  const shouldRun = state !== 'stopped'
  const wanted = { active: shouldRun, ...(enabled !== undefined && { enabled }) }
  const goal = [{ fact: 'os.service', host, args: { name }, is: wanted }]
  if (state === 'restarted' || state === 'reloaded') {
    if (trigger === undefined && !context.isProcedure)
      throw invalidKeys(
        [...keyPath, 'state'],
        `'${state}' without 'onChange' would run on every apply`,
        "list the steps that trigger it under 'onChange'; or, to run it every time, give the playbook 'procedure: true'",
      )
    const running = { goal, run: atBoot, withinSeconds: 60 }
    return {
      ...(trigger
        ? draftRestartStep(name, state, { host, trigger }, running)
        : draftPlainRestartStep(name, state, atBoot)),
      disruptions: [disruptUnit(name, state === 'restarted' ? 'restart' : 'reload')],
    }
  }
  const stopEffect = enabled === false ? 'disable' : 'stop'
  return {
    goal,
    run: [...atBoot, shouldRun ? buildWatchedStartOp(name, 180) : execOp(['systemctl', 'stop', name], 180)],
    withinSeconds: 60,
    takes: { p50Seconds: 2 + (shouldRun ? STEADY_SECONDS : 0), p90Seconds: 15 },
    disruptions: [disruptUnit(name, shouldRun ? 'start' : stopEffect)],
    ...(!shouldRun && { risk: 'interrupts' }),
  }
}

/** Returns the default for a `service` step's `enabled` key. Undefined means that the host's setting is left unchanged. */
function chooseBootSetting(
  name: string,
  state: ServiceSpec['state'],
  { isProcedure, isStartedAgain }: HostContext,
): boolean | undefined {
  if (isProcedure || state === 'completed') return undefined
  if (state !== 'stopped') return true
  return isStartedAgain?.(name) ? undefined : false
}

function buildBootOp(name: string, enabled: boolean): Op {
  return {
    exec: scriptCommand(SET_BOOT_SCRIPT, SET_BOOT_SCRIPT_NAME, [enabled ? 'enable' : 'disable', name]),
    timeoutSeconds: 180,
    ...(enabled && { failsOn: NO_INSTALL_SECTION_WARNING }),
  }
}

function warnIfUnitWillBeMissing(_: ServiceSpec, context: ForecastContext): readonly Caveat[] {
  const [check] = context.step.goal
  if (!check || !isFact(check.fact, 'os.service')) return []
  const isUnitMissing = lookUpAnswer(check, context.facts) === null
  if (!isUnitMissing) return []
  const mayAnyStepWriteUnits = (): boolean =>
    context
      .listPendingSteps()
      .some(({ goal }) => /systemd|init\.d|fstab|"step\.mount"/.test(JSON.stringify(goal)))
  const willStillBeMissing = willStepSeeTodaysResult(check, context) && !mayAnyStepWriteUnits()
  if (!willStillBeMissing) return []
  const message = `the unit ${requireStringArg(check.args, 'name')} does not exist, so the step will fail`
  return [{ code: 'RB1270', message, help: 'correct the name, or install the unit in an earlier step' }]
}

/** Passes the call straight to systemctl, because simulated hosts have no unit aliases. */
const simulateSetBoot: Simulator = (line, _host, _simulation, within) => {
  const script = parseScriptCall(line)
  if (script?.name !== SET_BOOT_SCRIPT_NAME) return undefined
  const argv = ['systemctl', ...script.args]
  return within?.({ ...line, argv }) ?? exit(127, '', `sh: not modelled: ${argv.join(' ')}\n`)
}

export const serviceKind: StepKind<ServiceSpec> = {
  title: 'Start, stop, restart or reload a systemd unit',
  does: 'Starts, stops, enables or disables a systemd unit, and waits until it is in that state. The states `restarted` and `reloaded` take effect when a step named under `onChange` has changed something. The state `completed` runs a one-shot unit, which must succeed.',
  care: 'Stopping or restarting a unit interrupts its users. If a cluster depends on the unit, the step runs on one cluster member at a time. An alias, such as `sshd` on Debian, works as a name, except with `enabled: false`. Changed unit files are reloaded first. A started service must stay up for 3 seconds; if it fails, its journal is shown. In a procedure, `restarted` and `reloaded` take effect in every run.',
  draft: draftServiceStep,
  forecast: warnIfUnitWillBeMissing,
  touches: ({ run }) =>
    run.some(isOneShot)
      ? undefined
      : {
          programs: { spare: CONFIGURATION_FOLDERS },
          paths: ['/etc/systemd/system/multi-user.target.wants'],
        },
  simulate: (...call) => simulateSetBoot(...call) ?? simulateOneShot(...call) ?? simulateUnitReload(...call),
}
