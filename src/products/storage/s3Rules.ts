import { type Finding, createFinding } from '../../findings/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { buildAwsS3Endpoint, isAwsRegion, isBuiltInRegion, type S3Spec } from './awsRegions.ts'

export function checkS3Endpoint({ dtr }: Topology, storage: S3Spec): readonly Finding[] {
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

function checkAwsRegion(storage: S3Spec, isDtr: boolean): readonly Finding[] {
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
