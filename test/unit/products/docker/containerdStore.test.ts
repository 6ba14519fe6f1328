import { expect, it } from 'vitest'
import type { Fact } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import { dataRootFact } from '../../../../src/products/docker/dataRoot.ts'
import { imagesFact } from '../../../../src/products/stacks/images.ts'
import { testBench } from '../../procedures/testBench.ts'

// The real store, and containerd's labels, are in test/lab/today.lab.test.ts.
async function ask(fact: Fact, args: Json | undefined, programs: { readonly [name: string]: string }) {
  const host = testBench(programs)
  const [, , script = '', , ...words] = fact.probe(args).argv as string[]
  const { code, ...output } = await host.run(script, words)
  return fact.parse({ code: code ?? undefined, ...output }, args)
}

const [ID, OTHER] = [`sha256:${'5'.repeat(64)}`, `sha256:${'6'.repeat(64)}`]

it.each([
  ['built in the classic store', { Id: ID, RepoDigests: [] }, true],
  ['pulled into the classic store', { Id: ID, RepoDigests: [`shop@${OTHER}`] }, false],
  ['built in the containerd store', { Id: ID, RepoDigests: [`shop@${ID}`] }, true],
  [
    'pulled into the containerd store',
    { Id: ID, RepoDigests: [`shop@${ID}`], Identity: { Pull: [{ Repository: 'docker.io/library/shop' }] } },
    false,
  ],
])('tells whether an image that was %s is local', async (_, image, found) => {
  const curl = `case $* in *distribution*) cat >/dev/null; printf '{"message":"denied"}\\n\\t' ;; *images*) echo '${JSON.stringify(image)}' ;; esac`
  const programs = { curl, docker: '', ctr: '' }
  expect(await ask(imagesFact, { images: ['shop:1'], logins: {} }, programs)).toMatchObject({ found })
})

it("names containerd's folder if only its disk is full", async () => {
  const stat =
    'shift 4; echo "4096 9000000 0 0 /var/lib/docker"; for folder; do echo "4096 0 0 0 $folder"; done'
  // The host's containerd has its root in /tmp.
  const sed = 'case $* in *containerd/config.toml) echo /tmp ;; esac'
  expect(await ask(dataRootFact, undefined, { stat, sed, systemctl: '' })).toEqual({
    path: '/tmp',
    freeMb: 0,
  })
})
