import type { Exit } from '../../plan/fact.ts'
import type { Estate, CommandModel } from '../../twin/estate.ts'
import { exit } from '../os/model.ts'
import { updateStorageHost, setStore, getStorageHost, type SimulatedStore, getStore } from './state.ts'

/** Simulates the storage scripts and the installation of the NFS client. */
export const storageModel: CommandModel = (line, host, estate) => {
  const [, , , name, ...args] = line.argv
  if (name === 'runbook-storage-tools') {
    const { nfs, curl } = getStorageHost(estate, host)
    return exit(0, `nfs=${nfs ? 'yes' : 'no'} curl=${curl}\n`)
  }
  if (name === 'runbook-install' && args.includes('nfs-common')) {
    return {
      tookMs: 12_000,
      finish: laterEstate => {
        updateStorageHost(laterEstate, host, { nfs: true })
        return exit(0, 'Setting up nfs-common (1:1.3.4-6) ...\n')
      },
    }
  }
  if (name === 'runbook-storage-path') return simulatePathMarkerScript(args, host, estate)
  if (name === 'runbook-storage-nfs') return simulateNfsMarkerScript(args, host, estate)
  if (name === 'runbook-storage-s3') return simulateS3Script(args, line.stdin ?? '', host, estate)
  return undefined
}

function simulatePathMarkerScript(
  [mode, path = '', cluster = '', owner = '', text = '']: readonly string[],
  host: string,
  estate: Estate,
): Exit {
  const { ownDisk } = getStorageHost(estate, host)
  const store = `path:${path}${ownDisk ? `@${host}` : ''}`
  if (mode === 'write') return simulateWriteMarker(estate, store, cluster, owner, text)
  return simulateListMarkers(getStore(estate, store), cluster)
}

function simulateNfsMarkerScript(
  [mode, server = '', path = '', , cluster = '', owner = '', text = '']: readonly string[],
  host: string,
  estate: Estate,
): Exit {
  const { nfs, cutOff, ownDisk } = getStorageHost(estate, host)
  const storeName = `nfs://${server}${path}${ownDisk ? `@${host}` : ''}`
  if (!nfs) {
    const error = `mount: /mnt: bad option; for several filesystems (e.g. nfs, cifs) you might need a /sbin/mount.<type> helper program.`
    return failed(32, error)
  }
  if (cutOff || getStore(estate, storeName).down === true) return failed(32, 'mount.nfs: Connection refused')
  if (mode !== 'write') return simulateListMarkers(getStore(estate, storeName), cluster)
  const result = simulateWriteMarker(estate, storeName, cluster, owner, text)
  return { ...result, stdout: `Export list for ${server}:\n${path} *\n` }
}

function simulateS3Script(
  [mode, url = '', , , cluster = '', ...rest]: readonly string[],
  stdin: string,
  host: string,
  estate: Estate,
): Exit {
  const store = getStore(estate, url)
  const [key, secret] = stdin.split('\n')
  const { cutOff, ownDisk } = getStorageHost(estate, host)
  if (cutOff || store.down === true) {
    return failed(
      7,
      `curl: (7) Failed to connect to ${url.replace(/^https?:\/\/([^/:]+).*/, '$1')} port 443: Connection refused`,
    )
  }
  // A simulated store without configured keys accepts any, so the simulation does not need the playbook's secrets.
  if (
    (store.key !== undefined && store.key !== key) ||
    (store.secret !== undefined && store.secret !== secret)
  ) {
    return failed(
      22,
      '<?xml version="1.0" encoding="UTF-8"?><Error><Code>SignatureDoesNotMatch</Code></Error>\n403',
    )
  }
  const name = ownDisk ? `${url}@${host}` : url
  if (mode === 'write') return simulateWriteMarker(estate, name, cluster, rest[0] ?? '', rest[1] ?? '')
  const visible = getStore(estate, name)
  return simulateListMarkers(
    {
      files: Object.fromEntries(
        Object.entries(visible.files).filter(([file]) => rest.some(owner => file.endsWith(`.${owner}`))),
      ),
    },
    cluster,
  )
}

function simulateWriteMarker(
  estate: Estate,
  storeName: string,
  cluster: string,
  owner: string,
  text: string,
): Exit {
  const store = getStore(estate, storeName)
  setStore(estate, storeName, { ...store, files: { ...store.files, [`.runbook-${cluster}.${owner}`]: text } })
  return exit(0, '')
}

function simulateListMarkers(store: SimulatedStore, cluster: string): Exit {
  const prefix = `.runbook-${cluster}.`
  const ownMarkerLines = Object.entries(store.files)
    .filter(([file]) => file.startsWith(prefix))
    .map(([file, text]) => `mark ${file.slice(prefix.length)} ${text}\n`)
  const otherClusterLines = Object.entries(store.files).flatMap(([file, text]) => {
    const [, name] = file.startsWith(prefix) ? [] : (/^runbook (\S+) /.exec(text) ?? [])
    return name === undefined ? [] : [`other ${name}\n`]
  })
  return exit(0, `${ownMarkerLines.join('')}${otherClusterLines.join('')}end\n`)
}

const failed = (code: number, stderr: string): Exit => ({ code, stdout: '', stderr: `${stderr}\n` })
