import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { makeKeys, writeKnownHosts } from './access.ts'
import { fetchCurrentClient, modernizeEngine } from './currentEngine.ts'
import { installGivenPrograms } from './givenPrograms.ts'
import { initOf, makeDisk, powerCut, powerOn, ready } from './host.ts'
import { imageSeed } from './images.ts'
import type { HostSpec, Layout } from './layout.ts'
import { isDebian13, isRpmManager, layout, sharedLock, spelled } from './layout.ts'
import { locked } from './lock.ts'
import { prepareMachine } from './machine.ts'
import { renumberEngine } from './olderEngine.ts'
import { kernelLayer } from './ownKernel.ts'
import { removeGroup } from './process.ts'
import { removeTree, rootFileSystem } from './root.ts'
import { rpmRootFileSystem } from './rpmHosts.ts'
import { lowerStorage, raiseStorage } from './storage.ts'
import { lowerSwitch, raiseNameServer, raiseSwitch } from './switch.ts'

export interface UpOptions {
  /** Hosts, each NAME or NAME@RELEASE; default the nine of `defaultHosts`. Names beginning with d mount the shared storage. */
  readonly hosts?: readonly string[]
  /** The release of the hosts that name none. Default: Debian 12 with the stand-in images, since the old UCP needs its engine, else Debian 13. */
  readonly release?: string | undefined
  /** Hosts with no stand-in images: quicker, for tests that need ssh and Docker only. */
  readonly images?: boolean
  /** The version that engines of Debian 12 give as theirs. Default: `enterprise` on hosts with the stand-in images. */
  readonly engine?: 'enterprise' | 'debian'
  /** Gives the hosts only version 2 of control groups, also on a machine that mounts both. Version 1 has the controllers there, so containers get no limits. */
  readonly prefersCgroupV2?: boolean
  readonly say?: (text: string) => void
}

const lockPath = (of: Layout): string => join(dirname(of.runDirectory), `${of.prefix}.lock`)
const statePath = (of: Layout): string => join(of.runDirectory, 'lab.json')

/** The layout of the lab that is up, or undefined when there is none. */
export function currentLayout(): Layout | undefined {
  const path = statePath(layout())
  if (!existsSync(path)) return undefined
  const state = JSON.parse(readFileSync(path, 'utf8')) as { readonly hosts: readonly string[] }
  return layout(state.hosts)
}

/**
 * Brings a lab up and waits until sshd and dockerd of every host answer. A lab that is up with the same hosts is taken
 * as it is; hosts of it that are off are switched on.
 * @throws MachineCannot when this machine cannot carry a lab
 */
export async function raiseLab(options: UpOptions = {}): Promise<Layout> {
  const { images = true } = options
  const of = layout(options.hosts, options.release ?? (images ? 'bookworm' : undefined))
  const say = options.say ?? (() => undefined)
  return locked(lockPath(of), async () => {
    const standing = currentLayout()
    if (standing !== undefined && names(standing) !== names(of)) {
      throw new Error(
        `a lab with other hosts is up (${names(standing)}): take it down first with \`lab down\``,
      )
    }
    const needsKernel = of.hosts.some(host => host.hasOwnKernel)
    await prepareMachine(needsKernel)
    mkdirSync(of.runDirectory, { recursive: true })
    const modernHosts = images ? [] : of.hosts.filter(host => isDebian13(host.release))
    const { roots, seed, client, kernel } = await locked(sharedLock(of), async () => {
      const makeDebian12 = () => rootFileSystem(of, 'bookworm', say)
      const roots = new Map<string, string>()
      for (const release of new Set(of.hosts.map(host => host.release)))
        roots.set(
          release,
          await (isRpmManager(release)
            ? rpmRootFileSystem(of, await makeDebian12(), say)
            : rootFileSystem(of, release, say)),
        )
      await raiseSwitch(of)
      await raiseNameServer(of)
      await makeKeys(of)
      await raiseStorage(of)
      return {
        roots,
        kernel: needsKernel ? await kernelLayer(of, await makeDebian12(), say) : '',
        // Images are made from Debian 12, whatever the hosts are.
        seed: images ? await imageSeed(of, await makeDebian12(), say) : undefined,
        client: modernHosts.length > 0 ? await fetchCurrentClient(of, say) : undefined,
      }
    })
    const rootOf = (host: HostSpec): string => roots.get(host.release) ?? ''
    await Promise.all(of.hosts.map(host => makeDisk(of, host, rootOf(host), seed, { ...options, kernel })))
    for (const host of modernHosts) {
      await installGivenPrograms(of, host, rootOf(host))
      modernizeEngine(of, host, client)
    }
    if ((options.engine ?? (images ? 'enterprise' : 'debian')) === 'enterprise')
      for (const host of of.hosts) if (host.release === 'bookworm') renumberEngine(of, host, rootOf(host))
    writeKnownHosts(of)
    writeFileSync(statePath(of), JSON.stringify({ hosts: of.hosts.map(spelled) }))
    say(`switching on ${names(of)}`)
    await Promise.all(of.hosts.map(host => powerOn(of, host)))
    await Promise.all(of.hosts.map(host => ready(of, host)))
    return of
  })
}

/** Takes the lab away: processes, control groups, network, disks. The cache stays. Does no harm when nothing is up. */
export async function lowerLab(): Promise<void> {
  const of = currentLayout() ?? layout()
  await locked(lockPath(of), async () => {
    await Promise.all(of.hosts.filter(host => initOf(of, host) !== undefined).map(host => powerCut(of, host)))
    await removeGroup(of.prefix)
    await lowerSwitch(of)
    await lowerStorage(of)
    await removeTree(of.runDirectory)
  })
}

const names = (of: Layout): string => of.hosts.map(spelled).join(' ')
