import type { Context } from '../../../compile/product.ts'
import { stepDefaults } from '../../../os/steps.ts'
import { checkHolds } from '../../../plan/check.ts'
import { lookUpAnswer } from '../../../plan/fact.ts'
import type { Check, HostName, Op, Step } from '../../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../../playbook/topology.ts'
import { buildInServiceChecks } from '../../../products/balancer/drain.ts'
import { balancerQuery, listPoolEntries } from '../../../products/balancer/facts.ts'
import { listFormerBalancers } from '../../../products/balancer/formerBalancers.ts'
import { findManagedBalancer } from '../../../products/balancer/pools.ts'
import type { Endpoint } from '../../../products/balancer/registryPools.ts'
import type { BalancerOps } from '../../../products/balancer/rolling.ts'
import { accountScript } from '../../../products/registry/account.ts'
import { getStorageFolder } from '../../../products/registry/config.ts'
import {
  buildRegistryReadyCheck,
  buildRegistryHostChecks,
  memberFiles,
} from '../../../products/registry/desiredState.ts'
import {
  registryMemberQuery,
  passwordLines,
  getUrlScheme,
  buildSeesTestImageCheck,
  buildTestLoginCurlConfig,
} from '../../../products/registry/facts.ts'
import { testImage } from '../../../products/registry/image.ts'
import { buildMirrorTestPullOps, buildMirrorUpstreamCheckOps } from '../../../products/registry/mirror.ts'
import { planNfsMount, findOutdatedNfsExport } from '../../../products/registry/mount.ts'
import { buildSameStorageChecks } from '../../../products/registry/newMembers.ts'
import { registryPaths } from '../../../products/registry/paths.ts'
import {
  planBalancerOpsForMemberRestart,
  buildOtherMemberServingChecks,
  hasIncompatibleSettings,
  leavesOldSecretOnFormerMembers,
  type MemberState,
} from '../../../products/registry/rollout.ts'
import {
  beginRestartScript,
  canStoreScript,
  finishRestartScript,
  folderScript,
  installScript,
  pushByTokenScript,
  pushScript,
  registryScriptOp,
  setUsersScript,
  startScript,
  unmountScript,
} from '../../../products/registry/scripts.ts'

/** The position of a registry host in the order of a rolling restart. */
export interface MemberTurn {
  readonly host: HostName
  /**
   * The registry host that was restarted before this one.
   * This host must be able to pull the test image pushed there, which proves that both use the same storage.
   */
  readonly previous: HostName | undefined
  /** All registry hosts in restart order; empty if they all have the same settings. */
  readonly order: readonly MemberState[]
}

/** Time allowed for the load balancer's health checks to mark a re-enabled registry host as up. */
export const BACK_IN_SERVICE_SECONDS = 30

