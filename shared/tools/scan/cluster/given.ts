import { stringAt } from '../../../json/fields.ts'
import type { InputObject } from '../../apiserver/source.ts'

/** An object that makes up the cluster, and the part of the input that it is from. */
export interface GivenObject extends InputObject {
  from: 'libraries' | 'policies' | 'files'
  /** For a scanned object, the result of `getApply`. */
  apply?: string
  /** True for a ConfigMap that no file has, and that stands for the lists of a printed library. */
  isPrintedLists?: true
}

/** True for an object as `kubectl get` prints it, among those that describe the cluster. */
export function isLive({ object, from }: GivenObject): boolean {
  return from === 'policies' && stringAt(object, 'metadata', 'uid') !== ''
}
