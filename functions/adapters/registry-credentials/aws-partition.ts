/** The DNS suffixes of a group of AWS regions, as the AWS SDKs' `partitions.json` has them. */
export interface AwsPartition {
  domain: string
  /** Dual-stack APIs are below `api.` of it, and customers' resources below `on.`. */
  dualStackDomain: string
}

const COMMERCIAL: AwsPartition = { domain: 'amazonaws.com', dualStackDomain: 'aws' }

/** By the start of a region's name. GovCloud has the commercial domains. */
const PARTITIONS: Readonly<Record<string, AwsPartition>> = {
  'cn-': { domain: 'amazonaws.com.cn', dualStackDomain: 'amazonwebservices.com.cn' },
  'eusc-': { domain: 'amazonaws.eu', dualStackDomain: 'amazonwebservices.eu' },
  'us-iso-': { domain: 'c2s.ic.gov', dualStackDomain: 'aws.ic.gov' },
  'us-isob-': { domain: 'sc2s.sgov.gov', dualStackDomain: 'aws.scloud' },
  'us-isof-': { domain: 'csp.hci.ic.gov', dualStackDomain: 'aws.hci.ic.gov' },
  'eu-isoe-': { domain: 'cloud.adc-e.uk', dualStackDomain: 'cloud-aws.adc-e.uk' },
}

/** An unknown region counts as commercial, as it does in the SDKs. */
export function awsPartition(region: string): AwsPartition {
  return Object.entries(PARTITIONS).find(([start]) => region.startsWith(start))?.[1] ?? COMMERCIAL
}
