import { object, pod } from '../objects.ts'

/** A check whose verdict on the file as written is not the API server's. `isAdmitted` is the server's. */
export const SERVER_MADE = [
  {
    name: 'hostNetwork gives every port of a Pod a hostPort',
    manifest: pod({ hostNetwork: true }, { ports: [{ containerPort: 80 }] }),
    check: 'object.spec.containers.all(c, c.ports.all(p, !has(p.hostPort)))',
    isAdmitted: false,
  },
  {
    name: 'a false that is no pointer vanishes',
    manifest: pod({ hostPID: false }),
    check: 'object.spec.hostPID == false',
    isAdmitted: false,
  },
  {
    name: 'a quantity is rewritten',
    manifest: pod({}, { resources: { limits: { memory: '2048Mi' } } }),
    check: "object.spec.containers[0].resources.limits.memory.endsWith('Mi')",
    isAdmitted: false,
  },
  {
    name: 'a Pod gets a token volume',
    manifest: pod(),
    check: '!has(object.spec.volumes)',
    isAdmitted: false,
  },
  {
    name: 'stringData moves into data',
    manifest: object('Secret', 'web', { stringData: { a: 'b' } }),
    check: '!has(object.data)',
    isAdmitted: false,
  },
  {
    name: 'limits stand in for requests',
    manifest: pod({}, { resources: { limits: { cpu: 1 } } }),
    check: 'has(object.spec.containers[0].resources.requests)',
    isAdmitted: true,
  },
  {
    name: 'the pull policy has a default',
    manifest: pod({}, { image: 'registry.test/web:latest' }),
    check: "object.spec.containers[0].imagePullPolicy == 'Always'",
    isAdmitted: true,
  },
  {
    name: 'a misspelled field is refused whatever the policy says',
    manifest: pod({ hostNetwrk: true }),
    check: 'true',
    isAdmitted: false,
  },
  {
    name: 'so is an invalid name',
    manifest: pod({}, { name: 'Web' }),
    check: 'true',
    isAdmitted: false,
  },
]
