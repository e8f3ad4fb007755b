import { about, type ProblemDescription } from './description.ts'

/** The problems of the functions, and of the keys, logins and policies that they try. */
export const FUNCTION_PROBLEMS = {
  'functions-down': {
    ...about('functions', ['fail'], 'outage'),
    meaning:
      "The API server's call failed, or the functions could not run their policies. Follow the [runbook](docs/guides/operations.md#runbook).",
  },
  'other-policies': {
    ...about('functions', ['fail'], 'difference'),
    meaning: "The functions' policies or exceptions differ from your files",
  },
  'other-mode': {
    ...about('functions', ['fail'], 'difference'),
    meaning: 'The functions have another `mode`',
  },
  'other-config': {
    ...about('functions', ['fail', 'note'], 'difference'),
    meaning:
      'The functions have other [settings](#settings). It is a note if they could not be compared, as with another version, and for the extra token and the temporary sealing key of `dev`.',
  },
  'other-build': {
    ...about('functions', ['note'], 'plain'),
    meaning: 'The functions and this command are different [builds](#builds)',
  },
  'functions-too-old': {
    ...about('functions', ['unknown'], 'plain'),
    meaning: 'The functions are from before 0.10.0, and have to be deployed again',
  },
  'bundle-not-loaded': {
    ...about('functions', ['note'], 'plain'),
    meaning: 'The functions use their built-in policies in place of the bundle',
  },
  'login-fails': {
    ...about('checks', ['fail'], 'plain'),
    meaning:
      'A [login](docs/guides/logins.md) to the cluster or to Vault is refused, lacks a permission, or has no credential',
  },
  'login-not-tried': {
    ...about('checks', ['unknown', 'note'], 'plain'),
    meaning: "A login could not be tried. It is a note for the controller's.",
  },
  'key-fails': {
    ...about('checks', ['fail'], 'outage'),
    meaning:
      "The functions cannot use a policy's key or the sealing key, or have different sealing keys",
  },
  'secret-fails': {
    ...about('checks', ['fail'], 'outage'),
    meaning: 'The functions cannot read a stored secret',
  },
  'registry-fails': {
    ...about('checks', ['fail'], 'outage'),
    meaning: 'The functions cannot read a running image or its signatures',
  },
  'policy-fails': {
    ...about('checks', ['fail'], 'plain'),
    meaning: 'A policy ends in an error for every Pod that was tried',
  },
  'policy-rejects': {
    ...about('checks', ['fail'], 'plain'),
    meaning: 'A policy rejects every Pod that was tried',
  },
  'rewrite-fails': {
    ...about('checks', ['fail'], 'plain'),
    meaning: 'A MutatingPolicy gives new Pods an image that is denied',
  },
  'policy-not-tried': {
    ...about('checks', ['note'], 'plain'),
    meaning: 'The named policies were not tried',
  },
} satisfies Record<string, ProblemDescription>
