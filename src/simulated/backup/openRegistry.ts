import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import { registryPaths } from '../../products/registry/paths.ts'
import type { Simulation, PendingCommand } from '../../simulator/simulation.ts'
import { resolveFolderStore } from '../state/registry.ts'
import { getSimulatedStore, listSimulatedImages, setStoreFiles } from '../state/storage.ts'
import { unpackTextTar } from '../state/textTar.ts'
import { writeConfigArchive, simulateFileWrite } from './archives.ts'
import { archiveSimulatedImages } from './images.ts'

export function simulateOpenRegistryBackupOrRestore(
  scriptName: string,
  args: readonly string[],
  host: string,
  simulation: Simulation,
): Exit | PendingCommand | undefined {
  const files = simulation.hosts[host]?.files ?? {}
  const [folder = '', imageFolder = '', waitSeconds] = args
  if (scriptName === 'runbook-backup-open-papers') {
    const configFiles = [registryPaths.certificate, registryPaths.key, registryPaths.users].flatMap(path =>
      files[path] ? [[path.slice(path.lastIndexOf('/') + 1), files[path].content] as const] : [],
    )
    return writeConfigArchive(simulation, host, folder, Object.fromEntries(configFiles))
  }
  if (scriptName === 'runbook-backup-open-images') {
    const archive = archiveSimulatedImages(simulation, host, '', imageFolder)
    return {
      tookMs: 1000 * (30 + Number(waitSeconds)),
      finish: laterSimulation => simulateFileWrite(laterSimulation, host, `${folder}/images.tar`, archive),
    }
  }
  if (scriptName === 'runbook-backup-stored') {
    const [storageFolder = '', backupName = '', countsTests] = args
    const storeName = resolveFolderStore(simulation, host, storageFolder)
    const storedFiles = getSimulatedStore(simulation, storeName).files
    if (storedFiles[`.runbook-restore-${backupName}`] !== undefined) return exit(0, 'restored\n')
    const isBegun = (name: string): boolean =>
      name.startsWith(`.runbook-restore-${backupName}`) && name.endsWith('.begun')
    if (Object.keys(storedFiles).some(isBegun)) return exit(0, 'begun\n')
    const hasTests = countsTests !== undefined && Object.values(storedFiles).includes('image')
    return exit(0, hasTests || listSimulatedImages({ files: storedFiles }).length > 0 ? 'some\n' : 'none\n')
  }
  if (scriptName === 'runbook-restore-open-images') {
    const state = unpackTextTar(files[`${folder}/images.tar`]?.content ?? '')?.['state']
    if (state === undefined) return exit(2, '', 'tar: This does not look like a tar archive\n')
    const name = resolveFolderStore(simulation, host, imageFolder)
    const store = getSimulatedStore(simulation, name)
    const marker = `.runbook-${folder.slice(folder.lastIndexOf('/') + 1)}`
    const restored = JSON.parse(state) as { readonly [name: string]: string }
    const repository = args[3]
    if (repository !== undefined) {
      const tags = Object.entries(restored).filter(([tag]) => tag.startsWith(`${repository}:`))
      setStoreFiles(simulation, name, { ...Object.fromEntries(tags), ...store.files })
      Reflect.deleteProperty(files, `${folder}/images.tar`)
      return exit(0)
    }
    const firstHalf = Object.fromEntries(Object.entries(restored).filter((_, i) => i % 2 === 1))
    setStoreFiles(simulation, name, { ...firstHalf, ...store.files, [`${marker}.begun`]: '' })
    return {
      tookMs: 30_000,
      finish(later) {
        const { [`${marker}.begun`]: _, ...others } = getSimulatedStore(later, name).files
        setStoreFiles(later, name, { ...restored, ...others, [marker]: '' })
        Reflect.deleteProperty(later.hosts[host]?.files ?? {}, `${folder}/images.tar`)
        return exit(0)
      },
    }
  }
  return undefined
}
