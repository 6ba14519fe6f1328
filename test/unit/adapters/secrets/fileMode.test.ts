import { chmodSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { findSecretFilePermissionProblem } from '../../../../src/adapters/secrets/fileMode.ts'

const folder = mkdtempSync(join(tmpdir(), 'runbook-open-'))
const path = join(folder, 'secret')
writeFileSync(path, 'x')
afterAll(() => rmSync(folder, { recursive: true }))

it('refuses what others may read, unless nobody could change that: a secret that Kubernetes mounts', () => {
  chmodSync(path, 0o644)
  const fails = (code: string) => () => {
    throw Object.assign(new Error(code), { code })
  }
  expect(findSecretFilePermissionProblem(path)).toMatch(/mode 0644\); restrict it with chmod 0600/)
  expect(findSecretFilePermissionProblem(path, fails('EPERM'))).toMatch(/mode 0644/)
  expect(findSecretFilePermissionProblem(path, fails('EROFS'))).toBeUndefined()
  expect(statSync(path).mode & 0o777).toBe(0o644)
  chmodSync(path, 0o600)
  expect(findSecretFilePermissionProblem(path)).toBeUndefined()
})
