import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { type Document, parseDocument } from 'yaml'
import { makePlain } from './archive.ts'
import { must } from './command.ts'
import { findEngineVersion } from './currentEngine.ts'
import { type DebianRelease, hostDirectory, spelled } from './layout.ts'
import { removeTree } from './root.ts'
import { diskOf } from './storage.ts'
import { giveEarlierLives } from './earlierLife.ts'
import { acceptUnsafeSettings, copyExampleFiles, fillExample, readExample, valuesOf } from './example.ts'
import { type Lab, labDown, labUp } from './harness.ts'
import { type PlaceOptions, valuesFor } from './playbook.ts'
import { outputOf, type RunbookEnd, runIn, type RunOptions } from './run.ts'
import { exampleSecrets, issueCertificates } from './secrets.ts'

/** An operator's copy of `playbooks/`, whose only playbook is filled in for a lab. */
export interface Site {
  readonly lab: Lab
  /** The playbook's folder, in which `runbook` is run. */
  readonly directory: string
  /** The playbook's name in that folder. */
  readonly file: string
  /** The secrets that `runbook` is started with. Assign to change one. */
  readonly env: Record<string, string> & typeof exampleSecrets
  /** Edits the playbook. @param path keys joined by dots, as `registry.port` */
  set(path: string, value: unknown): void
  remove(path: string): void
  /** Adds an entry under `accept`. */
  accept(code: string, reason: string): void
  /** Adds a host of the lab to `hosts`. */
  addHost(name: string, more?: object): void
  run(words: readonly string[], options?: RunOptions): Promise<RunbookEnd>
  /** Runs `runbook` and answers its standard output. @throws when it ends with another code than 0 */
  done(...words: string[]): Promise<string>
  /** Deletes the copy. */
  discard(): void
}

/** Copies the examples, and fills one in for a lab that is up. @param example a path in `playbooks/` */
export async function placeExample(lab: Lab, example: string, options: PlaceOptions = {}): Promise<Site> {
  const copy = mkdtempSync(join(tmpdir(), 'runbook-lab-'))
  copyExampleFiles(copy)
  // A user's own key is closed to others. Git keeps no such mode for the example's.
  chmodSync(join(copy, 'everyday/keys/w1.key'), 0o600)
  const path = join(copy, example)
  const filled = fillExample(example, valuesFor(lab, options))
  for (const host of options.without ?? []) filled.deleteIn(['hosts', host])
  if (filled.has('swarm')) filled.setIn(['docker', 'version'], await findEngineVersion(lab.layout))
  writeFileSync(path, String(filled))
  if (filled.has('registry')) await issueCertificates(join(copy, 'files'))

  return openSite(lab, path, copy)
}

/** Has `runbook new` write a playbook for a lab that is up, and adds the lab's keys to it. A test that makes backups sets `backup` itself. */
export async function placeNewPlaybook(lab: Lab, words: readonly string[]): Promise<Site> {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-lab-'))
  const site = openSite(lab, join(folder, 'runbook.yml'), folder)
  await site.done('new', ...words, '--yes')
  if (/^backup:/m.test(readFileSync(join(folder, 'runbook.yml'), 'utf8'))) site.remove('backup')
  // The lab's clients know neither the certificate nor the name that it is for.
  if (words[0] === 'registry') for (const key of ['users', 'certificates']) site.remove(`registry.${key}`)
  for (const [key, value] of Object.entries(valuesFor(lab, {}).login)) site.set(`ssh.${key}`, value)
  return site
}

/** Has `write` create a playbook for a lab that is up, and adds the lab's keys to it. No edit accepts a finding by itself. */
export async function placeUnguardedPlaybook(
  lab: Lab,
  write: (site: Site) => Promise<unknown>,
): Promise<Site> {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-lab-'))
  const site = openSite(lab, join(folder, 'runbook.yml'), folder, document => document)
  await write(site)
  for (const [key, value] of Object.entries(valuesFor(lab, {}).login)) site.set(`ssh.${key}`, value)
  return site
}

