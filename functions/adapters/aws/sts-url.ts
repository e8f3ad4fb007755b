import { AdmissionError } from '#shared/errors.ts'
import { getAwsPartition } from '../registry-credentials/hosts.ts'
import { type AwsPlatform, endpointConfig } from './client.ts'

/** The regional endpoint of STS, which is called without a client of the SDK. */
export function getStsUrl(region: string, { env }: AwsPlatform): URL {
  // With `process.env` itself, the endpoint would be left for an SDK client to find.
  const { endpoint, useFipsEndpoint, useDualstackEndpoint } = endpointConfig({ ...env }, 'STS', {
    region,
  })
  const { domain, dualStackDomain } = getAwsPartition(region)
  // In GovCloud, the usual endpoints of STS are its FIPS endpoints.
  const isAlwaysFips = !useDualstackEndpoint && region.startsWith('us-gov-')
  const name = `sts${useFipsEndpoint && !isAlwaysFips ? '-fips' : ''}`
  const suffix = useDualstackEndpoint ? `api.${dualStackDomain}` : domain
  const text = endpoint ?? `https://${name}.${region}.${suffix}`
  if (URL.canParse(text)) return new URL(text)
  throw new AdmissionError(
    'CONFIG_INVALID',
    'STS has no URL: check AWS_REGION and AWS_ENDPOINT_URL',
  )
}
