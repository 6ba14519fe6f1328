import { describe, expect, it } from 'vitest'
import { countHiddenChanges, maskSecrets, maskOldText } from '../../../src/views/masked.ts'

describe('masked', () => {
  it('shows which secrets a service of a stack gets, but no other list of secrets', () => {
    expect(maskSecrets('    secrets: [billing_db, tls.key]')).toBe('    secrets: [billing_db, tls.key]')
    expect(maskSecrets('secrets: [Hunter2x]\n    passwords: [Hunter2x]')).not.toContain('Hunter2x')
  })

  it.each([
    'password = Hunter2x',
    "define('DB_PASSWORD', 'Hunter2x');",
    'define( "AUTH_KEY",  "a, Hunter2x" );',
    "define('NONCE_SALT',\n  'Hunter2x');",
    "define('A', 1); define('DB_PASS', 'Hunter2x');",
    'db_password: "Hunter2x"',
    "DB_PASSWORD='Hunter2x'",
    '{"password":"Hunter2x","user":"me"}',
    'password:\n  Hunter2x',
    'login me password Hunter2x',
    'http://me:Hunter2x@host/',
    'Authorization: Basic Hunter2x',
    'Authorization: Bearer Hunter2x',
    'proxy_set_header Authorization "Basic Hunter2x=";',
    "curl -H 'authorization: Hunter2x' https://host/",
    '{"auths":{"registry":{"auth":"Hunter2x"}}}',
    '_auth=Hunter2x',
    '//registry/:_authToken=Hunter2x',
    'secretkey: Hunter2x',
    'accountkey: Hunter2x',
    'Authorization: [Bearer Hunter2x]',
    'Authorization:\n  - Bearer Hunter2x',
    'X-Auth-Token: [a, Hunter2x]',
    'secret: two words, Hunter2x',
    'secret: "a\\"Hunter2x"',
    'password: |\n  Hunter2x',
    'REGISTRY_HTTP_SECRET=#a;Hunter2x',
    'SECRET_KEY_BASE=Hunter2x',
    'DB_PASS=Hunter2x',
    'redis://:Hunter2x@host',
    'AUTH Hunter2x',
    'AUTH PLAIN Hunter2x',
    'requirepass Hunter2x',
    'auth_pass Hunter2x',
    'header = Bearer Hunter2x',
    'stats auth admin:Hunter2x',
    '-----BEGIN RSA PRIVATE KEY-----\nHunter2x\n-----END RSA PRIVATE KEY-----',
    '-----BEGIN PRIVATE KEY-----\nHunter2x\n',
  ])('hides the secret in %j, and once is enough', text => {
    expect(maskSecrets(text)).toContain('(hidden)')
    expect(maskSecrets(text)).not.toContain('Hunter2x')
    expect(maskSecrets(maskSecrets(text))).toBe(maskSecrets(text))
  })

  it.each([
    '%ops ALL=(ALL) NOPASSWD: /usr/bin/docker',
    '%ops ALL = PASSWD: ALL, NOPASSWD: /bin/ls',
    'passwd: files ldap',
    'passwd:         compat systemd',
    'password requisite pam_pwquality.so',
    '-password [success=1 default=ignore] pam_unix.so',
    'auth sufficient pam_unix.so',
    'PasswordAuthentication no',
    'password: true',
    'ServerTokens Prod',
    'cd $(pwd -P)',
    'ssl_key = /etc/ssl/key.pem',
    'token: ${{ facts.token }}',
    'kind: Secret\nmetadata:',
    'secret:\n  name: app',
    'auth_basic "Staff only";',
    'needs basic authentication',
    'auth,authpriv.* /var/log/auth.log',
    'password: secret://env:KEY',
    'token=${{ facts.token }}',
  ])('shows %j, where nothing is secret', text => expect(maskSecrets(text)).toBe(text))
})

describe('maskedBefore', () => {
  const changed = (before: string, after: string): number =>
    countHiddenChanges(maskOldText(before, after)).values

  it.each([
    ['another value', 'password = one\n', 'password = two\n', 1],
    ['the same value', 'password = one\nx\n', 'password = one\ny\n', 0],
    [
      'values that change places',
      'a: 1\npassword = one\npassword = two\n',
      'a: 1\npassword = two\npassword = one\n',
      1,
    ],
    ['another value on a line that is written otherwise', 'password = one\n', 'password: two\n', 1],
    ['the same value on a line that is written otherwise', 'password = one\n', 'password: one\n', 0],
    ['a line that goes', 'password = one\nx\n', 'x\n', 0],
    [
      'another key',
      '-----BEGIN PRIVATE KEY-----\na\n-----END PRIVATE KEY-----\n',
      '-----BEGIN PRIVATE KEY-----\nb\n-----END PRIVATE KEY-----\n',
      1,
    ],
  ])('counts %s', (_what, before, after, count) => {
    expect(changed(before, after)).toBe(count)
    expect(maskOldText(before, after)).not.toMatch(/one|two|#/)
    // As it is when the plan was saved, and is looked at again.
    expect(maskOldText(maskOldText(before, after), after)).toBe(maskOldText(before, after))
  })

  it('shows of a private text only what the new one has too', () => {
    const shown = maskOldText('workers 4\nlisten 80\n', 'workers 8\nlisten 80\n', true)
    expect(shown).toBe('(hidden line)\nlisten 80\n')
    expect(countHiddenChanges(shown).lines).toBe(1)
  })
})
