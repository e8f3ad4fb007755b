import type { TestDocument } from '#cli/common/test-file.ts'
import { withDoubles } from '#shared/cel/doubles.ts'
import type { HttpClient } from '#shared/cluster/types.ts'
import { AdmissionError } from '#shared/errors.ts'
import { isJsonObject, type JsonValue } from '#shared/json.ts'
import type { TestEngineOptions } from './evaluate.ts'
import type { Inputs } from './inputs.ts'

/** Puts the image data and the HTTP responses that a test declares before the real clients. */
export function withRecordedAnswers(
  options: TestEngineOptions,
  { apiCallResponses }: TestDocument,
  { imageData: images }: Inputs,
): TestEngineOptions {
  const imageData = (image: string) => {
    const found = images?.get(image)
    if (found !== undefined) return withDoubles(found)
    const message = `image data for ${image} not found in the context`
    throw new AdmissionError('REGISTRY_NOT_FOUND', message)
  }
  return {
    ...options,
    live: async () => ({ ...(await options.live()), ...(images && { imageData }) }),
    async context() {
      const ports = (await options.context?.()) ?? {}
      return apiCallResponses ? { ...ports, http: createHttp(apiCallResponses, ports.http) } : ports
    },
  }
}

function createHttp(
  responses: NonNullable<TestDocument['apiCallResponses']>,
  real: HttpClient | undefined,
): HttpClient {
  return {
    // Without the setting for it, a namespaced policy that calls out does not load.
    inNamespaces: true,
    async send(call, context) {
      const ofUrl = responses.filter(({ url, urlPath }) => (url || urlPath) === call.url)
      const found =
        ofUrl.findLast(({ method }) => method === call.method) ??
        ofUrl.findLast(({ method }) => !method)
      if (found !== undefined) {
        // The body was read from YAML, so it is JSON.
        const body = withDoubles((found.response.body ?? null) as JsonValue)
        const { statusCode = 200 } = found.response
        // A real answer has the members of an object itself. Kyverno's CLI puts them below `body`.
        return { body, ...(isJsonObject(body) && body), statusCode }
      }
      if (real !== undefined) return real.send(call, context)
      const message = `the test's apiCallResponses have no answer to ${call.method} ${call.url}`
      throw new AdmissionError('HTTP_REFUSED', message)
    },
  }
}
