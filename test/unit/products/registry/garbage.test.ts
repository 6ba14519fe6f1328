import { readFileSync } from 'node:fs'
import { afterAll, expect, it } from 'vitest'
import { garbageFact } from '../../../../src/products/registry/garbage.ts'
import { bench } from '../../procedures/sh.ts'

const recorded = JSON.parse(
  readFileSync(new URL('../../../support/fixtures/registry/collector-3.1.1.json', import.meta.url), 'utf8'),
) as { readonly dryRun: string; readonly dryRunUntagged: string }

const sh = bench({
  'systemd-run': `case "$*" in
*'garbage-collect --dry-run --delete-untagged /'*) cat <<'END'\n${recorded.dryRunUntagged}END\n;;
*'garbage-collect --dry-run /'*) cat <<'END'\n${recorded.dryRun}END\n;;
*) exit 2 ;;
esac`,
})
afterAll(() => sh.done())

it.each([
  [false, { going: 0, all: 13, manifests: 0 }],
  [true, { going: 3, all: 13, manifests: 1 }],
])('reads the dry run of Distribution 3.1.1, with untagged = %s', async (untagged, expected) => {
  const [, , script, , ...args] = garbageFact.probe({ uid: '0', inContainer: false, untagged })
    .argv as string[]
  const { code, stdout, stderr } = await sh.run(script ?? '', args)
  expect(garbageFact.parse({ code: code ?? undefined, stdout, stderr }, undefined)).toMatchObject(expected)
})
