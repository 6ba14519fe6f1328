import type { Check, HostName, Op, Step, StepId, Value } from '../../../plan/step.ts'
import { atLeast } from '../../../plan/version.ts'
import type { UcpSpec } from '../../../playbook/topology.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { leavesUnlocked } from '../../docker/unlock.ts'
import { duringOf } from '../../docker/upgrade.ts'
import { wellAgain } from '../../docker/voters.ts'
import { atVersion } from '../../dtr/hops.ts'
import { dockerRun } from '../../dtr/commands.ts'
import { managerOf, replicaRuns } from '../../dtr/questions.ts'
import { imageScript } from '../../dtr/scripts.ts'
import { putBack, takeOut } from '../../loadBalancer/bracket.ts'
import { plain } from '../../os/steps.ts'
import { folderOf as imageFolder } from '../../registry/config.ts'
import { askMember } from '../../registry/facts.ts'
import { leads } from '../../swarm/plays/refound.ts'
import { databasesAreDown, isHealthy, nodeIs, schedulingIsOn } from '../../ucp/cluster.ts'
import { askBootstrapper, loginBody, onSocket, swarmId } from '../../ucp/commands.ts'
import { atVersion as ucpAt } from '../../ucp/hops.ts'
import { isKept, LEDGER } from '../facts.ts'
import type { OpenPart } from '../openRegistry.ts'
import { OPEN_IMAGES, OPEN_PAPERS, SETTLE_SECONDS } from '../openScripts.ts'
import type { Making } from '../plan.ts'
import { IMAGES, KEPT, OPTS_OUT, PAPERS, PRINTED, SWARM, SWARM_PAPERS, UCP } from '../scripts.ts'
import { fileOf, type PartName } from '../set.ts'
import { LONG_SECONDS, verify } from './verify.ts'

/** The playbook file, which is stored in the backup set. */
export interface CreateArgs {
  readonly playbook: { readonly file: string; readonly sha256: string }
}

/** Returns the backup steps, chained in the manual's order so that no part is older than the part before it. */
export function createSteps(backup: Making, args: CreateArgs, after: readonly StepId[]): readonly Step[] {
  const { registry, open, swarmHost, spec } = backup
  const steps: Step[] = []
  const add = (make: (needs: readonly StepId[]) => Step): void => {
    const last = steps.at(-1)
    steps.push(make(last ? [last.id] : after))
  }
  add(needs => papers(backup, args, needs))
  if (swarmHost !== undefined) add(needs => swarm(backup, swarmHost, needs))
  const wanted = backup.ucp
  if (wanted) add(needs => ucp(backup, wanted, needs))
  if (registry) add(needs => metadata(backup, registry, needs))
  if (registry && spec.images?.kind === 'copy') add(needs => images(backup, registry, needs))
  if (open?.images.kind === 'copy') add(needs => openImages(backup, open, needs))
  if ((registry ?? open) && spec.images?.kind === 'snapshot') {
    const { host, command } = spec.images
    add(needs => snapshot(backup, host, command, needs))
  }
  add(needs => verify(backup, needs))
  return steps
}

/** Uploads an archive to the store. The marker is written last, so that an interrupted upload is repeated. */
function toStore({ spec, set, folder }: Making, part: PartName): readonly Op[] {
  const file = fileOf(part)
  return [
    {
      keep: `${folder}/${file}`,
      as: `${set.set}/${file}`,
      store: spec.store,
      timeoutSeconds: LONG_SECONDS,
    },
    { exec: { argv: ['sh', '-c', KEPT, 'runbook-backup-kept', folder, file] }, timeoutSeconds: 60 },
  ]
}

function step(
  backup: Making,
  part: PartName,
  host: HostName,
  needs: readonly StepId[],
  fields: Pick<Step, 'title' | 'requires' | 'run' | 'takes'> & Partial<Step> & { readonly kind: string },
): Step {
  return {
    ...plain,
    section: 'Backup',
    host,
    needs,
    goal: [isKept(host, backup.folder, fileOf(part))],
    withinSeconds: 10,
    ...fields,
    id: `backup.${part}@${host}`,
  }
}

/** Returns the title, preconditions and script of the step that saves the configuration. */
function papersOf({
  manager,
  ucp,
  folder,
  registry,
  open,
  swarmHost,
}: Making): Pick<Step, 'title' | 'requires'> & { readonly script: readonly Value[] } {
  if (swarmHost === undefined)
    return {
      title: 'Save the playbook, the certificate and the users',
      requires: open ? [takesPushes(open)] : [],
      script: ['sh', '-c', OPEN_PAPERS, 'runbook-backup-open-papers', folder],
    }
  return {
    title: ucp
      ? 'Save the playbook, the certificate authorities, the licence and the unlock key'
      : 'Save the playbook, the certificate authority and the unlock key',
    // Check DTR's precondition now, to avoid stopping a manager for a backup that cannot complete.
    requires: [
      ucp ? isHealthy(ucp, manager) : leads(manager),
      ...(registry ? [schedulingIsOn(registry.ucp, manager)] : []),
    ],
    script: ucp
      ? ['sh', '-c', PAPERS, 'runbook-backup-papers', folder, String(ucp.controllerPort)]
      : ['sh', '-c', SWARM_PAPERS, 'runbook-backup-papers', folder],
  }
}

