export type ProblemType =
  | 'cluster-unread'
  | 'other-cluster'
  | 'webhooks-missing'
  | 'webhooks-drifted'
  | 'webhooks-flavour'
  | 'failing-open'
  | 'paused'
  | 'token'
  | 'functions-down'
  | 'functions-too-old'
  | 'not-tested'
  | 'other-policies'
  | 'other-mode'
  | 'other-config'
  | 'other-build'
  | 'bundle-not-loaded'
  | 'bundle-ends'
  | 'later-webhook'
  | 'rewrite-not-verified'
  | 'rewrite-fails'
  | 'platform'
  | 'platform-excludes'
  | 'kubernetes-version'
  | 'ca-file'
  | 'break-glass'
  | 'audit-only'
  | 'exception-ends'
  | 'exception-ended'
  | 'exception-too-wide'
  | 'unused-policy'
  | 'missing-policy'
  | 'unused-selector'
  | 'excluded-images'
  | 'access-ends'
  | 'certificate'
  | 'trusted-root'
  | 'login-fails'
  | 'login-ends'
  | 'login-not-tried'
  | 'key-fails'
  | 'secret-fails'
  | 'registry-fails'
  | 'policy-fails'
  | 'policy-rejects'
  | 'policy-not-tried'
  | 'replacements-missing'
  | 'replacements-edited'
  | 'replacements-end'
  | 'replacements-empty'
  | 'replacements-outdated'
  | 'replacements-blocked'
  | 'replacements-not-granted'
  | 'replacements-unread'

export interface Problem {
  /**
   * `fail` means that the cluster is unprotected or out of date, and `unknown` that this could not
   * be determined.
   */
  level: 'fail' | 'unknown' | 'note'
  type: ProblemType
  message: string
  /** What the operator should do, with the command if there is one. */
  fix?: string | undefined
}

/** Returns a function that makes the problems of one level. */
function atLevel(level: Problem['level']) {
  return (type: ProblemType, message: string, fix?: string): Problem => ({
    level,
    type,
    message,
    fix,
  })
}

export const fail = atLevel('fail')
export const unknown = atLevel('unknown')
export const note = atLevel('note')

/** Formats a problem and its fix as one line. */
export function formatProblem({ message, fix }: Problem): string {
  if (!fix) return message
  // A message that quotes an error has a colon already, and the fix is no part of that error.
  return `${message}${message.includes(': ') ? ';' : ':'} ${fix}`
}

/** The commands that reach one cluster. */
export interface Commands {
  /** `countersign sync --cluster NAME`. */
  sync: string
  /** How the cluster gets the webhooks of the files, as an imperative: by a sync, unless they are static. */
  update: string
  /** `countersign doctor --cluster NAME`. */
  doctor: string
  /** `kubectl --context NAME`. */
  kubectl: string
}

export const DEPLOY = 'build and deploy these files'
export const PUBLISH =
  'sign these policies with `countersign bundle --key KEY --out FILE`, and publish that file'
