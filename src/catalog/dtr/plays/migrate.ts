import { answerTo } from '../../../plan/fact.ts'
import type { Check, Command, Op, Step, StepId, Value } from '../../../plan/step.ts'
import type { StorageSpec } from '../../../playbook/topology.ts'
import { shown } from '../../os/text.ts'
import { nfsParts } from '../../storage/target.ts'
import { exportFlags, reconfigureCommand } from '../commands.ts'
import { allCopied, askCopied, canLook } from '../copied.ts'
import { login } from '../facts.ts'
import { askImages } from '../images.ts'
import { mountsAs } from '../mount.ts'
import { askSettings } from '../questions.ts'
import { apiScript, keepScript } from '../scripts.ts'
import type { Storage } from '../settings.ts'
import type { Making } from './converge.ts'
import { exactStorage, storageSection } from './objectStorage.ts'
import { after, before, common, inTurn } from './reconfigure.ts'

/** Timeout for comparing all files. A large registry has a million files. */
const LOOK_SECONDS = 4 * 3600

/** Builds the step that switches the storage back end, keeps the tags, verifies images and allows pushes again. */
export function migrate(context: Making): (needs: readonly StepId[]) => Step {
  const { donor, topology, facts, ucp } = context
  const { storage: target } = topology
  const settings = answerTo(askSettings(context, donor), facts)
  const query = askCopied(target, donor)
  const copied = query && canLook(settings?.storage, answerTo(query, facts)) ? query : undefined
  const compareAll = copied && allCopied(target, donor)
  const isReadOnly = settings?.readOnly === true
  const images = stillWhole(context)
  const admin = login(ucp.adminUsername, ucp.adminPassword)
  const port = String(donor.httpsPort)
  const write = (text: string, args: readonly Value[], stdin: Value): Op => ({
    exec: { argv: ['sh', '-c', text, ...args], stdin },
    timeoutSeconds: 180,
  })
  const section = storageSection(target)
  const change = section
    ? [
        ...before(context),
        write(keepScript, ['runbook-dtr-keep', port], { join: [admin, ...section, '\n'] }),
        after(context),
      ]
    : commands(context, target, settings?.storage).flatMap(command => inTurn(context, command))
  const allowPushes = write(
    apiScript,
    ['runbook-dtr-api', 'POST', port, '/api/v0/meta/settings', '200 202'],
    {
      join: [admin, 'data = "{\\"readOnlyRegistry\\":false}"\n'],
    },
  )
  return needs => ({
    ...common(context, needs),
    id: `dtr.migrate@${donor.host}`,
    kind: 'dtr.migrate',
    title: `Move the registry to ${target.kind} storage and keep its tags (${copied ? 'first checks that every file is there' : 'the playbook says that the files were copied'})`,
    requires: [...common(context, needs).requires, ...(copied ? [{ ...copied, is: { missing: 0 } }] : [])],
    run: [
      ...(compareAll ? [{ exec: compareAll, timeoutSeconds: LOOK_SECONDS, failsOn: '^missing=[1-9]' }] : []),
      ...change,
      { await: [images], withinSeconds: 300 },
      ...(isReadOnly ? [allowPushes] : []),
    ],
    goal: [
      {
        ...askSettings(context, donor),
        is: { storage: exactStorage(target), ...(isReadOnly ? { readOnly: false } : {}) },
      },
      images,
    ],
    risk: 'irreversible',
  })
}

/** Returns a check that the sampled images that were complete at planning time are still complete. */
function stillWhole(context: Making): Check {
  const query = askImages(context, context.donor)
  const sampled = answerTo(query, context.facts)?.images ?? {}
  const completeImages = Object.entries(sampled).filter(([, isWhole]) => isWhole === true)
  return { ...query, is: { images: Object.fromEntries(completeImages) } }
}

/** Builds one step per replica to change NFS mount options, because DTR applies them per replica. */
export function remount(context: Making): readonly ((needs: readonly StepId[]) => Step)[] {
  const { storage } = context.topology
  if (storage.kind !== 'nfs') return []
  return context.dtr.replicas.flatMap(replica => {
    const mounted = mountsAs(storage, replica)
    if (mounted === undefined) return []
    const images = stillWhole(context)
    return (needs: readonly StepId[]) => ({
      ...common(context, needs),
      id: `dtr.reconfigure@${replica.host}:mount`,
      title: `Make replica ${replica.id} on ${replica.host} mount the export with ${storage.options ?? ''}`,
      run: [
        ...inTurn(context, reconfigureCommand(context.run, replica, exportFlags(storage))),
        { await: [images], withinSeconds: 300 },
      ],
      goal: [mounted, images],
    })
  })
}

/** Builds the commands that switch to a path or export. An old NFS server is detached first, or it may stay mounted. */
function commands(
  { donor, others, run }: Making,
  target: StorageSpec,
  currentStorage?: Storage,
): readonly Command[] {
  if (target.kind === 'path')
    return [reconfigureCommand(run, donor, ['--dtr-storage-volume', target.path, '--storage-migrated'])]
  if (target.kind !== 'nfs') return []
  const replicas = target.options === undefined ? [donor] : [donor, ...others]
  const changesServer =
    currentStorage?.kind === 'nfs' &&
    nfsParts(shown(currentStorage['url']))?.server !== nfsParts(target.url)?.server
  return [
    ...(changesServer
      ? [reconfigureCommand(run, donor, ['--nfs-storage-url', '', '--storage-migrated'])]
      : []),
    ...replicas.map(replica => reconfigureCommand(run, replica, exportFlags(target))),
  ]
}
