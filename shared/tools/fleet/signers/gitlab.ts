import { OPEN } from '../../pattern-outlines.ts'

// On GitLab, the name of a renamed or deleted group is free for anybody to take, and only the
// namespace's number stays with it. A subgroup is a namespace with a number of its own.

/**
 * The namespace of a pipeline's subject, such as `https://gitlab.com/acme/tools`. Undefined for any
 * other subject, and for one that leaves its namespace open. The form decides, because each
 * installation of GitLab has an issuer of its own.
 */
export function findNamespace(subject: string): string | undefined {
  const [, namespace, project = ''] =
    /^(https:\/\/[^/]+(?:\/[^/]+)+)\/([^/]+)\/\//.exec(subject) ?? []
  // Open text in the project's name may hold a subgroup.
  return `${namespace}${project}`.includes(OPEN) ? undefined : namespace
}
