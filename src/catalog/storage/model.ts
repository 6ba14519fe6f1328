import type { Exit } from '../../plan/fact.ts'
import type { Estate, Model } from '../../twin/estate.ts'
import { exit } from '../os/model.ts'
import { keepStorageHost, keepStore, storageHost, type Store, storeOf } from './state.ts'

/** Simulates the storage scripts and the installation of the NFS client. */
export const model: Model = (line, host, estate) => {
  const [, , , name, ...args] = line.argv
  if (name === 'runbook-storage-tools') {
    const { nfs, curl } = storageHost(estate, host)
    return exit(0, `nfs=${nfs ? 'yes' : 'no'} curl=${curl}\n`)
  }
  if (name === 'runbook-install' && args.includes('nfs-common')) {
    return {
      tookMs: 12_000,
      finish: now => {
        keepStorageHost(now, host, { nfs: true })
        return exit(0, 'Setting up nfs-common (1:1.3.4-6) ...\n')
      },
    }
  }
  if (name === 'runbook-storage-path') return overPath(args, host, estate)
  if (name === 'runbook-storage-nfs') return overNfs(args, host, estate)
  if (name === 'runbook-storage-s3') return overS3(args, line.stdin ?? '', host, estate)
  return undefined
}

function overPath(
  [mode, path = '', cluster = '', owner = '', text = '']: readonly string[],
  host: string,
  estate: Estate,
): Exit {
  const { ownDisk } = storageHost(estate, host)
  const store = `path:${path}${ownDisk ? `@${host}` : ''}`
  if (mode === 'write') return write(estate, store, cluster, owner, text)
  return list(storeOf(estate, store), cluster)
}

function overNfs(
  [mode, server = '', path = '', , cluster = '', owner = '', text = '']: readonly string[],
  host: string,
  estate: Estate,
): Exit {
  const { nfs, cutOff, ownDisk } = storageHost(estate, host)
  const name = `nfs://${server}${path}${ownDisk ? `@${host}` : ''}`
  if (!nfs) {
    const error = `mount: /mnt: bad option; for several filesystems (e.g. nfs, cifs) you might need a /sbin/mount.<type> helper program.`
    return failed(32, error)
  }
  if (cutOff || storeOf(estate, name).down === true) return failed(32, 'mount.nfs: Connection refused')
  if (mode !== 'write') return list(storeOf(estate, name), cluster)
  const result = write(estate, name, cluster, owner, text)
  return { ...result, stdout: `Export list for ${server}:\n${path} *\n` }
}

function overS3(
  [mode, url = '', , , cluster = '', ...rest]: readonly string[],
  stdin: string,
  host: string,
  estate: Estate,
): Exit {
  const store = storeOf(estate, url)
  const [key, secret] = stdin.split('\n')
  const { cutOff, ownDisk } = storageHost(estate, host)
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
  if (mode === 'write') return write(estate, name, cluster, rest[0] ?? '', rest[1] ?? '')
  const visible = storeOf(estate, name)
  return list(
    {
      files: Object.fromEntries(
        Object.entries(visible.files).filter(([file]) => rest.some(owner => file.endsWith(`.${owner}`))),
      ),
    },
    cluster,
  )
}

function write(estate: Estate, name: string, cluster: string, owner: string, text: string): Exit {
  const store = storeOf(estate, name)
  keepStore(estate, name, { ...store, files: { ...store.files, [`.runbook-${cluster}.${owner}`]: text } })
  return exit(0, '')
}

function list(store: Store, cluster: string): Exit {
  const prefix = `.runbook-${cluster}.`
  const lines = Object.entries(store.files)
    .filter(([file]) => file.startsWith(prefix))
    .map(([file, text]) => `mark ${file.slice(prefix.length)} ${text}\n`)
  const others = Object.entries(store.files).flatMap(([file, text]) => {
    const [, name] = file.startsWith(prefix) ? [] : (/^runbook (\S+) /.exec(text) ?? [])
    return name === undefined ? [] : [`other ${name}\n`]
  })
  return exit(0, `${lines.join('')}${others.join('')}end\n`)
}

const failed = (code: number, stderr: string): Exit => ({ code, stdout: '', stderr: `${stderr}\n` })
