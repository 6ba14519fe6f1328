// Checks deployments of database services for two changes that a database cannot handle by itself: a new major version, and a new
// password.
import { posix } from 'node:path'
import { isAccepted, refuseOnlyApply } from '../../../compile/accept.ts'
import type { StepPlanner } from '../../../compile/product.ts'
import { createFinding, type Finding } from '../../../findings/finding.ts'
import { getOwn } from '../../../plan/collections.ts'
import type { Facts } from '../../../plan/fact.ts'
import { quote } from '../../../plan/quote.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { type ComparableService, getImageWithDigest } from '../../../products/stacks/comparable.ts'
import { toTexts } from '../../../products/stacks/compose/service.ts'
import type { Texts } from '../../../products/stacks/compose/spec.ts'
import { findServer, type Server } from '../../../products/volumes/databases.ts'
import {
  findDumpingService,
  getVolumePlaybookPath,
  listVolumes,
  type Volume,
} from '../../../products/volumes/declared.ts'
import { nameMount } from '../../../products/volumes/folders.ts'
import { observeStacks } from '../stacks/observation.ts'
import { listPlannedRollbacks } from '../stacks/returning.ts'
import { nameDeployStep } from '../stacks/rollout.ts'

interface DatabaseRelease {
  readonly volume: Volume
  readonly server: Server
  /** The service's name, including the stack prefix. `variables` is the service's environment in the Compose files. */
  readonly name: string
  readonly variables: Texts
  readonly before: ComparableService
  readonly wanted: ComparableService
  /** The image that last ran on the volume. After a failed release, it differs from the image in the service's spec. */
  readonly lastImage: string
}

export function checkDatabaseReleases(topology: Topology, facts: Facts): readonly Finding[] {
  return listDatabaseReleases(topology, facts).flatMap(one => [
    ...warnOfMajorVersionChange(one),
    ...checkPasswordChanges(one).map(finding => refuseOnlyApply(topology, finding)),
  ])
}

/**
 * Marks the deployments that change a database's major version or password, because a rollback cannot undo those changes.
 * A new major version also makes the step irreversible, so that the plan requires a backup.
 */
export function withDatabaseEffects(planStacks: StepPlanner): StepPlanner {
  return context => {
    const { topology, facts } = context
    const releases = listDatabaseReleases(topology, facts)
    // A repair, restore or rollback never requires a backup first.
    const mayNeedBackup = !topology.toleratesRisks && !isAccepted(topology, 'RB1470')
    return planStacks(context).map(step => {
      const own = releases.filter(({ volume }) => step.id === nameDeployStep(volume.stack, step.host))
      const effects = own.flatMap(listEffectsThatRollbackCannotUndo)
      if (effects.length === 0) return step
      const isIrreversible = mayNeedBackup && own.some(one => warnOfMajorVersionChange(one).length > 0)
      const notUndone = [...(step.notUndone ?? []), ...effects]
      return { ...step, notUndone, ...(isIrreversible && { risk: 'irreversible' as const }) }
    })
  }
}

function listEffectsThatRollbackCannotUndo(release: DatabaseRelease): readonly string[] {
  const mayChangeMajorVersion = warnOfMajorVersionChange(release).length > 0
  const changesPassword = checkPasswordChanges(release).length > 0
  return [
    ...(mayChangeMajorVersion
      ? [`the data that another major version writes to volume ${release.volume.name}`]
      : []),
    ...(changesPassword ? [`a password that you set in ${release.name}`] : []),
  ]
}

function listDatabaseReleases(topology: Topology, facts: Facts): readonly DatabaseRelease[] {
  const stacks = [...observeStacks(topology, facts), ...listPlannedRollbacks(topology, facts)]
  return listVolumes(topology).flatMap(volume => {
    const [server, user] = [findServer(volume.decision?.database), findDumpingService(volume)]
    const stack = stacks.find(({ spec }) => spec.name === volume.stack.name)
    const { before, wanted, progress } = stack?.services.find(({ name }) => name === user?.key) ?? {}
    const keepsVolume = before?.spec.TaskTemplate.ContainerSpec.Mounts?.some(
      mount => nameMount(mount) === volume.name,
    )
    if (!server || !user || !before || !wanted || !keepsVolume) return []
    const doneImages = (stack?.releases ?? [])
      .filter(({ outcome }) => outcome === 'done')
      .map(({ images }) => getOwn(images, user.key))
    const lastImage = (progress?.running === 0 && doneImages.find(Boolean)) || getImageWithDigest(before)
    const variables = toTexts(user.spec.TaskTemplate.ContainerSpec.Env)
    return { volume, server, name: user.spec.Name, variables, before, wanted, lastImage }
  })
}

