import { AdmissionError } from '#shared/errors.ts'
import { createAddressPolicy } from '#shared/http/address.ts'
import { withoutLimits } from '#shared/http/context.ts'
import { createGuardedFetch } from '#shared/http/fetch.ts'
import { MAX_TOKEN_BYTES, REGISTRY_CALL_TIMEOUT_MS } from '#shared/limits/registry.ts'
import type { LoginCodes } from '../login/codes.ts'
import { getFetch } from '../ports.ts'
import { getAwsPartition } from '../registry-credentials/hosts.ts'
import { type AwsPlatform, endpointConfig } from './client.ts'
import { THROTTLING } from './errors.ts'
import { signStsForm } from './sts-form.ts'

export interface StsCall<Result> {
  action: string
  form: Readonly<Record<string, string>>
  region: string
  /** What to add to the message of a refusal, by its code. */
  advice: ReadonlyMap<string, string>
  /** Finds the result in the response's XML. */
  read: (xml: string) => Result | undefined
}

/** Calls STS as the function's role. Throws like a CloudCall, and `CONFIG_INVALID` without AWS credentials. */
export async function callSts<Result>(
  call: StsCall<Result>,
  platform: AwsPlatform,
  signal: AbortSignal,
  codes: LoginCodes,
): Promise<Result> {
  const { action, form, region } = call
  // Not every call exists at the global endpoint of STS.
  const url = getStsUrl(region, platform)
  const body = new URLSearchParams({ Action: action, Version: '2011-06-15', ...form }).toString()
  const headers = await signStsForm({ url, body, region }, platform, codes)
  const fetch = createGuardedFetch({
    fetch: getFetch(platform),
    now: Date.now,
    random: Math.random,
    codes,
    // The operator has chosen this host, so it may be private.
    addresses: createAddressPolicy(codes.forbiddenAddress, {
      allowedHosts: [url.host],
      plainHttpHosts: url.protocol === 'http:' ? [url.host] : [],
    }),
    callTimeoutMs: REGISTRY_CALL_TIMEOUT_MS,
  })
  const response = await fetch(
    { url, post: { headers, body }, maxBytes: MAX_TOKEN_BYTES },
    withoutLimits(signal),
  )
  return readAnswer(response.status, new TextDecoder().decode(response.body), call, codes)
}

function readAnswer<Result>(
  status: number,
  xml: string,
  { action, region, advice, read }: StsCall<Result>,
  codes: LoginCodes,
): Result {
  const result = read(xml)
  if (status === 200 && result !== undefined) return result
  const said = `STS ${action} in ${region}: answered ${status}`
  if (status === 200)
    throw new AdmissionError(codes.unreachable, `${said} without a token`, { status })
  // The error's text is left out, since it may echo the signed request.
  const code = /<Code>([A-Za-z]{1,80})<\/Code>/.exec(xml)?.[1] ?? ''
  const isThrottled = code === 'Throttling' || THROTTLING.includes(code)
  throw new AdmissionError(
    isThrottled ? codes.throttled : codes.refused,
    `${said}${code && ` ${code}`}${advice.get(code) ?? ''}`,
    { status },
  )
}

/** The regional endpoint of STS, which is called without a client of the SDK. */
function getStsUrl(region: string, { env }: AwsPlatform): URL {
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
