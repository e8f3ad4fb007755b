import { expect, test } from 'vitest'
import { HOUR_MS } from '#shared/tools/fleet/verified-list/role.ts'
import { forEvery } from '#test/functions/default-deny/setup.ts'
import { Random } from '#test/generator/random.ts'
import { listSeeds } from '#test/runner/random.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { AGE, DATE, IS_RECENT, useScannedProject } from './time-setup.ts'

const project = await useScannedProject()
const { world, host, shop, defaultDeny, openCluster, pod, web, scannedPod, requiring } = project

const SIGNED = 'verifyImageSignatures(i, [attestors.project]) > 0'

const inHours = (hours: number) => new Date(world.clock.now + hours * HOUR_MS).toISOString()

/** Each fails an image whose scan has just become 48 hours old. */
const COMPARED: [string, string][] = [
  ['an age', IS_RECENT],
  ['a subtracted time', `${DATE} - time.now() >= duration('-48h')`],
  ['a deadline', `!(${DATE} + duration('48h') <= time.now())`],
  ['variables', `${DATE} > variables.oldest`],
  ['cel.bind', `cel.bind(age, ${AGE}, age < duration('48h'))`],
  ['a list of ages', `[${DATE}].map(d, variables.now - d).all(age, age < duration('48h'))`],
  ['a gap between two comparisons', `${IS_RECENT} || ${AGE} > duration('58h')`],
  ['a gap in a macro', `['48h', '58h'].filter(d, ${AGE} < duration(d)).size() != 1`],
]

testVariants(COMPARED, oneIn(3))(
  'with %s, only a scan that lasts as long as its entry is listed',
  async (_, check) => {
    const cluster = openCluster([await scannedPod(20), await scannedPod(40)])
    const { run, comeBack, forecast } = await cluster.deploy(requiring(check))
    expect(await run()).toEqual([true, true])
    expect(await comeBack()).toEqual([true, false])
    expect(await forecast()).toMatchObject({
      comeBack: 1,
      blocked: [{ reason: 'time-limit', policy: 'scan' }],
    })
  },
)

testVariants<[string, string]>(
  [
    ['the hour of the day', 'variables.now.getHours() < 24'],
    ['the hours of an age', `(${AGE}).getHours() < 48`],
    ['an inequality', `time.now() != ${DATE}`],
    ['a conversion in a macro', '[1].map(n, time.now()).all(t, int(t) > 0)'],
    ['a variable that is looked up', `dyn(variables).now > ${DATE}`],
    ['a filtered list of times', `[1].map(n, time.now()).filter(t, true)[0] > ${DATE}`],
    ['a sum that is about to overflow', `${AGE} + duration('2562040h') > duration('0s')`],
    ['a change that another term hides', `${AGE} < duration('5h') || ${IS_RECENT}`],
  ],
  oneIn(3),
)('with %s, a scan passes and is not listed', async (_, check) => {
  const { run, comeBack } = await openCluster([await scannedPod(1)]).deploy(requiring(check))
  expect([await run(), await comeBack()]).toEqual([[true], [false]])
})

test.each([
  [30, true],
  [10, false],
])(
  'a signer that is trusted for %i more hours counts for default deny: %s',
  async (hours, counts) => {
    const check = forEvery(`${SIGNED} && time.now() < timestamp('${inHours(hours)}')`)
    // The signer's own webhook fails open, so the list of default deny decides.
    const { comeBack } = await openCluster([pod(web.pinned)]).deploy([
      shop({ ...check, ...project.timeout(7), failurePolicy: 'Ignore' }),
      defaultDeny(),
    ])
    expect(await comeBack()).toEqual([counts])
  },
)

test.each(listSeeds(4, 1))(
  'as time passes, the list admits nothing that the functions deny (seed %i)',
  async (seed) => {
    const random = new Random(seed)
    const [, check] = random.pick(seed % 2 === 0 ? COMPARED : COMPARED.slice(-2))
    const pods = []
    for (const least of [0, 18, 36]) pods.push(await scannedPod(least + random.next() * 6))
    const cluster = openCluster(pods)
    const documents = requiring(check)
    let deployed = await cluster.deploy(documents)
    const seen = { listed: 0, denied: 0 }
    for (let step = 0; step < 8; step++) {
      world.clock.now += 3 * HOUR_MS + random.below(5 * HOUR_MS)
      const [listed, admitted] = [await deployed.comeBack(), await deployed.run()]
      expect(
        listed.filter((each, at) => each && !admitted[at]),
        `${check}, step ${step}`,
      ).toEqual([])
      seen.listed += listed.filter(Boolean).length
      seen.denied += admitted.filter((each) => !each).length
      if (random.chance(0.5)) continue
      // A new signer or exception makes a refresh copy entries, and without a registry it keeps them.
      const added = random.pick([
        [],
        [project.acme()],
        [project.exemptingAllOf([`${host}/shop/x`], ['scan'])],
      ])
      if (random.chance(0.5)) project.stopRegistry()
      deployed = await cluster.deploy([...documents, ...added])
      const { now } = world.clock
      world.reset()
      world.clock.now = now
    }
    expect(Math.min(seen.listed, seen.denied)).toBeGreaterThan(0)
  },
)
