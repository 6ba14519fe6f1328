import type { Estate } from '../../twin/estate.ts'
import { engineIsUp } from '../docker/estate.ts'
import { osOf } from '../os/bareHost.ts'
import { pretended } from '../steps/pretend.ts'
import { storageHost, storeOf } from '../storage/state.ts'
import { ownFiles, paths, UNIT } from './paths.ts'

/** What the twin keeps of a member, at `estate.hosts[h].state.registry`: the files by their paths, as the running registry has read them. */
export type ReadFiles = { readonly [path: string]: string }

/** The files of a host as they are now. */
export function filesNow(estate: Estate, host: string): ReadFiles {
  const files = estate.hosts[host]?.files ?? {}
  return Object.fromEntries(
    ownFiles.flatMap(path => (files[path] === undefined ? [] : [[path, files[path].content]])),
  )
}

/** Undefined: it does not run. */
export function runningOn(estate: Estate, host: string): ReadFiles | undefined {
  const found = estate.hosts[host]
  if (found?.up !== true || osOf(estate, host).services[UNIT]?.active !== true) return undefined
  const read = found.state['registry'] as ReadFiles | undefined
  return read?.[paths.image] !== undefined && !engineIsUp(estate, host) ? undefined : read
}

/** It reads the files that its unit names. */
export function keepRunning(estate: Estate, host: string): void {
  const found = estate.hosts[host]
  const unit = found?.files[paths.unit]?.content
  const read = Object.entries(filesNow(estate, host)).filter(([path]) => unit?.includes(path) !== false)
  if (found) found.state['registry'] = Object.fromEntries(read)
}

/** The name by which the storage's model knows what a configuration leads to from this host. */
export function storeName(estate: Estate, host: string, config: string): string {
  const root = /filesystem:\n {4}rootdirectory: "([^"]*)"/.exec(config)?.[1]
  const own = storageHost(estate, host).ownDisk ? `@${host}` : ''
  if (root === undefined) return (/^storage:\n((?: {2,4}\S.*\n)+?) {2}delete/m.exec(config)?.[1] ?? '') + own
  const source = pretended(estate, host).mounts[root]?.source
  if (source !== undefined) return `nfs://${source.replace(':', '')}${own}`
  return root === paths.data ? `path:${root}@${host}` : `path:${root}${own}`
}

/** The same of a folder of the host. */
export function storeAt(estate: Estate, host: string, folder: string): string {
  return storeName(estate, host, `filesystem:\n    rootdirectory: "${folder}"\n`)
}

/** What it answers to a request for /v2/; 0: nothing. */
export function answerOf(estate: Estate, host: string, port: number): number {
  const config = runningOn(estate, host)?.[paths.config]
  if (config === undefined || !config.includes(`\n  addr: ':${port}'\n`)) return 0
  const store = storeName(estate, host, config)
  if (storageHost(estate, host).cutOff || storeOf(estate, store).down === true) return 503
  return config.includes('\nauth:\n') ? 401 : 200
}

/** Answer of Distribution 2.8.2 to a push into a full file system. */
export const NO_SPACE =
  '{"errors":[{"code":"UNKNOWN","message":"unknown error","detail":{"DriverName":"filesystem","Enclosed":{"Op":"write","Path":"/srv/docker-registry/docker/registry/v2/repositories/runbook/check/_uploads/0/startedat","Err":28}}}]}'

/** A simulated store is full while it has a file of this name. */
export const FILLER = 'filler'

export function isFull(estate: Estate, store: string): boolean {
  return storeOf(estate, store).files[FILLER] !== undefined
}
