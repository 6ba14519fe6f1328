import type { Exit } from '../../plan/fact.ts'
import type { Estate, Pending } from '../../twin/estate.ts'
import { exit } from '../os/model.ts'
import { paths } from '../registry/paths.ts'
import { storeAt } from '../registry/state.ts'
import { keepStore, storeOf } from '../storage/state.ts'
import { pretendTar, pretendUntar } from './pretendTar.ts'

/** Returns the simulated storage files that represent pushed images, without test images and markers. */
function imagesIn(files: { readonly [name: string]: string }): { readonly [name: string]: string } {
  return Object.fromEntries(Object.entries(files).filter(([, content]) => content.startsWith('sha256:')))
}

/** Simulates the backup and restore scripts of the open registry. Returns undefined for other scripts. */
export function modelOpen(
  scriptName: string,
  args: readonly string[],
  host: string,
  estate: Estate,
): Exit | Pending | undefined {
  const files = estate.hosts[host]?.files ?? {}
  const [folder = '', at = ''] = args
  const put = (path: string, content: string): Exit => {
    files[path] = { content, mode: '0600' }
    return exit(0)
  }
  if (scriptName === 'runbook-backup-open-papers') {
    const playbook = files[`${folder}/papers/playbook.yml`]?.content ?? ''
    Reflect.deleteProperty(files, `${folder}/papers/playbook.yml`)
    const configFiles = [paths.certificate, paths.key, paths.users].flatMap(path =>
      files[path] ? [[path.slice(path.lastIndexOf('/') + 1), files[path].content] as const] : [],
    )
    // Simulated archives are strings, so they may contain only ASCII.
    const all = Object.entries({ 'playbook.yml': playbook, ...Object.fromEntries(configFiles) })
    return put(
      `${folder}/papers.tar`,
      pretendTar(Object.fromEntries(all.map(([name, text]) => [name, text.replaceAll(/[^\n -~]/g, '?')]))),
    )
  }
  if (scriptName === 'runbook-backup-open-images') {
    const images = imagesIn(storeOf(estate, storeAt(estate, host, at)).files)
    return {
      tookMs: 1000 * (30 + Number(args[2])),
      finish: now => {
        const path = `${folder}/images.tar`
        const there = now.hosts[host]?.files ?? {}
        there[path] = { content: pretendTar({ state: JSON.stringify(images) }), mode: '0600' }
        return exit(0)
      },
    }
  }
  if (scriptName === 'runbook-backup-stored') {
    const { files: stored } = storeOf(estate, storeAt(estate, host, folder))
    const isRestored = stored[`.runbook-restore-${at}`] !== undefined
    return exit(0, isRestored ? 'restored\n' : Object.keys(imagesIn(stored)).length > 0 ? 'some\n' : 'none\n')
  }
  if (scriptName === 'runbook-restore-open-images') {
    const state = pretendUntar(files[`${folder}/images.tar`]?.content ?? '')?.['state']
    if (state === undefined) return exit(2, '', 'tar: This does not look like a tar archive\n')
    const name = storeAt(estate, host, at)
    const store = storeOf(estate, name)
    const mark = `.runbook-${folder.slice(folder.lastIndexOf('/') + 1)}`
    if (store.files[mark] === undefined && Object.keys(imagesIn(store.files)).length > 0)
      return exit(3, '', `runbook: there are images in ${at}, and a restore would mix two registries\n`)
    const restored = JSON.parse(state) as { readonly [name: string]: string }
    keepStore(estate, name, { ...store, files: { ...store.files, ...restored, [mark]: '' } })
    Reflect.deleteProperty(files, `${folder}/images.tar`)
    return exit(0)
  }
  return undefined
}
