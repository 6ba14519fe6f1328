import { answerTo } from '../../../plan/fact.ts'
import type { HostName, Step } from '../../../plan/step.ts'
import { plain } from '../../os/steps.ts'
import type { Context, Play } from '../../product.ts'
import { markerText } from '../markers.ts'
import { marksRef, seesMarks, toolsRef } from '../facts.ts'
import { installScript } from '../packages.ts'
import { directTarget, replicaHosts, type Target, writeCommand } from '../target.ts'

const section = 'Shared storage'

/**
 * Plans a test that all replica hosts share one storage: each host writes a marker, then each must see all markers. Plans nothing if hosts
 * cannot access the storage directly; the final push through the registry tests it then.
 */
export const converge: Play = context => {
  const { topology } = context
  const target = directTarget(topology.storage)
  const hosts = replicaHosts(topology)
  if (!target || hosts.length === 0 || !provable(context, target)) return []
  const clients = target.kind === 'nfs' ? hosts.map(host => client(context, host)) : []
  const needs = clients.length > 0 ? clients.map(step => step.id) : context.after
  const marks = hosts.map(host => mark(context, target, host, needs))
  return [
    ...clients,
    ...marks,
    ...hosts.map(host =>
      prove(
        context,
        target,
        host,
        marks.map(step => step.id),
      ),
    ),
  ]
}

/** False if the storage is S3 and a host's curl is known to be too old to sign requests. */
export function provable({ topology, facts }: Pick<Context, 'topology' | 'facts'>, target: Target): boolean {
  if (target.kind !== 's3') return true
  return !replicaHosts(topology).some(host => {
    const tools = answerTo(toolsRef(host), facts)
    return tools?.curl && !tools.sigv4
  })
}

function client(context: Context, host: HostName): Step {
  return {
    ...plain,
    id: `storage.client@${host}`,
    kind: 'storage.client',
    title: `Install an NFS client on ${host}`,
    section,
    host,
    needs: context.after,
    run: [
      {
        exec: { argv: ['sh', '-c', installScript, 'runbook-install', 'nfs-common', 'nfs-utils'] },
        timeoutSeconds: 600,
      },
    ],
    goal: [{ ...toolsRef(host), is: { nfs: true } }],
    withinSeconds: 10,
    takes: { p50Seconds: 15, p90Seconds: 90 },
  }
}

function mark(context: Context, target: Target, host: HostName, needs: readonly string[]): Step {
  const { name, accepts } = context.topology
  const isShared = accepts?.some(({ code }) => code === 'RB0872') === true
  return {
    ...plain,
    id: `storage.mark@${host}`,
    kind: 'storage.mark',
    title: `Write a marker for ${host} to the shared storage`,
    section,
    host,
    needs,
    run: [{ exec: writeCommand(target, name, host, isShared), timeoutSeconds: 60 }],
    goal: [
      { ...marksRef(context.topology, target, host), is: { marks: { [host]: markerText(name, host) } } },
    ],
    withinSeconds: 30,
    takes: { p50Seconds: 2, p90Seconds: 10 },
  }
}

function prove(context: Context, target: Target, host: HostName, needs: readonly string[]): Step {
  const goal = [seesMarks(context.topology, target, host, replicaHosts(context.topology))]
  return {
    ...plain,
    id: `storage.prove@${host}`,
    kind: 'storage.prove',
    title: `Check that ${host} sees every replica's marker`,
    section,
    host,
    needs,
    // An NFS client may cache a directory listing for up to a minute.
    run: [{ await: goal, withinSeconds: 90 }],
    goal,
    withinSeconds: 10,
    takes: { p50Seconds: 2, p90Seconds: 60 },
  }
}
