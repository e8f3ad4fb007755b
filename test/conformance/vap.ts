import { canonicalJson, parseJson } from '#shared/json.ts'
import type { AdmissionChain } from '#shared/tools/apiserver/types.ts'
import { type SuiteResult, Tally } from './cel.ts'
import type { Recorded } from './chain-play.ts'
import { answerOf, answerText, chainOf, recordsOf, send } from './vap-play.ts'

/** The known deviations, with their reasons. */
const DEVIATIONS: ReadonlyMap<string, string> = new Map([
  [
    'crd: 1E400 is refused',
    'The chain takes parsed objects; the reader of the file refuses this number',
  ],
  [
    'crd: a key twice: the last one wins',
    'The chain takes parsed objects, so it cannot warn of a duplicate key; the verdict agrees',
  ],
])

/** The rules of ValidatingAdmissionPolicy: verdict, status, warnings and annotations, to the letter. */
export async function runPolicyRules(casesDir: string): Promise<SuiteResult> {
  const tally = new Tally(DEVIATIONS)
  const empty = await chainOf([])
  for (const { area, name, given, request, expect } of recordsOf(casesDir, 'cases.jsonl')) {
    const expected = expectedOf(expect)
    const got = (await refusalOf(given, empty)) ?? (await outcomeOf(given, request).catch(String))
    tally.record(`${area}: ${name}`, expected.includes(got) ? got : expected.join(' or '), got)
  }
  return tally.result()
}

/** More than one where the API server's order of policies decides. */
function expectedOf(expect: Recorded): string[] {
  if (expect.refusedAtCreate) return [expect.refusedAtCreate]
  const answers: Recorded[] = expect.oneOf ?? [{}]
  return answers.map(
    (each) => answerText({ ...expect, ...each }) + canonicalJson(expect.auditAnnotations),
  )
}

async function refusalOf(
  { policies, bindings }: Recorded,
  chain: AdmissionChain,
): Promise<string | undefined> {
  for (const object of [...policies, ...bindings]) {
    const { verdict, status } = await send(chain, { object })
    if (verdict !== 'admitted') return status.message
  }
  return undefined
}

async function outcomeOf(given: Recorded, request: Recorded): Promise<string> {
  const chain = await chainOf([...Object.values(given), request.oldObject ?? []].flat())
  const result = await send(chain, requestOf(request))
  // The recordings leave out the annotations of PodSecurity.
  const annotations = Object.entries(result.auditAnnotations).filter(
    ([key]) => !key.startsWith('pod-security.'),
  )
  return answerText(answerOf(result)) + canonicalJson(Object.fromEntries(annotations))
}

function requestOf({ via, body, object, ...request }: Recorded): Recorded {
  switch (via) {
    case 'merge-patch':
      return { ...request, patch: { type: 'merge', body: object } }
    case 'apply':
      return {
        ...request,
        operation: 'UPDATE',
        patch: { type: 'apply', body: object },
        options: { fieldManager: 'test' },
      }
    case 'collection':
      return { ...request, name: undefined }
    case 'exec':
      return {
        ...request,
        object: { apiVersion: 'v1', kind: 'PodExecOptions', command: ['sh'], stdout: true },
      }
    default:
      return { ...request, object: body ? parseJson(body, { allowsDuplicates: true }) : object }
  }
}
