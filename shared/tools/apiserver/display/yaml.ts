import { JsonDouble } from '../../../json.ts'
import { kubernetesYaml } from '../../kubernetes-yaml.ts'
import { mapScalars } from './data.ts'

export function formatYaml(data: unknown): string {
  return kubernetesYaml(
    mapScalars(data, (each) => (each instanceof JsonDouble ? each.value : each)),
  )
}
