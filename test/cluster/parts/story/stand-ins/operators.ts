import { imagesOf, type KubeObject, ownedBy, pod } from '../../objects.ts'
import type { Stage } from '../../stage.ts'
import { locateKind } from '../workloads.ts'
import { type Controller, isOwnedBy, write } from './controllers.ts'

/** The annotation in which an operator notes the image that it has asked for. */
const ASKED = 'example.com/image'

/**
 * Keeps one Pod for each Database, and replaces it when the Database gets another image. For the
 * names in `comparing`, it goes by the image in the Pod's spec, and not by its own note.
 */
export function createOperator(stage: Stage, comparing: readonly string[]): Controller {
  return async ({ Database, Pod }) => {
    for (const database of Database) {
      const where = locateKind('Pod', database.metadata.namespace)
      const found = Pod.find((each) => isOwnedBy(each, database))
      if (found === undefined) await write(stage, 'POST', where, renderDatabasePod(database))
      if (found?.status?.phase !== 'Running') continue
      const { name, uid, annotations } = found.metadata
      const image = comparing.includes(database.metadata.name!)
        ? imagesOf(found)[0]
        : annotations?.[ASKED]
      if (image !== database.spec.image)
        await write(stage, 'DELETE', `${where}/${name}`, { preconditions: { uid } })
    }
  }
}

export function renderDatabasePod(database: KubeObject): KubeObject {
  const [app, image] = [database.metadata.name!, String(database.spec.image)]
  const annotations = { [ASKED]: image }
  return pod(image, { name: `${app}-1`, labels: { app }, annotations, ...ownedBy(database) })
}
