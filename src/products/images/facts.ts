import { isProgramMissing, requireStringArg } from '../../os/text.ts'
import { factQuery, type Fact } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import { getMessagePattern } from '../dockerMessages.ts'
import { listScript } from './scripts.ts'
import { inspectListedImagesViaApi } from './shortcuts.ts'

const MISSING_IMAGE = new RegExp(`${getMessagePattern('noImage').source}: (\\S+)`)

export const releaseImagesFact: Fact<{ readonly complete: boolean; readonly missing: readonly string[] }> = {
  name: 'images.listed',
  subject: (args, host) => `the images of ${requireStringArg(args, 'image')} on ${host}`,
  about:
    'Whether a host has all images that the UCP or DTR installer needs, args {image}: {complete, missing: [names]}; null if they were never fetched on that host.',
  scope: 'host',
  probe: args => ({
    argv: ['sh', '-c', listScript, 'runbook-images-listed', requireStringArg(args, 'image')],
    shortcut: inspectListedImagesViaApi(requireStringArg(args, 'image')),
  }),
  parse(exit) {
    const errors = exit.stderr.split('\n').filter(line => line.trim() !== '')
    if (exit.code === 3 || isProgramMissing(exit, 'docker')) return null
    const missing = errors.flatMap(line => MISSING_IMAGE.exec(line)?.[1] ?? [])
    const [head = '', ...present] = exit.stdout.trimEnd().split('\n')
    const count = Number(/^listed=(\d+)$/.exec(head)?.[1])
    // Return "unknown" unless Docker reported every image of the release as either present or missing.
    if (missing.length !== errors.length || !(count > 0) || present.length + missing.length !== count)
      return undefined
    return { complete: missing.length === 0, missing }
  },
}

export function queryReleaseImages(host: HostName, image: string) {
  return factQuery(releaseImagesFact, host, { image })
}
