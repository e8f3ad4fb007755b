import { about, type ProblemDescription } from './description.ts'

/** The problems of the functions, and of the keys, logins and policies that they try. */
export const FUNCTION_PROBLEMS = {
  'functions-down': {
    ...about('functions', ['fail'], 'outage'),
    meaning: "The API server's call failed, or the functions could not run their policies",
    advice: 'Follow the [runbook](docs/guides/operations.md#runbook)',
  },
  'other-policies': {
    ...about('functions', ['fail'], 'difference'),
    meaning: "The functions' policies or exceptions differ from your files",
    advice: 'Deploy, or publish a bundle',
  },
  'other-mode': {
    ...about('functions', ['fail'], 'difference'),
    meaning: 'The functions have another `mode`',
    advice: 'Deploy',
  },
  'other-config': {
    ...about('functions', ['fail', 'note'], 'difference'),
    meaning:
      'The functions have other [settings](#settings). It is a note if they could not be compared, as with another version, and for the extra token and the temporary sealing key of `dev`.',
    advice: 'Deploy',
  },
  'other-build': {
    ...about('functions', ['note'], 'plain'),
    meaning: 'The functions and this command are different [builds](#builds)',
    advice: 'Deploy',
  },
  'functions-too-old': {
    ...about('functions', ['unknown'], 'plain'),
    meaning: 'The functions do not report what they run',
    advice: '[Upgrade](docs/guides/upgrading.md)',
  },
  'bundle-not-loaded': {
    ...about('functions', ['note'], 'plain'),
    meaning: 'The functions use their built-in policies in place of the bundle',
    advice: 'Read their log, or publish the bundle',
  },
  'login-fails': {
    ...about('checks', ['fail'], 'plain'),
    meaning:
      'A login to the cluster or to Vault is refused, lacks a permission, or has no credential',
    advice: '[Renew the login](docs/guides/logins.md)',
  },
  'login-not-tried': {
    ...about('checks', ['unknown', 'note'], 'plain'),
    meaning: "A login could not be tried. It is a note for the controller's.",
    advice: 'Check that its server can be reached',
  },
  'key-fails': {
    ...about('checks', ['fail'], 'outage'),
    meaning:
      "The functions cannot use a policy's key or the sealing key, or have different sealing keys",
    advice: "Check the key and the functions' permissions",
  },
  'secret-fails': {
    ...about('checks', ['fail'], 'outage'),
    meaning: 'The functions cannot read a stored secret',
    advice: "Check the secret and the functions' permissions",
  },
  'registry-fails': {
    ...about('checks', ['fail'], 'outage'),
    meaning: 'The functions cannot read a running image or its signatures',
    advice: 'Correct the registry login',
  },
  'policy-fails': {
    ...about('checks', ['fail'], 'plain'),
    meaning: 'A policy ends in an error for every Pod that was tried',
    advice: 'Correct the policy',
  },
  'policy-rejects': {
    ...about('checks', ['fail'], 'plain'),
    meaning: 'A policy rejects every Pod that was tried',
    advice: 'Check its keys and identities, and run an audit',
  },
  'rewrite-fails': {
    ...about('checks', ['fail'], 'plain'),
    meaning: 'A MutatingPolicy gives new Pods an image that is denied',
    advice: 'Correct the rewrite, or copy the images and signatures',
  },
  'policy-not-tried': {
    ...about('checks', ['note'], 'plain'),
    meaning: 'The named policies were not tried',
    advice: 'Let your login list Pods, or try again later',
  },
} satisfies Record<string, ProblemDescription>
