import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { runSshKeygen } from '../../../../src/workflow/approvals/sshKeygen.ts'

it('gives the reason of one that ends before it has read its input', () => {
  const [bin, path] = [mkdtempSync(join(tmpdir(), 'runbook-bin-')), process.env['PATH']]
  const says = '#!/bin/sh\necho "No user exists for uid 12345" >&2; exit 255\n'
  writeFileSync(join(bin, 'ssh-keygen'), says, { mode: 0o755 })
  process.env['PATH'] = `${bin}:${path ?? ''}`
  try {
    // More than a pipe holds, so that writing it fails for certain.
    expect(() => runSshKeygen(['-Y', 'verify'], 'x'.repeat(1_000_000))).toThrow(/No user exists/)
  } finally {
    process.env['PATH'] = path
    rmSync(bin, { recursive: true })
  }
})
