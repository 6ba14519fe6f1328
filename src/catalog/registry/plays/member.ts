import { lookUpAnswer } from '../../../plan/fact.ts'
import type { Check, HostName, Op, Step, StepId } from '../../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../../playbook/topology.ts'
import { curlLoginConfig } from '../../dtr/facts.ts'
import { buildInServiceChecks } from '../../loadBalancer/drain.ts'
import type { BalancerOps } from '../../loadBalancer/rolling.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { Context } from '../../product.ts'
import { accountScript } from '../account.ts'
import { getStorageFolder } from '../config.ts'
import { askMember, passwordLines, schemeOf, buildSeesTestImageCheck, chooseTestAccount } from '../facts.ts'
import { testImage } from '../image.ts'
import { buildMirrorTestPullOps, buildUpstreamCheckOps } from '../mirror.ts'
import { describeNfsMount, findOutdatedNfsExport } from '../mount.ts'
import { registryPaths } from '../paths.ts'
import {
  balancerOpsFor,
  buildOtherMemberServingChecks,
  hasIncompatibleSettings,
  type MemberState,
} from '../rollout.ts'
import {
  beginRestartScript,
  canStoreScript,
  finishRestartScript,
  folderScript,
  installScript,
  pushByTokenScript,
  pushScript,
  scriptOp,
  setUsersScript,
  startScript,
  unmountScript,
} from '../scripts.ts'
import { buildMemberReadyCheck, buildRegistryHostChecks, memberFiles } from '../desiredState.ts'

/** The position of a registry host in the order of a rolling restart. */
export interface MemberTurn {
  readonly host: HostName
  /**
   * The registry host restarted before this one.
   * This host must be able to serve the test image pushed through that host.
   */
  readonly previous: HostName | undefined
  /** All members in restart order; empty if all have the same settings. */
  readonly order: readonly MemberState[]
  readonly needs: readonly StepId[]
}

/** Time allowed for the balancer's health checks to mark a re-enabled member as up. */
export const COVERED_WITHIN_SECONDS = 30

/**
 * Builds the step that updates and restarts a member. The member gets clients again only after a test push and a pull of the previous member's
 * image.
 */
export function buildMemberStep(context: Context, spec: RegistrySpec, turn: MemberTurn): Step {
  const { topology, facts } = context
  const { host, previous, order, needs } = turn
  const current = order.find(member => member.host === host)
  const balancers = balancerOpsFor(topology, spec, facts, order, host)
  const isMirror = spec.mirrorOf !== undefined
  const seesPrevious =
    previous === undefined || isMirror ? [] : [buildSeesTestImageCheck(topology, spec, host, previous)]
  const remount = findOutdatedNfsExport(topology, facts, host) && describeNfsMount(topology, host)?.change
  const otherMemberChecks =
    current?.state === 'serving' ? buildOtherMemberServingChecks(topology, spec, facts, order, host) : []
  const interruptsClients =
    current?.state === 'serving' && (otherMemberChecks.length === 0 || hasIncompatibleSettings(spec, current))
  return {
    ...stepDefaults,
    id: `registry.member@${host}`,
    kind: 'registry.member',
    title: `Have ${host} serve the registry`,
    section: 'Registry',
    host,
    needs,
    requires: otherMemberChecks.map(check => ({ ...check, withinSeconds: COVERED_WITHIN_SECONDS })),
    run: [
      ...buildUpstreamCheckOps(spec),
      ...(spec.image === undefined ? [scriptOp(accountScript, 'account', [String(spec.uid)])] : []),
      ...(remount ? [] : buildPrepareStorageOps(topology, spec)),
      ...withMemberDrained(balancers, [
        ...(remount
          ? [
              scriptOp(unmountScript, 'unmount', [], { timeoutSeconds: 150 }),
              ...remount.run,
              ...buildPrepareStorageOps(topology, spec),
            ]
          : []),
        ...buildInstallFilesOps(context, spec, host),
        ...buildRestartAndWaitOps(buildMemberReadyCheck(spec, host)),
        ...(isMirror ? buildMirrorTestPullOps(spec) : [buildPushTestImageOp(topology, spec, host)]),
        // An NFS client may cache a directory listing for up to a minute.
        ...(seesPrevious.length === 0 ? [] : [{ await: seesPrevious, withinSeconds: 90 }]),
      ]),
    ],
    goal: [
      ...(remount ? remount.goal : []),
      ...buildRegistryHostChecks(topology, spec, host),
      ...seesPrevious,
      ...(current?.state === 'done'
        ? buildInServiceChecks(topology, facts, host, ['registry'])
        : balancers.inService),
    ],
    ...(current?.state !== 'done' && balancers.leaves.length > 0 && { leaves: balancers.leaves }),
    ...(interruptsClients && { risk: 'interrupts' }),
    withinSeconds: 30,
    takes: { p50Seconds: RESTART_SECONDS, p90Seconds: 90 },
  }
}

/** Typical duration of one member's restart. */
export const RESTART_SECONDS = 8

/** Wraps `work` in draining and re-enabling the member. A marker file exists meanwhile, so that a later run detects an interrupted restart. */
export function withMemberDrained({ takeOut, putBack }: BalancerOps, work: readonly Op[]): readonly Op[] {
  return [
    scriptOp(beginRestartScript, 'begin'),
    ...takeOut,
    ...work,
    ...putBack,
    scriptOp(finishRestartScript, 'finish'),
  ]
}

export function buildRestartAndWaitOps(readyCheck: Check): readonly Op[] {
  return [
    scriptOp(startScript, 'start', [], { timeoutSeconds: 150 }),
    { await: [readyCheck], withinSeconds: 60 },
  ]
}

export function buildInstallOp(version: string): Op {
  return scriptOp(installScript, 'install', [version], { timeoutSeconds: 1200 })
}

function buildPrepareStorageOps({ storage }: Topology, { uid }: RegistrySpec): readonly Op[] {
  const folder = getStorageFolder(storage)
  if (folder === undefined) return []
  const args = [folder, String(uid)]
  return [scriptOp(folderScript, 'folder', args), scriptOp(canStoreScript, 'can-store', args)]
}

function buildInstallFilesOps(
  { topology, facts }: Context,
  spec: RegistrySpec,
  host: HostName,
): readonly Op[] {
  const { users, version, image } = spec
  const isOtherVersion = lookUpAnswer(askMember(spec, host), facts)?.asWanted === false
  return [
    ...(isOtherVersion && image === undefined ? [buildInstallOp(version)] : []),
    ...memberFiles(topology, spec, host).map(({ path, mode, content }) => ({ write: path, content, mode })),
    ...(users === undefined
      ? []
      : [
          scriptOp(setUsersScript, 'set-users', [registryPaths.users, ...Object.keys(users)], {
            stdin: passwordLines(users),
          }),
        ]),
  ]
}

function buildPushTestImageOp(topology: Topology, spec: RegistrySpec, host: HostName): Op {
  const { tag, config, configDigest, manifest } = testImage(topology.name, host)
  const { tokenServer } = spec
  const testAccount = chooseTestAccount(spec)
  const args = [String(spec.port), schemeOf(spec), tag, config, configDigest, manifest]
  const options = {
    stdin: testAccount ? curlLoginConfig(testAccount.username, testAccount.password) : '',
    timeoutSeconds: 120,
  }
  return tokenServer
    ? scriptOp(pushByTokenScript, 'push', [...args, tokenServer.realm, tokenServer.service], options)
    : scriptOp(pushScript, 'push', args, options)
}