/** Checks that the registry is writable. It is read-only during garbage collection, which may delete needed layers. */
function takesPushes({ spec, host }: OpenPart): Check {
  return { ...askMember(spec, host), is: { serves: true, readOnly: false } }
}

function papers(backup: Making, { playbook }: CreateArgs, needs: readonly StepId[]): Step {
  const { manager, managers, folder, set, spec } = backup
  const { script, ...head } = papersOf(backup)
  return step(backup, 'papers', manager, needs, {
    kind: 'backup.papers',
    ...head,
    run: [
      { write: `${folder}/set.json`, content: `${JSON.stringify(set, null, 2)}\n`, mode: '0600' },
      {
        keep: `${folder}/set.json`,
        as: `${set.set}/set.json`,
        store: spec.store,
        timeoutSeconds: 600,
      },
      // The set's age counts from this marker, however late the set is completed.
      ...managers.map((on): Op => ({
        write: `${LEDGER}/${set.set}.begun`,
        content: `${set.set}\n`,
        mode: '0600',
        on,
      })),
      { write: `${folder}/papers/playbook.yml`, content: playbook, mode: '0600' },
      { exec: { argv: script }, timeoutSeconds: 120 },
      ...toStore(backup, 'papers'),
    ],
    takes: { p50Seconds: 5, p90Seconds: 30 },
  })
}

function swarm(backup: Making, host: HostName, needs: readonly StepId[]): Step {
  const { topology, facts, manager, managers, folder, ucp } = backup
  const hasOtherManagers = managers.length > 1
  const isManager: Check = {
    fact: 'docker.swarm',
    host,
    is: { state: 'active', manager: true, quorum: true },
  }
  const recovered = [isManager, ...wellAgain(topology, facts, host)]
  return step(backup, 'swarm', host, needs, {
    kind: 'backup.swarm',
    title: `Archive the swarm's state on ${host}, with its engine stopped`,
    requires: [
      isManager,
      // The manager must not be the leader, unless it is the only manager.
      ...(hasOtherManagers
        ? [nodeIs(manager, host, { role: 'manager', reachability: 'reachable', leader: false })]
        : []),
      ...managers
        .filter(other => other !== host)
        .map(other => (ucp ? isHealthy(ucp, other) : nodeIs(manager, other, { reachability: 'reachable' }))),
    ],
    during: duringOf(topology, host, true),
    run: [
      ...takeOut(topology, facts, host, ['ucp']),
      ...leavesUnlocked(
        topology,
        facts,
        host,
      )([{ exec: { argv: ['sh', '-c', SWARM, 'runbook-backup-swarm', folder] }, timeoutSeconds: 1800 }]),
      { await: recovered, withinSeconds: 900 },
      ...putBack(topology, facts, host, ['ucp']),
      ...toStore(backup, 'swarm'),
    ],
    goal: [isKept(host, folder, fileOf('swarm')), ...recovered],
    withinSeconds: 300,
    risk: 'interrupts',
    takes: { p50Seconds: 60, p90Seconds: 300 },
  })
}

/** Backs up UCP through its API from 3.2 on. Older versions use the installer, which stops UCP on this manager. */
function ucp(backup: Making, wanted: UcpSpec, needs: readonly StepId[]): Step {
  const { topology, facts, manager: host, folder, spec, set } = backup
  const version = set.versions.ucp === '' ? wanted.version : set.versions.ucp
  const common = {
    kind: 'backup.ucp',
    title: `Let UCP ${version} make its own backup on ${host}`,
    requires: [isHealthy(wanted, host), { ...askBootstrapper(host), is: null }],
    takes: { p50Seconds: 120, p90Seconds: 900 },
  } as const
  if (atLeast(version, '3.2.0')) {
    const request: Value = {
      join: [
        '{',
        ...(spec.passphrase === undefined
          ? ['"noPassphrase":true']
          : ['"noPassphrase":false,"passphrase":', { json: spec.passphrase }]),
        `,"fileName":"ucp.tar","includeLogs":false,"hostPath":${JSON.stringify(`${folder}/ucp`)}}`,
      ],
    }
    const login = loginBody({ username: wanted.adminUsername, password: wanted.adminPassword })
    return step(backup, 'ucp', host, needs, {
      ...common,
      run: [
        {
          exec: {
            argv: ['sh', '-c', UCP, 'runbook-backup-ucp', String(wanted.controllerPort), folder],
            stdin: { join: [login, '\n', request, '\n'] },
          },
          timeoutSeconds: 7200,
        },
        ...toStore(backup, 'ucp'),
      ],
    })
  }
  const { image } = ucpAt(wanted, version)
  const healthy = [isHealthy(wanted, host)]
  return step(backup, 'ucp', host, needs, {
    ...common,
    during: [databasesAreDown(host)],
    run: [
      ...takeOut(topology, facts, host, ['ucp']),
      {
        exec: {
          argv: [
            ...['sh', '-c', PRINTED, 'runbook-backup-printed', folder, fileOf('ucp')],
            ...['sh', '-c', OPTS_OUT, 'runbook-backup-opts-out', image],
            ...onSocket(['--log-driver', 'none']),
            ...[image, 'backup', '--id', swarmId(host)],
          ],
        },
        timeoutSeconds: 7200,
        failsOn: FATAL_LINE,
      },
      { await: healthy, withinSeconds: 900 },
      ...putBack(topology, facts, host, ['ucp']),
      ...toStore(backup, 'ucp'),
    ],
    goal: [isKept(host, folder, fileOf('ucp')), ...healthy],
    withinSeconds: 300,
    risk: 'interrupts',
  })
}

