import { SignatureV4 } from '@smithy/signature-v4'
import { type AwsPlatform, getAwsClient } from '#functions/adapters/aws/client.ts'
import { loadCredentials } from '#functions/adapters/aws/errors.ts'
import { getServiceUrl } from '#functions/adapters/aws/service-url.ts'
import { createRequestHandler } from '#functions/adapters/aws/transport.ts'
import { KMS } from '#functions/adapters/kms/aws.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { LAMBDA_MAX_BODY_BYTES } from '#shared/limits/review.ts'

/** A call of Lambda's REST API. */
export interface LambdaCall {
  region: string
  method: 'GET' | 'POST' | 'PUT'
  /** Escaped already. */
  path: string
  body?: object
}

/** Returns the status, and the JSON of a successful response. Throws what `describeAwsError` explains. */
export async function callLambda(
  platform: AwsPlatform,
  { region, method, path, body }: LambdaCall,
  abortSignal: AbortSignal,
): Promise<{ status: number; json: unknown }> {
  // This client only lends its credentials and its SHA-256.
  const client = getAwsClient(platform, KMS, { region })
  await loadCredentials(client)
  const { credentials, sha256 } = client.config
  const { protocol, hostname, host, port } = getServiceUrl('Lambda', region, platform)
  const request = await new SignatureV4({ service: 'lambda', region, credentials, sha256 }).sign({
    method,
    protocol,
    hostname,
    ...(port !== '' && { port: Number(port) }),
    path,
    headers: { host, ...(body && { 'content-type': 'application/json' }) },
    ...(body && { body: JSON.stringify(body) }),
  })
  const handler = createRequestHandler(nodeFetch, { maxResponseBytes: LAMBDA_MAX_BODY_BYTES })
  const { response } = await handler.handle(request, { abortSignal })
  const { statusCode: status } = response
  return { status, json: status < 300 ? await new Response(response.body).json() : undefined }
}
