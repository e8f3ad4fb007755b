/** None of these is a pass where the API server denies; `runScanRules` would not excuse that. */
export const RULE_DEVIATIONS: ReadonlyMap<string, string> = new Map([
  [
    'matching: a binding to a policy that does not exist does nothing',
    'A scan without policies ends with 2',
  ],
  ['matching: a policy never judges a policy binding', 'A scan without objects ends with 2'],
  ['actions: Warn with more text than the headers take', 'A scan does not cut its messages'],
  [
    'namespace: the namespace in the manifest and in the request differ',
    'Bad input, as for kubectl, which would not send it',
  ],
  ['operations: request: options.fieldValidation', 'Unknown, since it depends on the client'],
  ['crd: 1E400 is refused', 'Refused in other words: what is not JSON is read as YAML'],
  ['crd: a key twice: the last one wins', 'A duplicate key is bad input'],
  ['defaulting: an unknown field is gone', 'The unknown field is refused first, as with kubectl'],
])

export const WITHHELD_DEVIATIONS: ReadonlyMap<string, string> = new Map([
  [
    'namespace: an object in a namespace that does not exist',
    'Without --complete, a scan says that it assumes the namespace to exist',
  ],
])
