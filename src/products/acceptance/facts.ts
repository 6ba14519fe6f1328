import { getProperty, requireStringArg } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Value, Json } from '../../plan/step.ts'
import { buildCurlLoginFromArgs } from '../dtr/facts.ts'
import { pullScript, tagScript } from './scripts.ts'

const NO_REPLICA_EXIT_CODE = 70

const listImageArgs = (args: Json | undefined): readonly string[] =>
  ['registry', 'port', 'repository', 'ref'].map(name => requireStringArg(args, name))

/** Pulls the test image by digest from the DTR replica on a host. The result is unknown if that replica is down. */
export const testImageFact: Fact = {
  name: 'acceptance.image',
  subject: (_, host) => `the test image on ${host}`,
  about:
    'The test image, pulled by digest through the replica on this host, args {registry, port, repository, ref, username, password}: null, {digest, blobs, whole: true}, or {whole: false, broken: digest}.',
  scope: 'cluster',
  probe: args => ({
    argv: ['sh', '-c', pullScript, 'runbook-acceptance-pull', ...listImageArgs(args)],
    stdin: buildCurlLoginFromArgs(args),
  }),
  parse(exit) {
    if (exit.code === NO_REPLICA_EXIT_CODE) return null
    if (exit.code !== 0) return undefined
    const text = exit.stdout.trim()
    if (text === 'absent') return null
    const broken = /^broken (sha256:[0-9a-f]{64})$/.exec(text)?.[1]
    if (broken !== undefined) return { whole: false, broken }
    const [, digest, blobs] = /^digest (sha256:[0-9a-f]{64}) blobs (\d+)$/.exec(text) ?? []
    return digest === undefined ? undefined : { digest, blobs: Number(blobs), whole: true }
  },
}

/** The digest of the test image's tag on one replica. All replicas of a registry must agree on the digest. */
export const testTagFact: Fact<{ readonly digest: string; readonly same?: boolean }> = {
  name: 'acceptance.tag',
  subject: (_, host) => `the test image's tag on ${host}`,
  about:
    "The digest of the test image's tag on this host's replica, args {registry, port, repository, ref, username, password, digest}: null, or {digest}. If the arg `digest` is given, {same} tells whether the digests match.",
  scope: 'cluster',
  picks: { digest: "sed -n 's/^digest //p'" },
  probe(args) {
    const digest = getProperty(args, 'digest') as Value | undefined
    const scriptArgs = [...listImageArgs(args), ...(digest === undefined ? [] : [digest])]
    const argv = ['sh', '-c', tagScript, 'runbook-acceptance-tag', ...scriptArgs]
    return { argv, stdin: buildCurlLoginFromArgs(args) }
  },
  parse(exit) {
    if (exit.code === NO_REPLICA_EXIT_CODE) return null
    if (exit.code !== 0) return undefined
    if (exit.stdout.trim() === 'absent') return null
    const [, digest, comparison] =
      /^digest (sha256:[0-9a-f]{64})\n(?:(same|other)\n)?$/.exec(exit.stdout) ?? []
    if (digest === undefined) return undefined
    return { digest, ...(comparison !== undefined && { same: comparison === 'same' }) }
  },
}

export const acceptanceFacts: readonly Fact[] = [testImageFact, testTagFact]
