// Asks commands and functions, and reads their answers.
import { createReview } from './cluster.mjs'
import { listNamespaces, writeObjects } from './objects.mjs'

export const json = ({ out }) => JSON.parse(out)
export const nothing = () => null

/** What a command prints about the only cluster. */
export const readCluster = (answer) => json(answer).clusters[0]

/** A call for `callFunctions`. The first review waits a third of its timeout for a policy bundle. */
export const createCall = (path, object, request) => ({
  to: path.includes('/mutate') ? 'mutate' : 'validate',
  path,
  query: 'timeout=30s',
  body: createReview(object, request),
})

export const readPatch = ({ patch }) => (patch ? JSON.parse(atob(patch)) : [])

/** The annotations that a response writes, whether one by one or as a whole. */
export const readAnnotations = (response) =>
  Object.fromEntries(
    readPatch(response).flatMap(({ path, value }) => {
      if (path === '/metadata/annotations') return Object.entries(value)
      const [, name] = /^\/metadata\/annotations\/(.*)/.exec(path) ?? []
      return name ? [[name.replace('~1', '/'), value]] : []
    }),
  )

/** What `simulate` says of each object, by its name. */
export const readVerdicts = (answer) =>
  Object.fromEntries(
    json(answer).requests.map(({ title, verdict, status, warnings, object }) => [
      title.split('/').at(-1),
      verdict === 'admitted'
        ? { image: object.spec.containers[0].image, isWarned: warnings.length > 0 }
        : `${verdict} ${status.code}`,
    ]),
  )

/** Says what is wrong with an answer of `simulate`, in which just these Pods have to get in. */
export const findWrongVerdicts = (answer, admitted) =>
  Object.entries(readVerdicts(answer))
    .filter(([name, verdict]) => (typeof verdict === 'object') !== admitted.includes(name))
    .map(([name, verdict]) => `the Pod ${name} has the wrong verdict: ${JSON.stringify(verdict)}`)

/** The command that plays these Pods beside these objects while the functions are down. */
export function simulateOutage(name, objects, pods) {
  const existing = writeObjects(`${name}.json`, [...listNamespaces(), ...objects])
  const flags = '--no-project --kubernetes 1.37 --answer *=down -o json'
  return `simulate -f ${writeObjects(`${name}-pods.json`, pods)} --existing ${existing} ${flags}`
}
