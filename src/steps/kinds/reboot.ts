import { embedScript } from '../../embed/script.ts'
import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import { scriptOp, parseScriptCall } from '../../os/scriptCall.ts'
import type { Fact } from '../../plan/fact.ts'
import { REBOOT_MARKER_FOLDER, markerAbsentCheck } from '../../plan/markers.ts'
import type { Op } from '../../plan/step.ts'
import type { RebootSpec } from '../../playbook/steps.ts'
import type { Simulator } from '../../simulator/simulation.ts'
import { markSimulatedHandlerPending } from './markerFacts.ts'
import { mountFact } from './mount.ts'
import { getMutableSimulatedHostState } from './simulatedState.ts'
import type { StepKind, StepDraft, HostContext } from './stepKind.ts'
import { sysctlFact } from './sysctl.ts'
import { systemFact } from './system.ts'

const REBOOT_NEEDED_SCRIPT = embedScript('steps/kinds/rebootNeeded.sh')
const REBOOT_NEEDED_SCRIPT_NAME = 'runbook-step-reboot-wanted'

export const rebootNeededFact: Fact<{ readonly wanted: boolean }> = {
  name: 'step.reboot',
  subject: (_, host) => `whether ${host} needs a reboot`,
  about: 'Whether the system needs a reboot, after an upgrade for example: {wanted}.',
  scope: 'host',
  probe: () => ({ argv: ['sh', '-c', REBOOT_NEEDED_SCRIPT, REBOOT_NEEDED_SCRIPT_NAME] }),
  parse({ code, stdout }) {
    const output = stdout.trim()
    return code === 0 && (output === 'yes' || output === 'no') ? { wanted: output === 'yes' } : undefined
  },
}

/** States in which systemd is starting up or shutting down [systemctl(1), is-system-running]. */
const TRANSITIONAL_STATES = ['initializing', 'starting', 'stopping', 'maintenance']

export const systemUpFact: Fact<{ readonly up: boolean; readonly state: string }> = {
  name: 'step.up',
  subject: (_, host) => `whether ${host} is up`,
  about:
    'Whether the system has started completely, and is not going down: {up, state}, as reported by systemd.',
  scope: 'host',
  reason: answer => (answer === null ? undefined : `systemd reports that the system is '${answer.state}'`),
  verifiesStepSuccess: true,
  probe: () => ({ argv: ['systemctl', 'is-system-running'] }),
  parse({ code, stdout }) {
    const state = stdout.trim()
    return code === undefined || state === ''
      ? undefined
      : { up: !TRANSITIONAL_STATES.includes(state), state }
  },
}

/**
 * Shell script that reboots the host. It first writes a file that a reboot erases.
 * If the file is still there afterwards, runbook knows that the host did not reboot.
 */
const REBOOT_SCRIPT = `umask 077
mkdir -p "${REBOOT_MARKER_FOLDER}/$1" && echo "$2" >"${REBOOT_MARKER_FOLDER}/$1/itself" && exec systemctl reboot`
const REBOOT_SCRIPT_NAME = 'runbook-step-reboot'

function draftRebootStep({ withinSeconds }: RebootSpec, { host, trigger }: HostContext): StepDraft {
  if (trigger === undefined)
    throw new Error("internal error: a reboot step has no name for its 'reboot is due' marker")
  const { markerName: marker, hasOnChange } = trigger
  const isUp = { fact: systemUpFact.name, host, is: { up: true } }
  const hasRebooted = [markerAbsentCheck(host, marker), isUp]
  const run: readonly Op[] = [
    scriptOp(REBOOT_SCRIPT, REBOOT_SCRIPT_NAME, [marker, { run: 'id' }], 120),
    { await: hasRebooted, withinSeconds },
  ]
  return {
    goal: [
      ...(hasOnChange ? [] : [{ fact: rebootNeededFact.name, host, is: { wanted: false } }]),
      // Do not check here that the host is up, because a booting host would then seem to need a reboot. The step waits for it.
      markerAbsentCheck(host, marker),
    ],
    // If the host is already booting or shutting down, wait for that to finish first.
    requires: [{ ...isUp, withinSeconds }],
    run,
    withinSeconds,
    takes: { p50Seconds: Math.min(60, withinSeconds), p90Seconds: Math.min(300, withinSeconds) },
    risk: 'interrupts',
    inDoubt: 'ask',
    disruptions: [{ on: 'host', effect: 'restart' }],
    undo: { goal: hasRebooted, run, withinSeconds },
  }
}

const BOOT_MS = 60_000

/** Simulates a reboot: the host is down for a minute, then its enabled services start. */
const simulateReboot: Simulator = (line, host, simulation, within) => {
  const script = parseScriptCall(line)
  const simulatedHost = simulation.hosts[host]
  if (simulatedHost === undefined) return undefined
  if (script?.name === REBOOT_NEEDED_SCRIPT_NAME)
    return exit(0, simulatedHost.files['/run/reboot-required'] === undefined ? 'no\n' : 'yes\n')
  if (script?.name !== REBOOT_SCRIPT_NAME) return undefined
  const [step = '', run = ''] = script.args
  markSimulatedHandlerPending(simulation, host, step, 'itself', run)
  const { services } = getOsState(simulation, host)
  for (const [name, unit] of Object.entries(services))
    if (unit.active) within?.({ ...line, argv: ['systemctl', 'stop', name] })
  simulatedHost.up = false
  return {
    tookMs: BOOT_MS,
    finish(now) {
      const rebooted = now.hosts[host]
      if (rebooted === undefined) return exit(1)
      rebooted.up = true
      for (const path of Object.keys(rebooted.files))
        if (/^\/(run|tmp)\//.test(path)) Reflect.deleteProperty(rebooted.files, path)
      const state = getMutableSimulatedHostState(now, host)
      state.boots = (state.boots ?? 0) + 1
      for (const [name, unit] of Object.entries(getOsState(now, host).services))
        if (unit.enabled) within?.({ ...line, argv: ['systemctl', 'start', name] })
      return exit(0)
    },
  }
}

export const rebootKind: StepKind<RebootSpec> = {
  title: 'Reboot a host',
  does: 'Reboots the host and waits until it is up again. The reboot happens only if the operating system needs one, or if a step named under `onChange` has changed something. It is skipped if somebody has already rebooted the host.',
  care: 'All services on the host are down for some minutes. Cluster members reboot one at a time, and only while the other members have a quorum.',
  facts: [rebootNeededFact, systemUpFact],
  draft: draftRebootStep,
  touches: () => ({
    facts: ['os.service', mountFact.name, sysctlFact.name, systemFact.name, rebootNeededFact.name],
    programs: { spare: [] },
  }),
  simulate: simulateReboot,
}
