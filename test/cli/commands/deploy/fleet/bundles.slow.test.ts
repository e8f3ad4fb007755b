import { validatingDocument } from '#test/shared/policy/documents.ts'
import { BUNDLE_URL, type Files } from './files.ts'
import { useRegistries } from './registries.ts'
import { DEPLOYED, testRows } from './rows.ts'

useRegistries()

const ASKING = validatingDocument({
  matchConditions: [{ name: 'lab', expression: "request.namespace == 'lab'" }],
  validations: [{ expression: "http.Get('https://api.shop.test/').ok == true" }],
})
const HTTP = { http: { allow: ['api.shop.test'] } }

/** The published bundle needs `http`, and the policy files do not. */
function toFiles(onUnavailable: string, config: object = {}): Files {
  const policyBundle = { url: BUNDLE_URL, key: { file: 'policies.pub' }, onUnavailable }
  return { bundled: [ASKING], bundledConfig: HTTP, config: { policyBundle, ...config } }
}

const takeHttp = (mode: string) => ({ before: toFiles(mode, HTTP), after: toFiles(mode) })
const REFUSED = /error: .*policy bundle refused: .*list the hosts that policies may call/

testRows([
  ['a refused bundle stops a version that would fall back', takeHttp('embedded'), 1, REFUSED],
  ['a refused bundle stops a version that would deny', takeHttp('deny'), 1, REFUSED],
  [
    '--force accepts the policies of the build',
    { ...takeHttp('embedded'), isForced: true },
    0,
    /accepted by --force: .*use the policies of their build/,
  ],
  [
    '--force does not accept denying every Pod',
    { ...takeHttp('deny'), isForced: true },
    1,
    REFUSED,
  ],
  [
    'a bundle that only the serving version can read stops the deployment',
    {
      before: { bundled: [] },
      after: { bundled: [], storeStatus: 403, config: { contact: '#platform' } },
    },
    1,
    /error: .*the functions have no policy bundle/,
  ],
  [
    'a project is deployed before its first bundle is published',
    { after: { bundled: [], storeStatus: 404 } },
    0,
    DEPLOYED,
  ],
])
