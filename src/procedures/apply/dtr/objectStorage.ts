import { execOp } from '../../../os/steps.ts'
import { lookUpAnswer } from '../../../plan/fact.ts'
import type { Step, StepId, Value } from '../../../plan/step.ts'
import type { StorageSpec } from '../../../playbook/topology.ts'
import { curlLoginConfig } from '../../../products/curlLogin.ts'
import { buildJsonBody } from '../../../products/docker/api.ts'
import {
  dtrSettingsQuery,
  buildClusterHealthyCheck,
  buildPingHealthyCheck,
} from '../../../products/dtr/queries.ts'
import { apiScript, awaitStableHealthScript } from '../../../products/dtr/scripts.ts'
import {
  buildStorageLocationSettings,
  publicStorageSettings,
  isSameStorageLocation,
} from '../../../products/dtr/storageLocation.ts'
import type { DtrContext } from './context.ts'
import { DTR_SECTION } from './preconditions.ts'

type ObjectStorage = Exclude<StorageSpec, { kind: 'local' | 'path' | 'nfs' }>

const COMMON_STORAGE_JSON = '"delete":{"enabled":true},"maintenance":{"readonly":{"enabled":false}}'

/** The `storage` section of a DTR that keeps its images in a volume, a folder or an NFS export. */
export const FILE_SYSTEM_STORAGE_JSON = `{${COMMON_STORAGE_JSON},"filesystem":{"rootdirectory":"/storage"}}`

/** Configures DTR's object store while the registry is still empty. A later change could erase all image tags. */
export function planObjectStorage(context: DtrContext, needs: readonly StepId[]): readonly Step[] {
  const { contactReplica, topology, ucp } = context
  const { storage } = topology
  if (storage.kind === 'local' || storage.kind === 'path' || storage.kind === 'nfs') return []
  const body: Value = {
    join: [`{"storage":{${COMMON_STORAGE_JSON},`, ...storageDriverJson(storage), '}}'],
  }
  const path = '/api/v0/admin/settings/registry/simple'
  const settings = lookUpAnswer(dtrSettingsQuery(context, contactReplica), context.facts)
  // Leave out the health check once DTR has images. A failing check makes this step run again, and a storage outage must not
  // cause runbook to reconfigure a registry that is in use.
  const isInUse = settings?.empty === false
  const healthChecks = isInUse ? [] : [buildPingHealthyCheck(contactReplica)]
  const port = String(contactReplica.httpsPort)
  const adminLogin = curlLoginConfig(ucp.adminUsername, ucp.adminPassword)
  const isElsewhere = settings?.storage !== undefined && !isSameStorageLocation(storage, settings.storage)
  const expectedStorage = isElsewhere ? buildStorageLocationSettings(storage) : publicStorageSettings(storage)
  return [
    {
      id: `dtr.storage@${contactReplica.host}`,
      kind: 'dtr.storage',
      title: `Set the registry's storage to ${storage.kind} while it is empty`,
      section: DTR_SECTION,
      host: contactReplica.host,
      needs,
      requires: [{ ...dtrSettingsQuery(context, contactReplica), is: { empty: true } }],
      during: [],
      run: [
        {
          exec: {
            argv: ['sh', '-c', apiScript, 'runbook-dtr-api', 'PUT', port, path, '200 201 202 204'],
            stdin: { join: [adminLogin, 'data = ', { json: body }, '\n'] },
          },
          timeoutSeconds: 120,
        },
        // DTR accepts storage settings even if it cannot reach the store, so wait until its health check has settled.
        execOp(['sh', '-c', awaitStableHealthScript, 'runbook-dtr-steady', port], 300),
        { await: [...healthChecks, buildClusterHealthyCheck(context, contactReplica)], withinSeconds: 120 },
      ],
      goal: [
        { ...dtrSettingsQuery(context, contactReplica), is: { storage: expectedStorage } },
        ...healthChecks,
      ],
      withinSeconds: 120,
      risk: 'none',
      inDoubt: 'repeat',
      takes: { p50Seconds: 45, p90Seconds: 120 },
    },
  ]
}

/** Builds the `storage` section of DTR's settings as JSON; undefined unless the storage is an object store. */
export function storageSectionJson(storage: StorageSpec): readonly Value[] | undefined {
  if (storage.kind === 'local' || storage.kind === 'path' || storage.kind === 'nfs') return undefined
  return [`{${COMMON_STORAGE_JSON},`, ...storageDriverJson(storage), '}']
}

/** Builds the storage driver's JSON, such as `"s3":{…}`. Secrets are inserted at run time. */
function storageDriverJson(storage: ObjectStorage): readonly Value[] {
  switch (storage.kind) {
    case 's3': {
      const { accessKey, secretKey, secure, skipVerify, v4auth } = storage
      const publicSettings = {
        rootdirectory: storage.rootDirectory,
        region: storage.region,
        regionendpoint: storage.endpoint ?? '',
        bucket: storage.bucket,
      }
      const keys = accessKey && secretKey ? { accesskey: accessKey, secretkey: secretKey } : {}
      const flags = `,"secure":${String(secure)},"skipverify":${String(skipVerify)},"v4auth":${String(v4auth)}}`
      return ['"s3":', dropClosingBrace(buildJsonBody({ ...publicSettings, ...keys })), flags]
    }
    case 'azure': {
      const { accountName, accountKey, container, realm } = storage
      return [
        '"azure":',
        buildJsonBody({ accountname: accountName, accountkey: accountKey, container, realm }),
      ]
    }
    case 'gcs':
      return [
        '"gcs":',
        dropClosingBrace(buildJsonBody({ bucket: storage.bucket, rootdirectory: storage.rootDirectory })),
        // Embed the Google Cloud key as JSON, because `keyfile` would have to be a path inside DTR's container.
        ',"credentials":',
        storage.keyFile,
        '}',
      ]
    case 'swift': {
      const { authUrl, username, password, container, tenant, domain, region } = storage
      const scope = {
        ...(tenant !== undefined && { tenant }),
        ...(domain !== undefined && { domain }),
        ...(region !== undefined && { region }),
      }
      return ['"swift":', buildJsonBody({ authurl: authUrl, username, password, container, ...scope })]
    }
  }
}

/** Drops the closing brace of a JSON object so that non-string members can be appended. */
function dropClosingBrace(body: Value): Value {
  if (typeof body === 'object' && 'join' in body) return { join: body.join.slice(0, -1) }
  return body
}