/** Backs up DTR's metadata. The archive goes to stdout, so the container needs no TTY and no log driver. */
function metadata(backup: Making, registry: NonNullable<Making['registry']>, needs: readonly StepId[]): Step {
  const { facts, folder } = backup
  const { replica, version } = registry
  const dtr = version === '' ? registry.dtr : atVersion(registry.dtr, version)
  const run = { ...registry, dtr, manager: managerOf(registry, facts) }
  const command = dockerRun(run, 'backup', ['--existing-replica-id', replica.id], undefined, [
    '--log-driver',
    'none',
  ])
  const { host } = replica
  return step(backup, 'dtr', host, needs, {
    kind: 'backup.dtr',
    title: `Archive the registry's metadata through replica ${replica.id} on ${host}`,
    requires: [isHealthy(registry.ucp, run.manager), ...replicaRuns(registry, replica, dtr.version)],
    run: [
      {
        exec: { argv: ['sh', '-c', imageScript, 'runbook-dtr-image', dtr.image] },
        timeoutSeconds: 1200,
      },
      {
        exec: {
          ...command,
          argv: [...['sh', '-c', PRINTED, 'runbook-backup-printed', folder, fileOf('dtr')], ...command.argv],
        },
        timeoutSeconds: LONG_SECONDS,
        failsOn: FATAL_LINE,
      },
      ...toStore(backup, 'dtr'),
    ],
    lane: 'dtr-bootstrapper',
    takes: { p50Seconds: 120, p90Seconds: 1800 },
  })
}

function images(backup: Making, registry: NonNullable<Making['registry']>, needs: readonly StepId[]): Step {
  const { topology, folder } = backup
  const { replica } = registry
  const { storage } = topology
  const place = storage.kind === 'path' ? storage.path : ''
  const shared = storage.kind === 'local' ? '' : 'shared'
  return step(backup, 'images', replica.host, needs, {
    kind: 'backup.images',
    title: `Archive the images as ${replica.host} sees them`,
    requires: [],
    run: [
      {
        exec: { argv: ['sh', '-c', IMAGES, 'runbook-backup-images', folder, replica.id, place, shared] },
        timeoutSeconds: LONG_SECONDS,
      },
      ...toStore(backup, 'images'),
    ],
    takes: { p50Seconds: 600, p90Seconds: 7200 },
  })
}

/** Archives the open registry's images from one member while clients keep pushing. */
function openImages(backup: Making, open: OpenPart, needs: readonly StepId[]): Step {
  const { topology, folder } = backup
  const { storage } = topology
  const seconds = storage.kind === 'local' ? 0 : SETTLE_SECONDS
  const scriptArgs = [folder, imageFolder(storage) ?? '', String(seconds)]
  return step(backup, 'images', open.host, needs, {
    kind: 'backup.images',
    title: `Archive the images as ${open.host} sees them`,
    requires: [takesPushes(open)],
    run: [
      {
        exec: { argv: ['sh', '-c', OPEN_IMAGES, 'runbook-backup-open-images', ...scriptArgs] },
        timeoutSeconds: LONG_SECONDS,
      },
      ...toStore(backup, 'images'),
    ],
    takes: { p50Seconds: 600, p90Seconds: 7200 },
  })
}

/** Runs the user's snapshot command. The result cannot be inspected, so a marker file serves as the goal. */
function snapshot(
  backup: Making,
  host: HostName,
  command: readonly string[],
  needs: readonly StepId[],
): Step {
  const { folder, set } = backup
  return {
    ...step(backup, 'images', host, needs, {
      kind: 'backup.snapshot',
      title: 'Take a snapshot of the images',
      requires: [],
      run: [
        {
          exec: { argv: command.map(word => word.replaceAll('{set}', set.set)) },
          timeoutSeconds: LONG_SECONDS,
        },
        {
          exec: {
            argv: ['sh', '-c', `mkdir -p "$1" && ${KEPT}`, 'runbook-backup-kept', folder, fileOf('images')],
          },
          timeoutSeconds: 60,
        },
      ],
      takes: { p50Seconds: 60, p90Seconds: 1800 },
    }),
    inDoubt: 'ask',
  }
}
