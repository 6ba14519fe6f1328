import { createFindingFactory } from '../../plan/finder.ts'
import type { Finding, RulePage } from '../../plan/finding.ts'
import type { StorageSpec, Topology } from '../../playbook/topology.ts'
import { buildAwsS3Endpoint, isAwsRegion, isBuiltInRegion } from './awsRegions.ts'

type S3 = Extract<StorageSpec, { kind: 's3' }>

export const s3Pages: readonly RulePage[] = [
  {
    code: 'RB1016',
    severity: 'error',
    title: 'The S3 region is not a valid AWS region name',
    why: 'Without `endpoint`, the bucket is assumed to be on AWS, and the registry refuses to start with an unknown AWS region.',
    fix: 'Write the region as AWS does, such as eu-central-1. For another S3 store, add its `endpoint`.',
    acceptable: true,
  },
  {
    code: 'RB1017',
    severity: 'warning',
    title: "The AWS region is too new for the registry's S3 driver",
    why: 'The registry\'s S3 driver knows a fixed list of regions. For any other region it fails with "invalid region provided", unless an endpoint is set.',
    fix: "For DTR, write the region's `endpoint` as the message shows it. The open registry gets that endpoint from runbook, so there the finding is a note.",
    acceptable: true,
  },
  {
    code: 'RB1018',
    severity: 'error',
    title: 'Pushes may fail if Google Cloud Storage is used through its S3 API',
    why: "The registry's S3 driver uses multi-object deletes and multipart copies. The S3 interface of Google Cloud Storage reportedly rejects both, so pushes fail.",
    fix: 'With DTR, use `kind: gcs`. With the open registry, use NFS (Filestore) or another S3 store. If pushes work in your project, accept the finding.',
    acceptable: true,
  },
  {
    code: 'RB1019',
    severity: 'note',
    title: 'Clients pull layers directly from the object store, and must reach it',
    why: "DTR redirects layer downloads to the object store. Pulls fail on any client that cannot reach the store's endpoint or does not trust its certificate.",
    fix: "Open the endpoint to clients, or turn redirects off in DTR's storage settings.",
  },
]

const createFinding = createFindingFactory(s3Pages)

export function checkS3Endpoint({ dtr }: Topology, storage: S3): readonly Finding[] {
  const { endpoint } = storage
  if (endpoint === undefined) return checkAwsRegion(storage, dtr !== undefined)
  const path = ['storage', 'endpoint']
  if (/^https?:\/\/([^/]+\.)?storage(\.[a-z0-9-]+\.rep)?\.googleapis\.com\b/i.test(endpoint)) {
    const help = dtr === undefined ? 'use nfs, or another S3 store' : "use 'kind: gcs'"
    const message = 'Google Cloud Storage refuses S3 calls that the registry needs for a push'
    return [createFinding('RB1018', path, message, help)]
  }
  if (dtr === undefined || /\.amazonaws\./i.test(endpoint)) return []
  const message = `DTR redirects layer downloads to ${endpoint}`
  return [createFinding('RB1019', path, message, 'check that every client can reach that address')]
}

function checkAwsRegion(storage: S3, isDtr: boolean): readonly Finding[] {
  const { region } = storage
  const path = ['storage', 'region']
  if (isBuiltInRegion(region)) return []
  if (!isAwsRegion(region)) {
    const help = "use a region name such as eu-central-1, or set 'storage.endpoint' in the playbook"
    return [createFinding('RB1016', path, `'${region}' is not an AWS region`, help)]
  }
  const url = buildAwsS3Endpoint(storage)
  const message = `the region ${region} is newer than the registry's list of regions`
  if (isDtr) return [createFinding('RB1017', path, message, `add 'endpoint: ${url}'`)]
  const note = `${message}, so runbook gives it the endpoint ${url}`
  return [{ ...createFinding('RB1017', path, note, 'nothing to do'), severity: 'note' }]
}
