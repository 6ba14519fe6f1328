import type { Data } from './data.ts'

/** The open registry's settings, written anew whenever those of the cluster change. */
export const registryFile = '/ca/registry.json'

/** Runs the open registry, and starts it again when its settings are others. */
export const registryScript = `
trap 'kill $registry; exit' TERM
while :; do
  until cp ${registryFile} /tmp/registry.json 2>/dev/null; do sleep 1 & wait $!; done
  docker-registry serve /tmp/registry.json &
  registry=$!
  while cmp -s ${registryFile} /tmp/registry.json && kill -0 $registry 2>/dev/null; do sleep 2 & wait $!; done
  kill $registry 2>/dev/null
  wait $registry
done`

/** JSON is YAML, which is what the open registry reads. */
export function registryConfig({ settings, secrets }: Data): string {
  const { readOnlyRegistry, registryStorage } = settings
  return JSON.stringify({
    version: 0.1,
    log: { level: 'info', accesslog: { disabled: true } },
    storage: {
      ...(registryStorage === undefined
        ? { filesystem: { rootdirectory: '/storage', maxthreads: 25 } }
        : readOutput(registryStorage)),
      delete: { enabled: true },
      redirect: { disable: true },
      maintenance: { readonly: { enabled: readOnlyRegistry } },
    },
    http: {
      addr: ':5000',
      relativeurls: true,
      secret: secrets.http,
      headers: { 'X-Content-Type-Options': ['nosniff'] },
    },
    auth: {
      token: {
        realm: `https://${settings.dtrHost}/auth/token`,
        service: 'dtr',
        issuer: 'dtr',
        rootcertbundle: '/ca/ca.pem',
      },
    },
    health: { storagedriver: { enabled: true, interval: '3s', threshold: 2 } },
  })
}

/** Settings that are empty are left out, as the driver would take them for said. */
function readOutput(storage: Readonly<Record<string, unknown>>): object {
  return Object.fromEntries(
    Object.entries(storage).map(([name, section]) => [
      name,
      typeof section === 'object' && section !== null
        ? Object.fromEntries(Object.entries(section).filter(([, value]) => value !== ''))
        : section,
    ]),
  )
}