/** Builds the step that updates and restarts one registry host. The host gets clients again only after a test push and pull. */
export function buildMemberStep(context: Context, spec: RegistrySpec, turn: MemberTurn): Step {
  const { topology, facts } = context
  const { host, previous, order } = turn
  const current = order.find(member => member.host === host)
  const balancers = planBalancerOpsForMemberRestart(topology, spec, facts, order, host)
  const isMirror = spec.mirrorOf !== undefined
  const seesPrevious =
    previous === undefined || isMirror ? [] : [buildSeesTestImageCheck(topology, spec, host, previous)]
  const remount = findOutdatedNfsExport(topology, facts, host) && planNfsMount(topology, host)?.change
  const unmountOp = registryScriptOp(unmountScript, 'unmount', [], { timeoutSeconds: 150 })
  const prepareStorageOps = buildPrepareStorageOps(topology, spec)
  const otherMemberChecks =
    current?.state === 'serving' ? buildOtherMemberServingChecks(topology, spec, facts, order, host) : []
  // If the registry's port or scheme changes, a running load balancer hides that from clients.
  // Without one, clients lose the registry.
  const changesEndpoint = current?.oldEndpoint !== undefined
  const losesClients = changesEndpoint && balancers.putBack.length === 0
  // A former load balancer may still hold the virtual IP, and it never learns the new port or scheme.
  // It could send clients to a registry host that is out of service.
  const leavesFormerBalancer = changesEndpoint && hasFormerBalancer(context)
  const interruptsClients =
    current?.state === 'serving' &&
    (otherMemberChecks.length === 0 ||
      hasIncompatibleSettings(spec, current) ||
      Boolean(remount) ||
      losesClients)
  // After an interrupted restart, a host that looks out of service may be the only one that serves clients.
  // Restarting that host causes an outage.
  const serves = (name: HostName) => lookUpAnswer(registryMemberQuery(spec, name), facts)?.serves === true
  const getsClients = (name: HostName) =>
    serves(name) &&
    buildInServiceChecks(topology, facts, name, ['registry']).every(check => checkHolds(check, facts))
  const servesAlone =
    current?.state === 'out' &&
    previous === undefined &&
    [serves, getsClients].some(test => spec.hosts.filter(test).join() === host)
  // The first host to restart may come back with a new secret or storage.
  // Clients can then fail, because the other hosts still have the old settings.
  const isAnySilent = order.some(({ state }) => state === 'unknown')
  const returnsIncompatible =
    previous === undefined &&
    order.some(one => (one.state === 'serving' || isAnySilent) && hasIncompatibleSettings(spec, one))
  // The first restart also causes an outage if the load balancers have no other host to use.
  // Hosts that were removed from the playbook are no help, because this step drops them from the load balancers.
  const inPool = listPoolEntries(topology, facts, 'registry').flatMap(one =>
    one.mayGetClients ? one.host : [],
  )
  const takesOverClients =
    order.find(({ state }) => state !== 'done')?.host === host &&
    inPool.length > 0 &&
    !order.some(one => one.host !== host && one.state !== 'out' && inPool.includes(one.host))
  const needsBalancer =
    leavesOldSecretOnFormerMembers(topology, facts, order) || (changesEndpoint && current.state === 'serving')
  const mayInterrupt =
    interruptsClients || leavesFormerBalancer || servesAlone || returnsIncompatible || takesOverClients
  return {
    ...stepDefaults,
    id: `registry.member@${host}`,
    kind: 'registry.member',
    title: `Put the registry into service on ${host}`,
    section: 'Registry',
    host,
    needs: [],
    requires: [
      ...otherMemberChecks.map(check => ({ ...check, withinSeconds: BACK_IN_SERVICE_SECONDS })),
      ...buildSameStorageChecks(topology, spec, facts, host),
      ...(needsBalancer ? listChecksThatSilentBalancersRun(context) : []),
    ],
    run: [
      ...buildMirrorUpstreamCheckOps(spec),
      registryScriptOp(accountScript, 'account', [String(spec.uid)]),
      ...(remount ? [] : prepareStorageOps),
      ...withHostDrained(balancers, [
        ...(remount ? [unmountOp, ...remount.run, ...prepareStorageOps] : []),
        ...buildInstallFilesOps(context, spec, host),
        ...buildRestartAndWaitOps(buildRegistryReadyCheck(spec, host)),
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
    ...(mayInterrupt && { risk: 'interrupts' }),
    withinSeconds: 30,
    takes: { p50Seconds: RESTART_SECONDS, p90Seconds: 90 },
  }
}

function hasFormerBalancer({ topology, facts }: Context): boolean {
  const spec = findManagedBalancer(topology)
  return spec !== undefined && listFormerBalancers(topology, spec, facts).length > 0
}

/**
 * Makes a registry restart depend on the load balancers if they are all unreachable.
 * They must learn about a new port, scheme or host list, so we return checks that they are running.
 * If the user skips the load balancers with `--without`, the restart is skipped too.
 */
function listChecksThatSilentBalancersRun({ topology, facts }: Context): readonly Check[] {
  const spec = findManagedBalancer(topology)
  const isLimitedByOnlyFlag = topology.only !== undefined
  if (!spec || isLimitedByOnlyFlag) return []
  const queries = spec.hosts.map(host => balancerQuery(spec.kind, host))
  const areAllSilent = queries.every(query => lookUpAnswer(query, facts) === undefined)
  const runningWithAnyConfig = {}
  return areAllSilent ? queries.map(query => ({ ...query, is: runningWithAnyConfig })) : []
}

export const RESTART_SECONDS = 8

/** Runs `work` while the registry host is out of the load balancer. A marker file lets a later run detect an interruption. */
export function withHostDrained({ takeOut, putBack }: BalancerOps, work: readonly Op[]): readonly Op[] {
  return [
    registryScriptOp(beginRestartScript, 'begin'),
    ...takeOut,
    ...work,
    ...putBack,
    registryScriptOp(finishRestartScript, 'finish'),
  ]
}

export function buildRestartAndWaitOps(readyCheck: Check): readonly Op[] {
  return [
    registryScriptOp(startScript, 'start', [], { timeoutSeconds: 150 }),
    { await: [readyCheck], withinSeconds: 60 },
  ]
}

export function buildInstallOp(version: string): Op {
  return registryScriptOp(installScript, 'install', [version], { timeoutSeconds: 1200 })
}

function buildPrepareStorageOps({ storage }: Topology, { uid }: RegistrySpec): readonly Op[] {
  const folder = getStorageFolder(storage)
  if (folder === undefined) return []
  const args = [folder, String(uid)]
  return [registryScriptOp(folderScript, 'folder', args), registryScriptOp(canStoreScript, 'can-store', args)]
}

function buildInstallFilesOps(context: Context, spec: RegistrySpec, host: HostName): readonly Op[] {
  const { topology, facts } = context
  const { users, version, image } = spec
  const isOtherVersion = lookUpAnswer(registryMemberQuery(spec, host), facts)?.asWanted === false
  const ops: Op[] = []
  if (isOtherVersion && image === undefined) ops.push(buildInstallOp(version))
  for (const { path, mode, content } of memberFiles(topology, spec, host))
    ops.push({ write: path, content, mode })
  if (users !== undefined) {
    const args = [registryPaths.users, ...Object.keys(users)]
    ops.push(registryScriptOp(setUsersScript, 'set-users', args, { stdin: passwordLines(users) }))
  }
  return ops
}

/**
 * Builds the operation that pushes a test image to the registry on `host`.
 * @param endpoint the port and scheme to push to; defaults to those in the playbook
 */
export function buildPushTestImageOp(
  topology: Topology,
  spec: RegistrySpec,
  host: HostName,
  endpoint?: Endpoint,
): Op {
  const { port = spec.port, scheme = getUrlScheme(spec) } = endpoint ?? {}
  const { tag, config, configDigest, manifest } = testImage(topology.name, host)
  const { tokenServer } = spec
  const args = [String(port), scheme, tag, config, configDigest, manifest]
  const options = { stdin: buildTestLoginCurlConfig(spec), timeoutSeconds: 120 }
  return tokenServer
    ? registryScriptOp(pushByTokenScript, 'push', [...args, tokenServer.realm, tokenServer.service], options)
    : registryScriptOp(pushScript, 'push', args, options)
}
