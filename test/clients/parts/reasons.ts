// No code tells these reasons of a rejection apart, so the tests match their words.

export const WRONG_KEY = /signature does not match this .* key/
export const UNSIGNED = /no signature found/
