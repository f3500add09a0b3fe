import { describe, expect } from 'vitest';
import { story } from './story.ts';

describe('the steps of a story, in a random order', { shuffle: true }, () => {
  const step = story();
  const ran: number[] = [];
  for (let number = 0; number < 8; number++) {
    step(`step ${number} runs once, after all earlier ones`, async () => {
      expect(ran).toEqual(Array.from({ length: number }, (_, index) => index));
      ran.push(await Promise.resolve(number));
    });
  }
});
