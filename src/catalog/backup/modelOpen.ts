import type { Exit } from '../../plan/fact.ts'
import type { Estate, PendingCommand } from '../../twin/estate.ts'
import { exit } from '../os/model.ts'
import { registryPaths } from '../registry/paths.ts'
import { resolveFolderStore } from '../registry/state.ts'
import { setStore, getStore } from '../storage/state.ts'
import { packTextTar, unpackTextTar } from './pretendTar.ts'

/** Returns the simulated storage files that represent pushed images, without test images and markers. */
function filterImageFiles(files: { readonly [name: string]: string }): { readonly [name: string]: string } {
  return Object.fromEntries(Object.entries(files).filter(([, content]) => content.startsWith('sha256:')))
}

/** Simulates the backup and restore scripts of the open registry. Returns undefined for other scripts. */
export function simulateRegistryBackupScript(
  scriptName: string,
  args: readonly string[],
  host: string,
  estate: Estate,
): Exit | PendingCommand | undefined {
  const files = estate.hosts[host]?.files ?? {}
  const [folder = '', at = ''] = args
  const put = (path: string, content: string): Exit => {
    files[path] = { content, mode: '0600' }
    return exit(0)
  }
  if (scriptName === 'runbook-backup-open-papers') {
    const playbook = files[`${folder}/papers/playbook.yml`]?.content ?? ''
    Reflect.deleteProperty(files, `${folder}/papers/playbook.yml`)
    const configFiles = [registryPaths.certificate, registryPaths.key, registryPaths.users].flatMap(path =>
      files[path] ? [[path.slice(path.lastIndexOf('/') + 1), files[path].content] as const] : [],
    )
    // Simulated archives are strings, so they may contain only ASCII.
    const all = Object.entries({ 'playbook.yml': playbook, ...Object.fromEntries(configFiles) })
    return put(
      `${folder}/papers.tar`,
      packTextTar(Object.fromEntries(all.map(([name, text]) => [name, text.replaceAll(/[^\n -~]/g, '?')]))),
    )
  }
  if (scriptName === 'runbook-backup-open-images') {
    const images = filterImageFiles(getStore(estate, resolveFolderStore(estate, host, at)).files)
    return {
      tookMs: 1000 * (30 + Number(args[2])),
      finish: laterEstate => {
        const path = `${folder}/images.tar`
        const there = laterEstate.hosts[host]?.files ?? {}
        there[path] = { content: packTextTar({ state: JSON.stringify(images) }), mode: '0600' }
        return exit(0)
      },
    }
  }
  if (scriptName === 'runbook-backup-stored') {
    const { files: stored } = getStore(estate, resolveFolderStore(estate, host, folder))
    const isRestored = stored[`.runbook-restore-${at}`] !== undefined
    return exit(
      0,
      isRestored ? 'restored\n' : Object.keys(filterImageFiles(stored)).length > 0 ? 'some\n' : 'none\n',
    )
  }
  if (scriptName === 'runbook-restore-open-images') {
    const state = unpackTextTar(files[`${folder}/images.tar`]?.content ?? '')?.['state']
    if (state === undefined) return exit(2, '', 'tar: This does not look like a tar archive\n')
    const name = resolveFolderStore(estate, host, at)
    const store = getStore(estate, name)
    const mark = `.runbook-${folder.slice(folder.lastIndexOf('/') + 1)}`
    if (store.files[mark] === undefined && Object.keys(filterImageFiles(store.files)).length > 0)
      return exit(3, '', `runbook: there are images in ${at}, and a restore would mix two registries\n`)
    const restored = JSON.parse(state) as { readonly [name: string]: string }
    setStore(estate, name, { ...store, files: { ...store.files, ...restored, [mark]: '' } })
    Reflect.deleteProperty(files, `${folder}/images.tar`)
    return exit(0)
  }
  return undefined
}
