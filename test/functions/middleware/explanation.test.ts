import { expect, test } from 'vitest'
import { denied } from '#shared/admission/response.ts'
import { AdmissionError } from '#shared/errors.ts'
import { at, fakeEngine, setUp } from '../webhooks-setup.ts'

const policies = [{ policy: 'signed', status: 'fail', message: 'unsigned' }]
const ASKING = '?timeout=10s&explain=true'

test.each([
  ['no explanation unless it is asked for', '?timeout=10s', async () => denied('no'), undefined],
  [
    'the result of each policy',
    ASKING,
    async () => ({ ...denied('no'), record: { policies, seal: 'absent' } }),
    { policies },
  ],
  [
    'the code of an internal error, without its text',
    ASKING,
    () => Promise.reject(new AdmissionError('INTERNAL', 'for the log only')),
    { policies: [], error: 'INTERNAL' },
  ],
])('a response has %s', async (_, query, validate, expected) => {
  const { text } = await setUp(fakeEngine({ validate })).post(at('prod') + query)
  expect(JSON.parse(text).explanation).toEqual(expected)
})