/** Reads the numbers of a major version from a tag such as `17.2-alpine`, `11.4` or `2.14-pg16`. Empty for a tag such as `latest`. */
function readMajorVersion(image: string, { versions }: Server): readonly number[] {
  const [, tag = ''] = /:([^:/]+)$/.exec(image.replace(/@.*/, '')) ?? []
  const [, version] = /\bpg(\d+)/.exec(tag) ?? /^v?(\d\d?(?:\.\d+)*)(?:-|$)/.exec(tag) ?? []
  return version?.split('.').slice(0, versions.majorParts).map(Number) ?? []
}

function warnOfMajorVersionChange(release: DatabaseRelease): readonly Finding[] {
  const { volume, server, name, wanted, lastImage } = release
  const image = getImageWithDigest(wanted)
  const [from, to] = [readMajorVersion(lastImage, server), readMajorVersion(image, server)]
  const isKnown = from.length > 0 && to.length > 0
  const step = from.map((number, i) => (to[i] ?? number) - number).find(difference => difference !== 0)
  if (image === lastImage || (isKnown && step === undefined)) return []
  const message = isKnown
    ? `service ${name} changes from major version ${from.join('.')} to ${to.join('.')}, but volume ${volume.name} has data files of version ${from.join('.')}`
    : `service ${name} gets a new image, and the tags do not show whether it has the major version that wrote volume ${volume.name}`
  const restore = `\`runbook restore FILE --volume ${quote(volume.key)}\``
  const { upgrade } = server.versions
  let help = `stop all clients that write to it, and run \`runbook backup create FILE\`. Then run \`runbook apply FILE --only ${name}\`, which fails because the new server rejects the old files. Finally, ${restore} loads the dump into the new server`
  if (upgrade)
    help = `run \`runbook backup create FILE\` first, since only that backup can undo the upgrade. ${upgrade}`
  if (step !== undefined && step < 0)
    help = `keep the newer version. Or apply, which may fail, and load a backup of the older version: ${restore} with --backup NAME`
  if (!isKnown) help = `put the version in the image tag. If it is a later version, ${help}`
  return [createFinding('RB1470', getVolumePlaybookPath(volume), message, help)]
}

const USER_PLACEHOLDER = 'USER'

function checkPasswordChanges(release: DatabaseRelease): readonly Finding[] {
  const { volume, server, name, variables: env, before, wanted } = release
  return server.accounts.flatMap(account => {
    const passwordKeys = account.passwords.flatMap(key => [key, `${key}_FILE`])
    const keyInUse = passwordKeys.find(key => Object.hasOwn(env, key))
    const [old, next] = [before, wanted].map(service => fingerprintPassword(service, passwordKeys, env))
    if (keyInUse === undefined || old === next) return []
    const user = readUserName(account, env)
    const clientCommand = account.client.replace(USER_PLACEHOLDER, () => quote(user))
    const statement = account.statement.replaceAll(USER_PLACEHOLDER, () => user)
    const message = `service ${name} gets a new ${keyInUse}, which the server reads only to set up an empty volume. The server keeps the old password, and refuses clients that use the new one`
    const help = `if the server does not have the new password yet, run \`runbook exec ${name} -f FILE -- ${clientCommand}\` and enter: ${statement} Then apply at once, with \`accept: [{ code: RB1471, reason: the server has it }]\` for that one run`
    return createFinding('RB1471', getVolumePlaybookPath(volume), message, help)
  })
}

function readUserName({ users: userKeys, defaultUser }: Server['accounts'][number], env: Texts): string {
  const isHiddenInFile = userKeys.some(key => Object.hasOwn(env, `${key}_FILE`))
  return (
    userKeys.map(key => getOwn(env, key)).find(Boolean) ?? (isHiddenInFile ? USER_PLACEHOLDER : defaultUser)
  )
}

/** Returns a string that identifies the service's password without containing it, so that two specs can be compared. */
function fingerprintPassword({ spec }: ComparableService, variables: readonly string[], env: Texts): string {
  const { Env: hashedEnv, Secrets = [] } = spec.TaskTemplate.ContainerSpec
  const hashesOfValues = variables.flatMap(name => getOwn(toTexts(hashedEnv), name) ?? [])
  const secretsWithPassword = Secrets.filter(({ File }) => isSecretNamedBy(variables, env, File?.Name))
  return [...hashesOfValues, ...secretsWithPassword.map(({ SecretName }) => SecretName)].join(' ')
}

/** True if a variable such as POSTGRES_PASSWORD_FILE has the path at which the secret is mounted. */
function isSecretNamedBy(variables: readonly string[], env: Texts, fileName: string | undefined): boolean {
  const mountPath = posix.resolve('/run/secrets', fileName ?? '')
  return variables.some(name => getOwn(env, name) === mountPath)
}
