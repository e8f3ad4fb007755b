import type { ObjectField } from '../field.ts'
import { backstepErrors, relativePathErrors } from '../values.ts'

export type Volumes = ReadonlyMap<string, ObjectField>

export function checkMounts(container: ObjectField, volumes: Volumes): void {
  const mounts = container.at('volumeMounts')
  const devices = container.at('volumeDevices')
  const [deviceNames, devicePaths] = [devices.column('name'), devices.column('devicePath')]
  const paths = new Set<string>()
  for (const mount of mounts.items) {
    const [name, path] = [mount.at('name'), mount.at('mountPath')]
    name.require()
    if (!volumes.has(name.text)) name.notFound()
    path.require()
    if (paths.has(path.text)) path.invalid('must be unique')
    paths.add(path.text)
    if (deviceNames.has(name.text)) name.invalid('must not already exist in volumeDevices')
    if (devicePaths.has(path.text))
      path.invalid('must not already exist as a path in volumeDevices')
    // The API server leaves the index out of most of the remaining paths.
    const options = mount.movedTo(mounts.path)
    options.at('subPath').ifFilled?.satisfies(relativePathErrors)
    if (mount.has('subPath'))
      mount.at('subPathExpr').ifFilled?.invalid('subPathExpr and subPath are mutually exclusive')
    options.at('subPathExpr').ifFilled?.satisfies(relativePathErrors)
    checkPropagation(options, container)
  }
  if (devices.isFilled) checkDevices(devices, mounts, volumes)
}

function checkPropagation(mount: ObjectField, container: ObjectField): void {
  const propagation = mount.at('mountPropagation')
  propagation.ifSet?.oneOf('Bidirectional', 'HostToContainer', 'None')
  if (
    propagation.text === 'Bidirectional' &&
    !container.at('securityContext').at('privileged').isFilled
  ) {
    propagation.forbidden(
      'Bidirectional mount propagation is available only to privileged containers',
    )
  }
  const recursive = mount.at('recursiveReadOnly')
  recursive.ifSet?.oneOf('Disabled', 'Enabled', 'IfPossible')
  if (!['Enabled', 'IfPossible'].includes(recursive.text)) return
  if (!mount.has('readOnly')) recursive.forbidden('may only be specified when readOnly is true')
  if (propagation.isSet && propagation.text !== 'None') {
    recursive.forbidden('may only be specified when mountPropagation is None or not specified')
  }
}

function checkDevices(devices: ObjectField, mounts: ObjectField, volumes: Volumes): void {
  const [mountNames, mountPaths] = [mounts.column('name'), mounts.column('mountPath')]
  const [names, paths] = [new Set<string>(), new Set<string>()]
  for (const device of devices.items) {
    const [name, path] = [device.at('name'), device.at('devicePath')]
    const volume = volumes.get(name.text)
    name.require()
    if (names.has(name.text)) name.invalid('must be unique')
    if (volume === undefined) name.notFound()
    else if (!volume.has('persistentVolumeClaim') && !volume.has('ephemeral')) {
      name.invalid(
        'can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode',
      )
    }
    path.require()
    if (paths.has(path.text)) path.invalid('must be unique')
    if (backstepErrors(path.text).length > 0) path.invalid("can not contain backsteps ('..')")
    if (mountNames.has(name.text)) name.invalid('must not already exist in volumeMounts')
    if (mountPaths.has(path.text)) path.invalid('must not already exist as a path in volumeMounts')
    names.add(name.text)
    paths.add(path.text)
  }
}
