import { noteChange } from '../../adapters/terminal/changeLog.ts'
import { requireHarborApiLogin } from '../../adapters/imageCopy/harborApi.ts'
import { withRegistry } from '../../adapters/imageCopy/registry.ts'
import { hasStatus } from '../../adapters/imageCopy/requests.ts'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { convertSettings, type HarborProjects } from '../../procedures/migrate/harborSettings.ts'
import { matchesAny, type Selection, stripDigest } from '../../products/repositoryNames.ts'
import { type OpenImageRegistry, RegistryError } from '../../run/images.ts'
import { pluralize } from '../../views/layout.ts'
import { writeOutputFile } from '../plans/planFile.ts'
import { failOnRegistryError } from './access.ts'
import { formatLines } from './copyText.ts'
import { type HarborChange, planHarborChanges } from './harborChanges.ts'
import { confirmAction } from './options.ts'
import { readDtrSettings } from './readDtrSettings.ts'
import { renderHarborSettingsYaml } from './settingsFile.ts'

const CONNECTIONS = 8

/** Writes DTR's settings to a file for import into Harbor. The file is private, because webhook URLs may contain secrets. */
export async function exportSettings(
  dtr: OpenImageRegistry,
  selection: Selection,
  file: string,
  io: Io,
): Promise<void> {
  const settings = await failOnRegistryError(
    withRegistry(dtr, { clock: io.clock, maxConnections: CONNECTIONS }, ({ request }) =>
      readDtrSettings(request),
    ),
  )
  const names = settings.repositories.map(({ name }) => name)
  const unmatched =
    selection.only?.filter(pattern => !names.some(name => matchesAny([stripDigest(pattern)], name))) ?? []
  if (unmatched.length > 0)
    throw new CommandError(
      'usage',
      `DTR has no repository for --only ${unmatched.join(',')}; ${file} was not written`,
      "give the repositories' full names in DTR, such as team/app",
    )
  const conversion = convertSettings(settings, selection)
  writeOutputFile(file, renderHarborSettingsYaml(conversion), io, 0o600)
  const { projects, reasons, notMigrated } = conversion
  io.out(
    `${file}: ${pluralize(Object.keys(projects).length, 'project')}, ${pluralize(reasons.size, 'membership')}; ${pluralize(notMigrated.length, 'setting')} without a counterpart, listed under notMigrated\n`,
  )
  io.out(formatLines(settings.unread.map(reason => `not read: ${reason}`)))
}

/** Applies a settings file to Harbor, after showing the changes and asking for confirmation. Continues if one change fails. */
export function importSettings(
  harbor: OpenImageRegistry,
  projects: HarborProjects,
  { dryRun, yes, dtrUrl }: { readonly dryRun: boolean; readonly yes: boolean; readonly dtrUrl?: string },
  io: Io,
): Promise<number> {
  const work = withRegistry(
    harbor,
    { clock: io.clock, maxConnections: CONNECTIONS, otherUrl: dtrUrl },
    async ({ host, repositories, request }) => {
      if (repositories.vendor !== 'Harbor')
        throw new CommandError(
          'usage',
          `${host} is not Harbor: it does not answer /api/v2.0/ping`,
          "recreate the file's settings with that registry's own tools",
        )
      if (harbor.token !== undefined) await requireHarborApiLogin(request)
      const planned = await planHarborChanges(request, projects)
      const count = planned.filter(({ apply }) => apply).length
      io.out(
        formatLines([
          ...planned.map(({ title, apply }) => `${apply ? '+' : '! by hand:'} ${title}`),
          `${pluralize(count, 'change')} in ${host}`,
        ]),
      )
      if (dryRun || count === 0) return exits.ok
      if (!yes) await confirmAction(`Make ${pluralize(count, 'change')} in ${host}`, io)
      noteChange(`settings were sent to ${host}`)
      const creations = planned.filter(({ createsProject }) => createsProject)
      const failures = await applyHarborChangesAndListFailures(creations)
      // If projects were just created, compute the remaining changes again. They depend on each new project's id and initial
      // member, which Harbor assigns at creation.
      if (failures.length === 0) {
        const remaining = creations.length > 0 ? await planHarborChanges(request, projects) : planned
        failures.push(...(await applyHarborChangesAndListFailures(remaining)))
      }
      if (failures.length === 0) {
        io.out('done\n')
        return exits.ok
      }
      const help =
        'fix these errors or remove the entries from the file, then run the same command again; the other changes are kept'
      const message = `${pluralize(failures.length, 'change')} failed\n${formatLines(failures).trimEnd()}`
      throw new CommandError('failed', message, help)
    },
  )
  return failOnRegistryError(work)
}

function explainRefusal(error: RegistryError, help: string | undefined): string {
  if (hasStatus(error, 400, 404, 500) && help !== undefined) return `; ${help}`
  if (hasStatus(error, 400, 500) && error.message.includes('/registries'))
    return "; Harbor has to reach the mirror's registry and trust its certificate. If this version of Harbor ignores 'ca', add that CA to its trust store"
  return ''
}

async function applyHarborChangesAndListFailures(changes: readonly HarborChange[]): Promise<string[]> {
  const failures: string[] = []
  for (const { title, help, apply } of changes) {
    try {
      await apply?.()
    } catch (error) {
      if (!(error instanceof RegistryError) || error.isGeneral) throw error
      failures.push(`  ${title}: ${error.message}${explainRefusal(error, help)}`)
    }
  }
  return failures
}
