const DUPLICATE_KEY = 'A key that occurs twice is a fault of the input file, and is never sent.'
const NOT_JSON = 'YAML without a JSON form is a fault of the input file, as it is for kubectl.'
const ROUNDED = 'The record has `seen` rounded to a double. Its CEL answers have our exact integer.'

/** Records of `vap/live/fields.json` that come out differently, each with its reason. */
export const FIELD_DEVIATIONS: ReadonlyMap<string, string> = new Map([
  ['ConfigMap: a key twice, fieldValidation Ignore', DUPLICATE_KEY],
  ['ConfigMap: a key twice, fieldValidation Warn', DUPLICATE_KEY],
  ['ConfigMap: a key twice, fieldValidation Strict', DUPLICATE_KEY],
  ['Loose: YAML a key twice', DUPLICATE_KEY],
  ['Loose: YAML .nan', NOT_JSON],
  ['Loose: YAML {null: a}', NOT_JSON],
  [
    'Loose: YAML a merge key',
    'The server warns about YAML only if it is sent YAML. We send JSON, like kubectl.',
  ],
  ['Loose: YAML 9007199254740993', ROUNDED],
  ['Loose: YAML 9223372036854775807', ROUNDED],
])