/** @param copy the folder that `discard` deletes @param finish what is done to the playbook after each edit */
function openSite(lab: Lab, path: string, copy: string, finish = acceptUnsafeSettings): Site {
  const edit = (change: (document: Document) => void): void => {
    const document = parseDocument(readFileSync(path, 'utf8'))
    change(document)
    writeFileSync(path, String(finish(document)))
  }
  const site: Site = {
    lab,
    directory: dirname(path),
    file: basename(path),
    env: { ...exampleSecrets },
    set: (keys, value) => {
      edit(document => {
        document.setIn(keys.split('.'), document.createNode(value))
      })
    },
    accept: (code, reason) => {
      edit(document => {
        if (!document.has('accept')) document.set('accept', document.createNode([]))
        document.addIn(['accept'], document.createNode({ code, reason }))
      })
    },
    remove: keys => {
      edit(document => {
        if (!document.deleteIn(keys.split('.'))) throw new Error(`${basename(path)} has no ${keys}`)
      })
    },
    addHost: (name, more) => {
      site.set(`hosts.${name}`, { address: lab.host(name).address, ...more })
    },
    run: (words, more) => runIn(site.directory, words, { ...more, env: { ...site.env, ...more?.env } }),
    done: async (...words) => outputOf(await site.run(words)),
    discard: () => {
      rmSync(copy, { recursive: true, force: true })
    },
  }
  return site
}

export interface HostOptions {
  /** More hosts than the example has, NAME or NAME@RELEASE: spare machines, a client. */
  readonly spare?: readonly string[]
  readonly without?: readonly string[]
  /** Default: Debian 12 for an example with UCP, else Debian 13. */
  readonly release?: DebianRelease
  /** Only one release, and no host of its own for the NFS server. */
  readonly quick?: boolean
  /** No host has had an earlier life. */
  readonly unused?: boolean
}

/** Hosts that run Debian 13 whatever the others run, so that releases are mixed. */
const onDebian13: Readonly<Record<string, readonly string[]>> = {
  'registry-ha.yml': ['r3', 'lb2'],
  'dtr-ha.yml': ['lb1'],
}

/**
 * Throws away the lab that is up, with its storage, and raises new hosts for an example. Addresses and the paths of keys are the same each
 * time, so a `Site` goes on working.
 */
export async function raiseHosts(example: string, options: HostOptions = {}): Promise<Lab> {
  const { spare = [], without = [], quick = false } = options
  const { hosts, storage, ucp, registry } = valuesOf(readExample(example))
  const names = Object.keys(hosts).filter(name => !without.includes(name))
  await labDown()
  const lab = await labUp({
    hosts: [
      ...names.map(name => (!quick && onDebian13[example]?.includes(name) ? `${name}@trixie` : name)),
      ...spare,
      ...(storage?.kind === 'nfs' && !quick ? ['nfs'] : []),
    ],
    release: options.release,
    images: ucp !== undefined,
  })
  if (registry) {
    const machines = lab.hosts.filter(host => host.name !== 'nfs')
    await Promise.all(machines.map(makePlain))
  }
  const used = registry ? names.slice(0, -1) : names.slice(-3)
  if (!options.unused) await giveEarlierLives(used.map(name => lab.host(name)))
  if (storage?.kind === 'nfs' && storage.options !== undefined)
    for (const { name } of lab.layout.hosts.filter(host => host.storage === 'client'))
      await lab
        .host(name)
        .must(
          'cat >/var/lib/lab/mount-options && systemctl restart lab-storage',
          `OPTIONS=${storage.options}\n`,
        )
  return lab
}

/** New hosts for an example, and the example filled in for them. End with `labDown()` and `site.discard()`. */
export async function raiseExample(example: string, options: HostOptions & PlaceOptions = {}): Promise<Site> {
  return placeExample(await raiseHosts(example, options), example, options)
}

/**
 * Empties the storage, and replaces the hosts by new machines at the same addresses.
 * @param survivors the hosts that keep their disks, each with the units that are stopped and disabled there
 */
export async function loseEverything(
  { lab, file }: Site,
  survivors: { readonly [host: string]: string } = {},
): Promise<void> {
  const { layout } = lab
  const { registry, ucp } = valuesOf(readExample(file))
  const lost = lab.hosts.filter(({ name }) => name !== 'nfs' && !(name in survivors))
  await Promise.all(lost.map(host => host.kill()))
  for (const { name } of lost) await removeTree(hostDirectory(layout, name))
  await labUp({ hosts: layout.hosts.map(spelled), images: ucp !== undefined })
  if (registry) await Promise.all(lost.map(makePlain))
  for (const [name, units] of Object.entries(survivors))
    await lab.host(name).must(`systemctl disable --now ${units}`)
  await must(['find', join(diskOf(layout), 'export'), '-mindepth', '2', '-delete'])
}
