import type { StorageSpec } from '../../playbook/topology.ts'

export type S3Spec = Extract<StorageSpec, { kind: 's3' }>

/** The AWS regions that Debian's registry 2.8.2 knows. With any other region it crashes, unless an S3 endpoint is configured. */
const BUILT_IN = new Set(
  `af-south-1 ap-east-1 ap-northeast-1 ap-northeast-2 ap-northeast-3 ap-south-1 ap-southeast-1 ap-southeast-2 ap-southeast-3 ca-central-1
  cn-north-1 cn-northwest-1 eu-central-1 eu-north-1 eu-south-1 eu-west-1 eu-west-2 eu-west-3 me-central-1 me-south-1 sa-east-1 us-east-1
  us-east-2 us-gov-east-1 us-gov-west-1 us-iso-east-1 us-iso-west-1 us-isob-east-1 us-west-1 us-west-2`.split(
    /\s+/,
  ),
)

/** True if the name has the form of an AWS region, as in eu-south-2. */
export function isAwsRegion(region: string): boolean {
  return /^[a-z]{2,4}(-[a-z]+){1,2}-\d+$/.test(region)
}

export function isBuiltInRegion(region: string): boolean {
  return BUILT_IN.has(region)
}

export function buildAwsS3Endpoint({ region, secure }: Pick<S3Spec, 'region' | 'secure'>): string {
  let domain = 'amazonaws.com'
  if (region.startsWith('cn-')) domain = 'amazonaws.com.cn'
  if (region.startsWith('eusc-')) domain = 'amazonaws.eu'
  return `${secure ? 'https' : 'http'}://s3.${region}.${domain}`
}
