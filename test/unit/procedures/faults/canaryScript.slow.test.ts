import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { canaryScript } from '../../../../src/procedures/faults/canaryScript.ts'
import { bench } from '../sh.ts'

/** The real shell text, with a `curl` that answers as a registry of one image does. */
const sha = (text: string): string => `sha256:${createHash('sha256').update(text).digest('hex')}`
const blob = 'canary 7'
const manifest = `{"layers":[{"digest":"${sha(blob)}"}]}`
const host = bench({
  curl: `for last; do :; done
case "$* " in
  */v2/\\ *) exit 0 ;;
  *'-D -'*/manifests/*) printf 'Docker-Content-Digest: ${sha(manifest)}\\r\\nstatus 200\\n' ;;
  */manifests/*) cat "$BENCH/manifest" ;;
  */blobs/*) printf '%b' "$BLOB"; exit "$BLOB_EXIT" ;;
esac`,
})
writeFileSync(join(host.dir, 'manifest'), manifest)
afterAll(() => host.done())

function find(output: string, exit = 0): { readonly code: number | null; readonly out: string } {
  const words = ['find', 'dtr.example.com', 'admin/runbook-drill', 'drill-7', sha(manifest)]
  const { status, stdout } = spawnSync('sh', ['-c', canaryScript, 'x', ...words], {
    encoding: 'utf8',
    input: 'user = "a:b"\n',
    env: { PATH: `${host.dir}/bin:${process.env['PATH'] ?? ''}`, BLOB: output, BLOB_EXIT: String(exit) },
  })
  return { code: status, out: stdout.trim() }
}

it('finds an image that is whole', () => {
  expect(find(`${blob}\\n200`)).toEqual({ code: 0, out: `digest ${sha(manifest)}` })
})

it('calls absent what the registry says is not there, or is something else', () => {
  expect(find('{}\\n404')).toEqual({ code: 3, out: 'absent' })
  expect(find('canary 8\\n200')).toEqual({ code: 3, out: 'absent' })
})

it('calls nothing absent that could not be had: a connection that broke off, a registry in trouble', () => {
  expect(find('cana', 28)).toEqual({ code: 22, out: '' })
  expect(find('{}\\n503')).toEqual({ code: 22, out: '' })
})
